import Reporting

/// Checks the CIB of a cluster that leaves cman against the table of releases.
package struct CmanTargetChecks {
    package static let subject = "release"
    /// The subject of the failures that an administrator can overcome with other packages.
    package static let agentsSubject = PacemakerUpgrade.Subject.agents.rawValue

    private let cib: PacemakerCIB
    private let primitives: [Resource]
    /// The ids of the resources that mount XFS, whatever their `fstype` says.
    package var xfsMounts: Set<String> = []
    /// Whether a service's file system is on a logical volume, which need not be a resource.
    package var hasVolumes = false
    /// Whether the CIB is a result of `convert`, and not that of Pacemaker on cman.
    private let isConverted: Bool

    package init(_ cib: PacemakerCIB, isConverted: Bool) {
        self.cib = cib
        self.isConverted = isConverted
        primitives = cib.resources.filter { $0.kind == .primitive }
    }

    /// `name` is the value of `--release`.
    package func findings(for name: String?) -> [Finding] {
        let release = name.flatMap(SystemRelease.init(named:))
        let own = isConverted ? [] : syntax(for: release)
        guard let release else { return own + [survey(insteadOf: name)] }
        let obstacles = obstacles(on: release)
        let summary = "\(release.name) has corosync 3, and is not known to lack an agent or file system of this CIB"
        return own + (obstacles.isEmpty ? [.ok(summary, about: Self.subject)] + preparations(on: release) : obstacles)
    }

    private func syntax(for release: SystemRelease?) -> [Finding] {
        let target = PacemakerTarget(version: release.flatMap { PacemakerVersion($0.pacemaker) })
        let upgrade = PacemakerUpgrade(cib: cib, members: [], clusterName: nil, target: target)
        return (upgrade.schema + upgrade.compatibility(isSimulated: false)).map { $0.about("cib") }
    }

    private func survey(insteadOf name: String?) -> Finding {
        var seen: Set<String> = []
        let releases = SystemRelease.table.filter { $0.corosync >= 3 && seen.insert($0.name).inserted }
        let unfit = releases.map { (name: $0.name, obstacles: obstacles(on: $0)) }.filter { !$0.obstacles.isEmpty }
        let cause = name.map { "\($0) is not in the table of releases" } ?? "the new systems' release is not given"
        let verdict = "this CIB would not work on \(Phrase.list(unfit.map(\.name), conjunction: "or"))"
        return Finding(
            unfit.isEmpty ? .notice : .warning,
            about: Self.subject,
            unfit.isEmpty ? "not checked: \(cause)" : "\(cause), and \(verdict)",
            remedy: name == nil ? "pass --release" : "check that it has corosync 3, and the agents of your resources",
            details: unfit.flatMap(\.obstacles).map(\.summary)
        )
    }

    private func obstacles(on release: SystemRelease) -> [Finding] {
        let other = "choose a later --release"
        guard release.corosync >= 3 else {
            let summary = "\(release.name) has corosync \(release.corosync), and the converted files need corosync 3"
            return [.fail(summary, remedy: other, about: Self.subject)]
        }
        let lacking = Dictionary(grouping: primitives) { remedy(for: $0, on: release) ?? "" }
        var findings = lacking.filter { !$0.key.isEmpty }.sorted { $0.key < $1.key }.map { remedy, resources in
            let summary = "\(release.name) does not support \(Phrase.shortList(resources.map(\.label)))"
            return Finding.fail(summary, remedy: remedy, about: Self.agentsSubject)
        }
        if isConverted, release.precedesPacemaker21,
            let drbd = primitives.first(where: { $0.agent == "ocf:linbit:drbd" })
        {
            let summary = "\(release.name) has Pacemaker \(release.pacemaker), and \(drbd.id) needs 2.1"
            findings.append(.fail(summary, remedy: other, about: Self.subject))
        }
        return findings
    }

    private func remedy(for resource: Resource, on release: SystemRelease) -> String? {
        if resource.fileSystem == "xfs" || xfsMounts.contains(resource.id) { return release.dropped[.oldXFS] }
        return release.remedy(for: resource).map {
            isConverted && resource.isFenceDevice ? "\($0), with --fencing" : $0
        }
    }

    /// What a default installation lacks.
    private func preparations(on release: SystemRelease) -> [Finding] {
        func has(_ types: Substring...) -> Bool { primitives.contains { types.contains($0.type) } }
        var findings: [Finding] = []
        func add(_ trait: SystemRelease.Trait, if applies: Bool, _ fact: String, remedy: String) {
            guard applies, release.traits.contains(trait) else { return }
            findings.append(.warn("\(release.name) \(fact)", remedy: remedy, about: Self.subject))
        }
        let hasScripts = has("wrapper") || primitives.contains { $0.standard == "service" || $0.standard == "lsb" }
        add(
            .lacksDRBD,
            if: has("drbd"),
            "does not ship DRBD",
            remedy: "get its kernel module and tools from LINBIT or ELRepo before you begin"
        )
        add(
            .devicesFile,
            if: hasVolumes || has("LVM-activate", "LVM"),
            "hides from LVM each disk that was absent during the installation",
            remedy: "run `vgimportdevices GROUP` for each shared volume group on each new system"
        )
        add(
            .enforcesSELinux,
            if: has("Filesystem") && (hasScripts || has("apache", "mysql", "pgsql", "VirtualDomain")),
            "enforces SELinux, which keeps a server from data without the right labels",
            remedy: "check the shared data with `ls -Z`, and label it or add context= to its mount options"
        )
        add(
            .lacksInitScripts,
            if: hasScripts,
            "has neither /etc/init.d nor its file `functions` by default",
            remedy: "install chkconfig and initscripts before you copy a script there"
        )
        return findings
    }
}
