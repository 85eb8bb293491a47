import Reporting

extension CompatReport {
    /// What the matrix says nothing about, for at least one of its pairs.
    var untested: [String] {
        var named: Set<String> = []
        return sections.flatMap(\.untested).filter { named.insert($0).inserted } + (sections.first?.neverTested ?? [])
    }
}

extension CompatReport.Section {
    /// What no other selection of cells would have tested either.
    var neverTested: [String] {
        let settings = results.first?.cell.settings
        return (settings?.unused.map(\.name.visible) ?? []) + ["qnetd", "IPv6"]
            + (settings?.compresses == true ? [] : ["compression"]) + ["mixed byte orders", "counter wrap-around"]
    }

    /// More cases than this are counted instead of named.
    private static let namedCasesLimit = 4

    /// What other builds or another selection of cells would have tested.
    var untested: [String] {
        let tested = results.filter {
            !$0.isInherited && ![.refused, .unsupported, .laboratoryFailure].contains($0.verdict)
        }
        var cases = CompatCase.allCases.filter { scenario in !tested.contains { $0.cell.scenario == scenario } }
        // It stands for any number of seeds, so it is never complete.
        cases.removeAll { $0 == .seeded }
        var parts: [String] = []
        if !tested.contains(where: \.cell.scenario.usesPacemaker) {
            cases.removeAll(where: \.usesPacemaker)
            parts.append("Pacemaker")
        }
        parts += cases.count > Self.namedCasesLimit ? ["\(cases.count) cases"] : cases.map(\.rawValue)
        let profiles = CompatProfile.allCases.filter { profile in !tested.contains { $0.cell.profile == profile } }
        if !profiles.isEmpty {
            parts.append(
                (profiles.count == 1 ? "profile " : "profiles ") + profiles.map(\.rawValue).joined(separator: "/")
            )
        }
        return parts
    }
}
