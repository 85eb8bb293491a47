import Reporting

/// The Pacemaker of each minor release. docs/reference/distributions.md has the same table.
extension SystemRelease {
    struct History {
        /// The last version that each minor release has got, from minor release 0 on.
        var versions: [PacemakerVersion]
        /// Whether no further minor release will follow.
        var isComplete: Bool

        fileprivate init(_ versions: String, isComplete: Bool = true) {
            self.versions = versions.split(separator: " ").compactMap { PacemakerVersion(String($0)) }
            self.isComplete = isComplete
        }
    }

    /// Nil where only the series is known.
    var history: History? {
        switch (family, version[0]) {
        case (.rhel, 8): History("2.0.1 2.0.2 2.0.3 2.0.4 2.0.5 2.1.0 2.1.2 2.1.4 2.1.5 2.1.6 2.1.7")
        case (.rhel, 9): History("2.1.2 2.1.4 2.1.5 2.1.6 2.1.7 2.1.8 2.1.9 2.1.10 2.1.10", isComplete: false)
        case (.rhel, 10): History("3.0.0", isComplete: false)
        case (.sles, 15): History("1.1.18 2.0.1 2.0.4 2.0.5 2.1.2 2.1.5 2.1.7 2.1.10")
        case (.debian, 11): History("2.0.5")
        case (.debian, 12): History("2.1.5")
        case (.debian, 13): History("3.0.0")
        case (.ubuntu, 20): History("2.0.3")
        case (.ubuntu, 22): History("2.1.2")
        case (.ubuntu, 24): History("2.1.6")
        default: nil
        }
    }

    /// Whether a system of this release can have Pacemaker `version`, as far as the table shows.
    func mayShip(_ version: PacemakerVersion) -> Bool {
        guard let history, let latest = history.versions.last else { return true }
        if let minor, history.versions.indices.contains(minor) { return version == history.versions[minor] }
        return minor == nil && history.versions.contains(version) || !history.isComplete && version >= latest
    }

    /// What the minor release adds to a comparison with the series `series`; nil if nothing. A node with an older
    /// feature set than the DC's cannot join (daemons/controld/controld_join_dc.c:457 in Pacemaker 2.1.7).
    func finding(forCluster running: PacemakerVersion, series: PacemakerVersion) -> Finding? {
        guard let history, let latest = history.versions.last else { return nil }
        let known = minor.flatMap { history.versions.indices.contains($0) ? $0 : nil }
        let shipped = known.map { history.versions[$0] } ?? latest
        // --pacemaker can announce a build that is not the distribution's.
        guard series.includes(shipped) else { return nil }
        let first = history.versions.firstIndex { $0 >= running }
        if shipped >= running {
            guard minor == nil, let first, first > 0 else { return nil }
            let summary = "before \(name).\(first), Pacemaker is older than the cluster's \(running), and cannot join"
            return .note(nil, summary, remedy: "install \(name).\(first) or later")
        }
        guard known != nil || history.isComplete else {
            let question = "whether \(name)\(minor.map { ".\($0)" } ?? "") has Pacemaker \(running) or later"
            return .warn(nil, "not checked: \(question)", remedy: "pass its version with --pacemaker")
                .omitting(.unchecked("Pacemaker's version"))
        }
        let label = name + (known.map { ".\($0)" } ?? "")
        return .fail(
            nil,
            "the cluster runs Pacemaker \(running), and \(label) has the older \(shipped)",
            remedy: "choose \(first.map { "\(name).\($0) or later" } ?? "a later release"); "
                + "a node with an older feature set cannot join"
        )
    }
}
