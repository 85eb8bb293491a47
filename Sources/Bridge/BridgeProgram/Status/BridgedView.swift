import BridgeConfiguration
import Bridging
import ClusterServices
import Configuration
import WireFormat

/// The native members of both sides as one cluster.
struct BridgedView {
    private(set) var view = ClusterView()
    private var natives = PerSide<Set<UInt32>>(both: [])
    private let nodes: [BridgeSettings.Node]

    init(of nodes: [BridgeSettings.Node]) { self.nodes = nodes }

    /// Applies a note, and returns the resulting change for its node. `bootTime` returns when a native member started.
    mutating func apply(_ note: BridgeNote, bootTime: (UInt32, SideID) -> UInt64?) -> ClusterView.Notification? {
        var subject: UInt32?
        switch note {
        case .memberUp(let member, let side): subject = natives[side].insert(member.id).memberAfterInsert
        case .memberDown(let node, _, let side): subject = natives[side].remove(node)
        // By now the members have reported their boot times.
        case .operational(true, _): break
        default: return nil
        }
        let members = nodes.compactMap { node -> ClusterView.Node? in
            guard let side = SideID.allCases.last(where: { natives[$0].contains(node.id) }) else { return nil }
            let address = side == .legacy ? node.legacyAddress : node.totemAddress
            return ClusterView.Node(
                id: node.id,
                name: node.name,
                address: "\(address)",
                bootTimestamp: bootTime(node.id, side)
            )
        }
        return view.update(to: members).first { $0.clusterNode.nodeID == subject }
    }
}
