import ClusterLogs
import OutageLedger
import Reporting

/// Compares the nodes' settings, by their logs or else by their corosync.conf.
struct LoggedSettings {
    let wording: Wording
    let states: [NodeLog]
    /// The settings in each host's corosync.conf, by the name of its `LogHost`.
    let configured: [String: [String: String]]

    /// Returns the settings that are the same on all nodes.
    func add(to draft: inout Ledger.Draft) -> Set<Setting> {
        let running = states.filter { $0.isRunning != false }
        var agreed: Set<Setting> = []
        var reported: Set<Host> = []
        // Each of these changes how the later ones are logged, so only a node's first difference is reported.
        for setting in [Setting.version, .transport, .cipher, .hash, .port, .nodelist, .timeouts] {
            var values: [String?] = running.map { logged(setting, $0) }
            let inFiles: [String?] = running.map { configured[$0.last?.host ?? ""]?[setting.rawValue] }
            if values.contains(nil), !inFiles.contains(nil) { values = inFiles }
            var groups: [String: [NodeLog]] = [:]
            for (state, value) in zip(running, values) {
                if let value { groups[value, default: []].append(state) }
            }
            if groups.count == 1, running.count > 1, !values.contains(nil) { agreed.insert(setting) }
            // Of two equal groups, the one that has met fewer nodes has changed, or else the one that started later.
            func rank(_ value: String) -> (Int, Int, Int64, String) {
                let group = groups[value] ?? []
                let started: Int64 = group.compactMap { $0.started?.time }.max() ?? 0
                return (group.count, group.map(\.met.count).max() ?? 0, -Moment(time: started).time, value)
            }
            guard let usual = groups.keys.max(by: { rank($0) < rank($1) }), let peers = groups[usual]
            else { continue }
            for (odd, value) in zip(running, values) {
                // Over udpu, nodes with different nodelists can form a ring whose messages never arrive.
                let isStuck =
                    setting == .nodelist && odd.settings[.transport] == "udpu" && !odd.isQuorate && !odd.hasLostQuorum
                let isKeptOut = isStuck || !peers.allSatisfy(odd.hasMet)
                guard let value, value != usual, setting == .timeouts || isKeptOut, reported.insert(odd.host).inserted
                else { continue }
                let text =
                    "the \(setting.phrase) is \(value.visible) on \(wording.host(odd.host)), "
                    + "and \(usual.visible) on \(wording.hosts(peers.map(\.host)))"
                    + (odd.started.map { ", since the start at \(Citation($0).text)" } ?? "")
                let since =
                    odd.started.map { Sighting(Moment(time: $0.time), line: Citation($0)) } ?? Sighting(draft.start)
                let difference = Fact(
                    setting == .timeouts ? .timeoutDiffers : .settingDiffers,
                    [odd.host],
                    from: since,
                    until: draft.end,
                    text
                )
                draft.facts.append(difference.with { $0.settings = [setting] })
            }
        }
        let end = draft.end
        draft.facts += running.filter { !reported.contains($0.host) }.compactMap {
            change(of: $0, agreed: agreed, until: end)
        }
        if agreed.contains(.cipher), agreed.contains(.hash) { agreed.insert(.crypto) }
        return agreed
    }

    /// The other nodes' logs may begin after corosync started, and show no settings. But if a node was restarted with a
    /// new value and has met none of its peers since, its previous value was theirs.
    private func change(of state: NodeLog, agreed: Set<Setting>, until end: Moment) -> Fact? {
        guard let former = state.former, let started = state.started, state.members != nil,
            state.met.isDisjoint(with: former.peers),
            states.contains(where: { $0.started == nil && $0.isRunning != false })
        else { return nil }
        for setting in [Setting.version, .transport, .cipher, .hash, .port] where !agreed.contains(setting) {
            guard let old = former.settings[setting], let new = state.settings[setting], old != new else { continue }
            let text =
                "the \(setting.phrase) on \(wording.host(state.host)) changed from \(old.visible) to \(new.visible) "
                + "with the start at \(Citation(started).text), and the node has been alone since"
            return Fact(
                .settingDiffers,
                [state.host],
                from: Sighting(Moment(time: started.time), line: Citation(started)),
                until: end,
                text
            ).with {
                $0.settings = [setting]
            }
        }
        return nil
    }

    /// A node's effective setting, according to its log.
    private func logged(_ setting: Setting, _ state: NodeLog) -> String? {
        guard setting == .nodelist else { return state.settings[setting] }
        // A log that ends before the first ring may end within the list.
        guard state.started != nil, state.members?.isEmpty == false, !state.listed.isEmpty else { return nil }
        var listed = state.listed
        // knet lists only the peers.
        if state.settings[.transport] == "knet" {
            guard let node = state.host.node else { return nil }
            listed.insert("\(node)")
        }
        return listed.sorted { ($0.count, $0) < ($1.count, $1) }.joined(separator: " ")
    }
}
