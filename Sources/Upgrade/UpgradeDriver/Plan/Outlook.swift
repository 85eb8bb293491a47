import Reporting

/// The first lines of `plan`: what the run will do to the nodes and the services.
extension UpgradePlan {
    /// `checks` has the output of the hook `check`, by node.
    package func outlook(checks: [String: HookOutput], forecast: Forecast?) -> [String] {
        let visited = order.filter { !idleNodes.contains($0) }
        guard method != .reload, !visited.isEmpty else { return [] }
        var lines: [String] = []
        if system != nil {
            lines += Self.lines("Reboot of", visited) { reboot(given: checks[$0]) }
            lines += Self.lines("Cluster and database packages on", visited) { node in
                guard let updates = checks[node]?.updates else { return "unknown, because no hook check lists them" }
                return Self.summary(of: updates.filter(\.concernsCluster))
            }
            lines += Self.lines("Removed from", visited) { node in
                let removed = checks[node]?.updates?.filter { $0.to == nil }.map(\.name) ?? []
                return removed.isEmpty ? nil : Phrase.shortList(removed)
            }
            lines += Self.lines("Needed by the resources, and kept on", visited) { keptPackages(given: checks[$0]) }
        }
        guard let forecast else { return lines }
        func resources(_ kinds: Move.Kind...) -> [String] {
            Set(forecast.phases.flatMap(\.moves).filter { kinds.contains($0.kind) }.map(\.resource)).sorted()
        }
        let effects = [
            ("Interrupted by a move or a restart", resources(.move, .switchover, .restart)),
            ("Down while a node is away", resources(.stop, .demote).filter { expendable.contains($0) }),
            ("Still down at the end", forecast.leftStopped),
        ]
        return lines + effects.filter { !$0.1.isEmpty }.map { "\($0.0): \(Phrase.shortList($0.1))." }
    }

    private func keptPackages(given check: HookOutput?) -> String? {
        guard let needed = neededPackages, let updates = check?.updates else { return nil }
        // dpkg adds the architecture to some names.
        let removed: [String] = updates.filter { $0.to == nil }.map { String($0.name.prefix { $0 != ":" }) }
        let kept = Set(needed.keys).subtracting(removed).sorted()
        return kept.isEmpty ? nil : Phrase.list(kept)
    }

    private func reboot(given check: HookOutput?) -> String {
        guard system?.reboot == .ifNeeded else {
            if isPatchRun { return system?.reboot == .always ? "yes, for --reboot" : "no, for --no-reboot" }
            return system?.reboot == .always ? "yes, into the new system" : "not required, for --no-reboot"
        }
        guard let check, let isPending = check.reboots else { return "unknown, because upgrade-system decides" }
        guard check.rebootCauses.isEmpty else { return "expected, for \(Phrase.shortList(check.rebootCauses))" }
        return isPending ? "yes, for an earlier update" : "only if a package asks for it"
    }

    /// The packages of one source share their versions, and the shortest name stands for them. Each removal is named.
    private static func summary(of changes: [PackageChange]) -> String {
        let groups = Dictionary(grouping: changes) { [$0.from, $0.to ?? $0.name] }.values
        let texts = groups.compactMap { group in
            let first = group.min { ($0.name.count, $0.name) < ($1.name.count, $1.name) }
            return first.map { $0.text + (group.count > 1 ? " (and \(group.count - 1) more)" : "") }
        }
        return texts.isEmpty ? "no change" : texts.sorted().joined(separator: ", ")
    }

    /// One line for all nodes with the same text.
    private static func lines(_ label: String, _ nodes: [String], text: (String) -> String?) -> [String] {
        Dictionary(grouping: nodes, by: text).compactMap { text, names in
            text.map { "\(label) \(Phrase.commaList(names)): \($0)." }
        }.sorted()
    }
}
