import BridgeStatusAPI
import Bridging
import RelayStatusAPI
import StatusQueries
import UpgradeModel

/// The page's view of an upgrade: a column for each of the two sides, and a row for each node, which moves from the
/// first column to the second.
struct UpgradeView {
    /// A node's role on a side.
    enum Place {
        /// The node runs on this side.
        case home(String)
        /// Something else represents the node on this side.
        case standIn(String)
        /// The node is missing from this side, or from both.
        case gone(String)
        case nothing
    }

    struct Side {
        var name: String
        /// The side's votes in words, and whether they are healthy.
        var votes: (text: String, isHealthy: Bool)
    }

    var cluster: String
    /// The program that provides the status.
    var program: String
    var progress: String
    var sides: [Side]
    var nodes: [(name: String, places: [Place])]

    init(_ status: ProgramStatus) {
        switch status {
        case .bridge(let status): self.init(status)
        case .relay(let status): self.init(status)
        case .node(let status): self.init(status)
        case .gateway(let status): self.init(status)
        }
    }

    private init(_ status: StatusDocument) {
        cluster = status.cluster
        program = "bridge, process \(status.processID)"
        if let pair = status.standby, status.isOfStandby {
            progress = pair.summary
            self.sides = []
            nodes = []
            return
        }
        let sides = [status.legacy, status.totem]
        let upgraded = status.nodes.count { node in status.totem.natives.contains { $0.id == node.id } }
        progress = "\(upgraded) of \(status.nodes.count) nodes are upgraded"
        self.sides = sides.map { side in
            let isSeen = !side.natives.isEmpty || side.proxies.contains { $0.phase == .member }
            guard isSeen else { return Side(name: side.name, votes: ("no members visible", true)) }
            guard let quorum = side.quorum else { return Side(name: side.name, votes: ("quorum unknown", true)) }
            let text =
                """
                \(quorum.isQuorate ? "quorate" : "not quorate"): \(quorum.votes) of \(quorum.expected) votes, \
                \(quorum.needed) needed
                """
            return Side(name: side.name, votes: (text, quorum.isQuorate))
        }
        nodes = status.nodes.map { node in
            let standing = node.standing
            let places = sides.map { side -> Place in
                if side.natives.contains(where: { $0.id == node.id }) { return .home("member") }
                if let proxy = side.proxies.first(where: { $0.id == node.id }) {
                    return .standIn(proxy.phase == .member ? "proxy" : "proxy: \(proxy.phase)")
                }
                guard ![.legacy, .totem, .both].contains(standing) else { return .nothing }
                return .gone(node.absence)
            }
            return (node.name, places)
        }
    }

    private init(_ status: RelayStatus) {
        cluster = status.cluster
        program =
            """
            relay of \(status.nodes.first { $0.id == status.node }?.name ?? "node \(status.node)"), \
            process \(status.processID)
            """
        let upgraded = status.nodes.count { $0.standing == .upgraded }
        let count =
            "\(upgraded) of \(status.nodes.count) nodes are upgraded"
            + (status.progress == .aside ? ", and the relays are bypassed" : "")
        progress = ([count] + ClusterText.daemons(status.observed)).joined(separator: " · ")
        sides = [RelayState.NodeState.old, .upgraded].map { standing in
            let members = status.nodes.count { $0.standing == standing && $0.isMember == true }
            let isKnown = status.nodes.allSatisfy { $0.isMember != nil }
            return Side(
                name: standing.rawValue,
                votes: (isKnown ? "\(members) in the ring" : "membership unknown", isKnown)
            )
        }
        nodes = status.nodes.map { node in
            let places: [Place] =
                switch node.standing {
                case .old: [Place(node), .nothing]
                case .upgraded: [.nothing, Place(node)]
                case .silent, .unknown: [.gone("not heard"), .gone("not heard")]
                }
            return (node.name, places)
        }
    }

    private init(_ status: GatewayStatus) {
        cluster = status.cluster
        program = "gateway, process \(status.processID)"
        progress = status.sides.map(\.summary).joined(separator: " · ")
        let rings = status.rings
        sides = rings.map { Side(name: $0.name, votes: ($0.quorumText, $0.quorum?.isQuorate != false)) }
        nodes = Set(rings.flatMap(\.members)).sorted().map { id in
            (
                "node \(id)",
                rings.map {
                    $0.members.contains(id) ? ($0.node == id ? .standIn("gateway") : .home("member")) : .nothing
                }
            )
        }
    }

    private init(_ status: NodeStatus) {
        cluster = status.cluster
        program = "no relay on this node"
        progress = ClusterText.daemons(status.observed).joined(separator: " · ")
        sides = [Side(name: "corosync", votes: ("\(status.nodes.count { $0.isMember == true }) in the ring", true))]
        nodes = status.nodes.map { ($0.name, [Place($0)]) }
    }
}

extension UpgradeView.Place {
    fileprivate init(_ node: RelayStatus.Node) {
        self = node.isMember.map { $0 ? .home("in the ring") : .gone("not in the ring") } ?? .standIn("unknown")
    }
}
