import Reporting
import UpgradeModel

/// Changes to the CIB, each of which is undone later.
extension Driver {
    /// A node that can read and write the CIB, if possible another than `node`.
    func keeper(besides node: Rollout.Node?, in gates: Gates) throws -> Rollout.Node {
        if let found = (gates.witnesses(besides: node) + gates.witnesses()).first { return found.node }
        // Without quorum the CIB can still be changed.
        if let found = plan.clusterNodes.last(where: { gates.survey[$0.name]?.observed.pacemaker.value?.dc != nil }) { return found }
        let silent = plan.clusterNodes.filter { gates.survey[$0.name] == nil }.map(gates.silence)
        throw failure(at: nil, node, silent + [Obstacle(Problem(.pacemakerStopped, "no node has a Pacemaker with a DC: start it"))])
    }

    /// Makes `change` on `keeper`, after the journal has the value that it replaces.
    func make(_ change: CIBChange, for node: Rollout.Node?, on keeper: Rollout.Node) throws {
        if !progress.settings.contains(where: { $0.setting == change.setting }) {
            let original = CIBChange(change.setting, try send(.readSetting(change.setting), to: keeper).text)
            try record(.remember, .done, node, "") { $0.original = original }
        }
        try send(.change(change), to: keeper)
    }

    /// Gives `settings` the values that they had, if they were changed.
    func restore(_ settings: [CIBSetting], on keeper: Rollout.Node) throws {
        for setting in settings {
            if let original = progress.settings.first(where: { $0.setting == setting }) { try send(.change(original), to: keeper) }
        }
    }

    /// The failures among the Pacemaker checks about `subjects`, run with the tools of `node`. Those in `required` must have passed.
    func preflight(on node: Rollout.Node, cib: String?, subjects: [String], required: [String] = []) throws -> [Obstacle] {
        let findings = (try send(.examine(cib: cib), to: node).checks ?? []).map(\.finding)
        return subjects.filter { !options.accepted.contains($0) }.flatMap { subject -> [Obstacle] in
            let own = findings.filter { $0.subject == subject }
            let isUnproven = required.contains(subject) && !own.contains { $0.severity == .passed }
            var texts = own.filter { $0.severity == .critical || isUnproven }.map { ([$0.sentence] + $0.details).joined(separator: "; ") }
            if isUnproven, texts.isEmpty { texts = ["the check `\(subject)` returned no result: run `ringbridge check` there"] }
            return texts.map { Obstacle(.preflight, node: node.name, "\(subject): \($0)").final }
        }
    }
}

extension Rollout.Node {
    /// What makes the cluster let go of a remote or guest node. A guest keeps running, and may then reboot without being recovered.
    var disconnection: (first: CIBChange, then: CIBChange?)? {
        guard let resource else { return nil }
        guard kind == .guest else { return (CIBChange(.meta(resource: resource, name: "target-role"), "Stopped"), nil) }
        return (
            CIBChange(.meta(resource: resource, name: "remote-node"), nil),
            CIBChange(.meta(resource: resource, name: "maintenance"), "true")
        )
    }
}
