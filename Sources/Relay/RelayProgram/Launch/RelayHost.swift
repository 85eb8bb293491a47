import ClusterTransport
import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import RelayConfiguration
import Reporting
import RingRelay
import WireFormat

extension RelaySettings {
    /// The node that was named, or else the one that has an address of this host.
    func ownNode() throws(RelayError) -> Node {
        if let name = localNodeName {
            guard let node = nodes.first(where: { $0.name == name }) else { throw .unknownNode(name) }
            return node
        }
        func isHeld(_ address: IPAddress) -> Bool { (try? NetworkInterface.holding(address)) != nil }
        var own = nodes.filter { isHeld($0.address) }
        if own.isEmpty { own = nodes.filter { ($0.addresses + $0.links).contains(where: isHeld) } }
        guard let node = own.first, own.count == 1 else { throw .notOneNode(own.map(\.name)) }
        return node
    }

    /// The redirection of the packets of the daemon of `node` to the relay, for each link.
    func interceptions(beside node: Node) -> [PortInterception] {
        guard !isTrial else { return [] }
        let others = nodes.filter { $0.id != node.id }
        return newPorts.enumerated().map { link, port in
            PortInterception(from: node.links[link], to: others.map { $0.links[link] }, port: port, exempt: relayPort)
        }
    }

    /// Whether all nodes are on the loopback interface, so that their packets reach the relay without rules and
    /// privileges.
    var isTrial: Bool { nodes.allSatisfy(\.address.isLoopback) }

    func name(of id: UInt32) -> String { nodes.first { $0.id == id }?.name.visible ?? "node \(id)" }
}

extension Heartbeat {
    /// Whether the heartbeat file at `path` shows that a daemon may depend on a relay. A missing file is not created.
    static func isExpected(at path: String) -> Bool {
        access(path, F_OK) == 0 && (try? Heartbeat(path: path))?.watchdogTimeout != nil
    }

    /// Nil while no daemon depends on a relay.
    var timeouts: GuardTimeouts? { watchdogTimeout.map { GuardTimeouts(patience: $0, limit: details?.limit ?? $0) } }
}
