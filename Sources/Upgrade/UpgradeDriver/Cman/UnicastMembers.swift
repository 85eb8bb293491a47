import CmanTools
import Reporting

/// Over udpu, cman reads its members' addresses only when it starts (cman/daemon/cman-preconfig.c:372@rhel6). An old
/// node that has started it while cluster.conf lacked another one keeps that from rejoining in a rollback.
struct UnicastMembers {
    let sides: CmanSnapshot
    let site: any UpgradeSite

    /// The old nodes that do not know `node`.
    func strangers(to node: String) -> [String] {
        let own = sides.state.progress.history.filter { $0.node == node }
        guard sides.state.cman.generation == .corosync, let removal = own.last(where: { $0.step == .removeNode })?.time
        else { return [] }
        // A resumed rollback does not add the node again.
        let addition = own.first { $0.step == .addNode && $0.time >= removal }?.time ?? site.now
        let label = "started cman without \(node)"
        let probe = ShellProbe.startedUnicast(between: site.now - removal, and: site.now - addition)
        return site.ask(.probeByShell([label: probe]), on: sides.state.oldNodes.map(\.name), for: \.asAnswers)
            .filter { (try? $0.result.get())?[label] == .yes }.map(\.node)
    }

    /// What the reboot of each of `strangers` in turn costs once `running` are back under rgmanager, as a clause.
    func cost(ofRebooting strangers: [String], for running: [String: String?]) -> String {
        let membership = strangers.lazy.compactMap { sides.survey.cman[$0]?.membership }.first
        let losesQuorum = strangers.contains { name in
            membership.map { $0.votes - (sides.state.cman.nodes[name]?.votes ?? 1) < $0.quorum } == true
        }
        let stopped = running.filter { losesQuorum || $0.value.map(strangers.contains) != false }.keys.sorted()
        guard !stopped.isEmpty else { return "which interrupts no service" }
        let reason = losesQuorum ? ", because the other old nodes have no quorum meanwhile" : ""
        return "which \(running.values.contains(nil) ? "can stop" : "stops") \(Phrase.shortList(stopped))\(reason)"
    }

    /// For a node whose cman has started, and stays alone.
    func findings(aboutLonely node: String) -> [DriverFinding] {
        let owners = sides.owners
        let running = sides.state.oldServices.compactMap { each in owners[each.name].map { (each.name, Optional($0)) } }
        return strangers(to: node).map { stranger in
            let cost = cost(ofRebooting: [stranger], for: Dictionary(uniqueKeysWithValues: running))
            let text =
                "has started cman while \(node) was away, and over udpu it does not hear that node before its next "
                + "start: run `reboot` there, \(cost)"
            return DriverFinding(.notJoined, node: stranger, text).final
        }
    }
}

extension CmanMethod {
    /// Before a rollback changes anything, and whenever it waits for a system.
    var rebootsOfRollback: String? {
        guard state.cman.generation == .corosync, !state.journal.removedNodes.isEmpty else { return nil }
        let members = UnicastMembers(sides: sides(of: driver.surveyCluster()), site: site)
        let pairs = state.journal.removedNodes.sorted().map { (node: $0, strangers: members.strangers(to: $0)) }
        let strangers = Set(pairs.flatMap(\.strangers)).sorted()
        guard !strangers.isEmpty else { return nil }
        let owners = members.sides.owners
        let running = state.enabledServices.map { name in
            (name, owners[name].flatMap { members.sides.oldOwner(of: name) == $0 ? $0 : nil })
        }
        let unknown = Phrase.list(pairs.filter { !$0.strangers.isEmpty }.map(\.node))
        return "Over udpu, \(unknown) can rejoin only after a reboot of \(Phrase.list(strangers)), "
            + "\(members.cost(ofRebooting: strangers, for: Dictionary(uniqueKeysWithValues: running))). "
            + "The rollback will stop to ask for that."
    }
}
