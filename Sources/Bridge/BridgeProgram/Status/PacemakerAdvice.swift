import BridgeConfiguration
import BridgeStatusAPI

extension PacemakerStep {
    /// The change to the CIB for the upgrade of `node`.
    static func upgrade(of node: StatusDocument.Node, in status: StatusDocument) -> PacemakerStep {
        let others = status.nodes.filter { $0.id != node.id }
        guard others.allSatisfy({ other in status.legacy.natives.contains { $0.id == other.id } }) else {
            return PacemakerStep(
                "after corosync has started on \(node.name), and before its Pacemaker does, run on an upgraded node",
                commands: node.exclusion.removeCommands
            )
        }
        return PacemakerStep(
            "start it on \(node.name) after corosync, and before you add any resource, run",
            commands: others.flatMap(\.exclusion.addCommands)
        )
    }

    /// The change to the CIB for the rollback of `node`.
    static func rollback(of node: StatusDocument.Node) -> PacemakerStep {
        PacemakerStep(
            "if you roll \(node.name) back to cman, first run on an upgraded node",
            commands: node.exclusion.addCommands
        )
    }
}

extension StatusDocument.Node {
    fileprivate var exclusion: PacemakerExclusion { PacemakerExclusion(id: id, name: ringName) }
}
