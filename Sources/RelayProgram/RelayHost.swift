import Configuration
import EngineKit
import HostRuntime
import WireFormat

/// What relay and guard of a host have in common.
extension RelaySettings {
    /// The node whose address this host has, or that was named.
    func ownNode() throws -> Node {
        if let nodeBeside {
            guard let node = nodes.first(where: { $0.name == nodeBeside }) else { throw RelayError.unknownNode(nodeBeside) }
            return node
        }
        let own = nodes.filter { (try? NetworkInterface.holding($0.address)) != nil }
        guard let node = own.first, own.count == 1 else { throw RelayError.notOneNode(own.map(\.name)) }
        return node
    }

    /// Where the relay shows the guard that it is alive.
    var heartbeatFile: String { "\(RuntimeFolder.ofThisBoot)/relay.beat" }

    /// Where `ringbridge status` finds the relay.
    static var statusSocket: String { "\(RuntimeFolder.ofThisBoot)/relay.sock" }

    /// What brings the packets of the daemon of `node` to the relay.
    func interceptions(beside node: Node) -> [PortInterception] {
        guard !isTrial else { return [] }
        let others = nodes.filter { $0.id != node.id }
        return newPorts.enumerated().map { link, port in PortInterception(hosts: others.map { $0.links[link] }, port: port) }
    }

    /// Whether all nodes are on the loopback interface, so that their packets reach the relay without rules and privileges.
    var isTrial: Bool { nodes.allSatisfy(\.address.isLoopback) }

    /// How long a relay may be silent: the others lose the token after `token`, and by then this node has to be gone.
    var patience: Interval { token * 6 / 10 }
}

/// Why a relay cannot run here.
enum RelayError: Error, CustomStringConvertible {
    /// This host has the addresses of these nodes.
    case notOneNode([String])
    /// There is no node of this name.
    case unknownNode(String)
    /// Somebody else has a port that the relay needs.
    case portInUse(UInt16, isOld: Bool)
    /// The relay may not speak for other hosts.
    case notPrivileged
    /// corosync runs, and no relay has run with it.
    case daemonWasCutOff

    var description: String {
        switch self {
        case .notOneNode(let names) where names.isEmpty:
            "no address of this host is in the nodelist; run the relay on an upgraded node, with its own address in both files"
        case .notOneNode(let names):
            "this host has the addresses of several nodes (\(names.joined(separator: ", "))); a relay stands beside one"
        case .unknownNode(let name): "no node is called \(name); name one of the nodelist with --node, or leave that out"
        case .portInUse(let port, let isOld):
            "UDP port \(port) of this node is in use: \(isOld ? "corosync 2" : "another program"), or another relay, runs here; stop it first"
        case .notPrivileged:
            "the relay has to speak for other nodes and to set rules of the kernel: run it as root, or with CAP_NET_ADMIN and CAP_NET_BIND_SERVICE"
        case .daemonWasCutOff:
            "corosync runs here and was without a relay for too long: the others hold it to be dead; with SBD or the DLM, \(GuardAction.fencingRemedy); without them, stop Pacemaker and corosync, and start them after the relay"
        }
    }
}
