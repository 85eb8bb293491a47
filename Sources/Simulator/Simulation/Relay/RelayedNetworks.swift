import EngineKit
import KnetNode
import TotemNode
import WireFormat

/// The nodes and networks of a cluster that is being upgraded.
package struct RelayedNetworks: Sendable {
    /// The ports, by purpose.
    enum Port: UInt16 {
        case old = 5405
        case new = 5407
        case relay = 5408
    }

    /// Where datagrams come in: a port on one of the networks.
    struct Entrance {
        var port: Port
        var network: Int

        /// Its encoding in `Arrival.interface`.
        var number: Int { network << 16 | Int(port.rawValue) }

        init(_ port: Port, on network: Int) {
            self.port = port
            self.network = network
        }

        init?(number: Int) {
            guard let port = Port(rawValue: UInt16(truncatingIfNeeded: number)) else { return nil }
            self.init(port, on: number >> 16)
        }
    }

    /// Ids of all nodes, in order.
    package let nodes: [UInt32]
    /// How old nodes use their networks.
    let mode: RedundantRingMode
    /// Links of knet between upgraded nodes; none when they speak over udpu.
    let links: Int
    /// How many networks there are.
    let count: Int
    /// The addresses of each node, in the order of `nodes`, by network.
    private let table: [[IPAddress]]

    /// Networks of `hosts` nodes.
    /// - Parameter reversesAddresses: whether the node with the lowest id has the highest address.
    init(hosts: Int, mode: RedundantRingMode, links: Int, reversesAddresses: Bool) {
        let count = mode == .none ? 1 : RedundantRingConfiguration.interfaceLimit
        self.init(
            nodes: (1...hosts).map { number in
                let place = UInt32(reversesAddresses ? hosts + 1 - number : number)
                return (UInt32(number), (0..<count).map { IPAddress(ipv4: 0x0A02_0000 + UInt32($0) << 8 + place) })
            },
            mode: mode,
            links: links
        )
    }

    /// Networks of `nodes`, which are ascending by id and all have as many addresses: one, or two unless `mode` is
    /// `none`.
    package init(nodes: [(id: UInt32, addresses: [IPAddress])], mode: RedundantRingMode, links: Int) {
        self.nodes = nodes.map(\.id)
        table = nodes.map(\.addresses)
        self.mode = mode
        self.links = links
        count = table.first?.count ?? 0
    }

    /// The nodes in the order of their addresses.
    var byAddress: [UInt32] { zip(nodes, table).sorted { $0.1[0] < $1.1[0] }.map(\.0) }

    /// The address of `node` on a network.
    func address(of node: UInt32, on network: Int) -> IPAddress { addresses(of: node)[network] }

    /// The addresses of `node`, which is one of them, by network.
    func addresses(of node: UInt32) -> [IPAddress] {
        // Mostly the ids are 1, 2 and so on.
        let likely = Int(node) - 1
        if nodes.indices.contains(likely), nodes[likely] == node { return table[likely] }
        return table[nodes.firstIndex(of: node) ?? 0]
    }

    /// A port of `node` on a network.
    func endpoint(of node: UInt32, _ port: Port, on network: Int) -> Endpoint {
        Endpoint(address(of: node, on: network), port.rawValue)
    }

    /// The knet host of the daemon of `node`.
    func knetHost(of node: UInt32, token: Interval) -> KnetNode? {
        let configuration = KnetConfiguration(
            hostID: UInt16(truncatingIfNeeded: node),
            peers: nodes.filter { $0 != node }.map { peer in
                KnetConfiguration.Peer(
                    id: UInt16(truncatingIfNeeded: peer),
                    links: (0..<links).map { endpoint(of: peer, .new, on: $0) }
                )
            },
            timers: KnetTimers(token: token)
        )
        // The simulation never generates an invalid configuration.
        return try? KnetNode(configuration: configuration, salts: RandomSource(seed: 0))
    }
}
