import Captures
import ClusterLogs
import Dissection
import OutageLedger
import WireFormat

/// Maps addresses and names to hosts, and records where the packets were captured.
package struct Roster {
    package private(set) var addresses: [Host: [IPAddress]] = [:]
    package private(set) var names: [Host: String] = [:]
    /// For each capture file, the host that recorded it; nil if it shows the traffic of several hosts.
    package private(set) var vantages: [Host?] = []
    /// The captures whose silence means nothing.
    package private(set) var blindInputs: [Int: Blindness] = [:]
    /// The hosts that recorded any of the other captures.
    package private(set) var recorders: Set<Host> = []
    /// The hosts that are or should be members.
    package private(set) var members: Set<Host> = []
    /// Hosts that use the node ids of several members, as those of another cluster do.
    private(set) var intruders: [Host] = []
    /// The writers of logs whose identity follows only from the order of their names or ids.
    package private(set) var assumedWriters: [String] = []
    /// The nodes whose ids follow only from the order of their names or addresses.
    package private(set) var guessedNodes: Set<UInt32> = []
    private var hasSwitch = false
    private var hosts: [IPAddress: Host] = [:]
    private var hostOfName: [String: Host] = [:]
    /// The hosts behind the logs that do not show their node id.
    private var writers: [String: Host] = [:]
    private var links: [IPAddress: Int] = [:]

    package init(_ analysis: CaptureAnalysis) {
        for node in analysis.cluster?.nodes ?? [] {
            names[.node(node.id)] = node.name
            for (link, address) in node.addresses.enumerated() {
                if let address {
                    hosts[address] = .node(node.id)
                    links[address] = link
                }
            }
        }
        for address in analysis.intruders {
            hosts[address] = .address(address)
            intruders.append(.address(address))
        }
        for (node, known) in analysis.nodes.addresses {
            for address in known where hosts[address] == nil && !address.isLoopback { hosts[address] = .node(node) }
        }
        collectNames(analysis)
        guessedNodes = Set(analysis.log.hosts.filter(\.isNodeAssumed).compactMap(\.node))
        for (link, counts) in analysis.links.links {
            if let number = counts.number {
                links[link.from] = Int(number)
                links[link.to] = Int(number)
            }
        }
        matchAcrossLinks(Self.networks(analysis.traffic))
        identifyByElimination(analysis)
        for (address, host) in hosts.sorted(by: { $0.key < $1.key }) { addresses[host, default: []].append(address) }
        nameFenceTargets(analysis)
        identifyWriters(analysis)
        vantages = findVantages(analysis)
        for input in vantages.indices { blindInputs[input] = blindness(of: input, analysis) }
        // A host whose corosync does not run has recorded that.
        for (input, blindness) in blindInputs {
            if case .noClusterPackets = blindness, vantages[input] != nil { blindInputs[input] = nil }
        }
        recorders = Set(wholeInputs.compactMap { vantages[$0] })
        hasSwitch = wholeInputs.contains { vantages[$0] == nil }
        members = Set(analysis.cluster?.nodes.map { Host.node($0.id) } ?? [])
        guard members.isEmpty else { return }
        members = Set(analysis.traffic.senders.map { self[$0.address] })
        if analysis.transport == .cman { members.formUnion(analysis.nodes.activities.keys.map(Host.node)) }
        // A writer that is known only by name may be one of the senders.
        let isCaptured = !members.isEmpty
        members.formUnion(analysis.log.events.map { self[$0] }.filter { !(isCaptured && $0.isName) })
        members.subtract(intruders)
        for event in analysis.log.events {
            switch event.kind {
            case .members(let nodes), .failedToLeave(let nodes): members.formUnion(nodes.map(Host.node))
            case .link(let peer, _, _): members.insert(.node(peer))
            default: break
            }
        }
        for change in analysis.membership.changes.all { members.formUnion(change.departures.map { .node($0.node) }) }
    }

    package subscript(address: IPAddress) -> Host { hosts[address] ?? .address(address) }

    package subscript(event: LogEvent) -> Host { event.node.map(Host.node) ?? writers[event.host] ?? .name(event.host) }

    package subscript(writer: LogHost) -> Host {
        writer.node.map(Host.node) ?? writers[writer.name] ?? .name(writer.name)
    }

    /// The host with this Pacemaker node name, or `node ID`.
    package subscript(name name: String) -> Host {
        let node = name.hasPrefix("node ") ? UInt32(name.trimmingPrefix("node ")) : nil
        return node.map(Host.node) ?? hostOfName[Self.key(name)] ?? .name(name)
    }

    /// The host that an event names, or else its writer.
    package subscript(name: String?, in event: LogEvent) -> Host { name.map { self[name: $0] } ?? self[event] }

    /// Short and fully qualified names are the same host.
    private static func key(_ name: String) -> String { name.prefix { $0 != "." }.lowercased() }

    /// Whether all packets of a route were recorded. A node also sees strays that its switch floods.
    func isVisible(_ route: TrafficWatch.Route) -> Bool {
        hasSwitch || recorders.contains(self[route.source]) || recorders.contains(self[route.destination])
    }

    func isVisible(_ route: TrafficWatch.Route, in input: Int) -> Bool {
        blindInputs[input] == nil
            && [route.source, route.destination].contains { closeness(of: input, to: self[$0]) != .elsewhere }
    }

    /// The captures that would show a packet if it passed their place.
    var wholeInputs: [Int] { vantages.indices.filter { blindInputs[$0] == nil } }

    /// Whether a filter has kept one direction out of every capture.
    package var isBlind: Bool { wholeInputs.isEmpty && blindInputs.values.contains(where: \.isOfOneDirection) }

    func knownHost(at address: IPAddress) -> Host? { hosts[address] }

    package func link(of address: IPAddress) -> Int { links[address] ?? 0 }

    /// Its name if it has one, as a list of log lines gives it.
    package func shortName(of host: Host) -> String {
        switch host {
        case .node(let id): names[host] ?? "node \(id.text(guessed: guessedNodes))"
        case .address(let address): address.description
        case .name(let name): name
        }
    }

    /// The host with this node id, name or address.
    package func host(called word: String) -> Host? {
        if let address = IPAddress(word) { return self[address] }
        return hostOfName[Self.key(word)] ?? UInt32(word).map(Host.node)
    }

    private mutating func collectNames(_ analysis: CaptureAnalysis) {
        func add(_ name: String, _ node: UInt32) {
            names[.node(node)] = names[.node(node)] ?? name
            hostOfName[Self.key(name)] = hostOfName[Self.key(name)] ?? .node(node)
        }
        for node in analysis.cluster?.nodes ?? [] {
            if let name = node.name { add(name, node.id) }
        }
        for (name, node) in analysis.fencing.nodes { add(String(decoding: name, as: UTF8.self), node) }
        for event in analysis.log.events {
            if case .peerNamed(let node, let name) = event.kind { add(name, node) }
            if case .localAddress(let text, _) = event.kind, let address = IPAddress(text), hosts[address] == nil,
                !address.isLoopback
            {
                hosts[address] = self[event]
            }
        }
        for host in analysis.log.hosts {
            if let node = host.node, host.name != "node \(node)" { add(host.name, node) }
            if host.node == nil {
                hostOfName[Self.key(host.name)] = hostOfName[Self.key(host.name)] ?? .name(host.name)
            }
        }
    }

    private mutating func name(_ host: Host, _ name: String) {
        names[host] = names[host] ?? name
        hostOfName[Self.key(name)] = host
    }

    /// A node that is down sends nothing that carries its name. But Pacemaker fences the node that the ring has just
    /// dropped, or else the only one whose name is still unknown.
    private mutating func nameFenceTargets(_ analysis: CaptureAnalysis) {
        let targets =
            analysis.fencing.requests.map { ($0.target, $0.moment) }
            + analysis.fencing.attempts.map { ($0.target, $0.moment) }
        let changes = analysis.membership.changes.all
        for (bytes, moment) in targets {
            let target = String(decoding: bytes, as: UTF8.self)
            guard self[name: target].isName else { continue }
            let before = changes[..<changes.from(moment.time + 1, by: \.moment.time).startIndex].suffix(16)
            let dropped = before.last { !$0.departures.isEmpty }?.departures.map { Host.node($0.node) } ?? []
            let nameless = [dropped, Array(addresses.keys)].map { $0.filter { names[$0] == nil } }
            if let only = nameless.first(where: { !$0.isEmpty }), only.count == 1 { name(only[0], target) }
        }
    }

    /// Matches the logs that show no node id with the hosts in the packets: by Pacemaker's names, and the rest in
    /// order, if as many hosts are left as logs.
    private mutating func identifyWriters(_ analysis: CaptureAnalysis) {
        let anonymous = analysis.log.hosts.filter { $0.node == nil }.map(\.name)
        for writer in anonymous where !self[name: writer].isName { writers[writer] = self[name: writer] }
        let taken = Set(analysis.log.hosts.map { self[$0] })
        let free = Set(analysis.traffic.senders.map { self[$0.address] }).subtracting(taken).subtracting(intruders)
        let left = anonymous.filter { writers[$0] == nil }.sorted { ($0.count, $0) < ($1.count, $1) }
        guard left.count == free.count, free.allSatisfy({ names[$0] == nil }) else { return }
        let ordered = free.map { (address: addresses[$0]?.first, host: $0) }.sorted {
            guard let one = $0.address, let other = $1.address else { return $0.host < $1.host }
            return one < other
        }
        for (writer, host) in zip(left, ordered.map(\.host)) {
            writers[writer] = host
            name(host, writer)
        }
        assumedWriters += left
        if left.count > 1 { guessedNodes.formUnion(free.compactMap(\.node)) }
    }

    /// The sets of addresses that talk among themselves: one for each link or redundant ring.
    private static func networks(_ traffic: TrafficWatch) -> [[IPAddress]] {
        var pairs = traffic.routes.keys.map { ($0.source, $0.destination) }
        // The members of an idle ring need not use its multicast address.
        if pairs.contains(where: { $0.1.isMulticastOrBroadcast }) {
            let addresses = traffic.senders.map(\.address).filter { $0.family == .ipv4 }.sorted()
            pairs += zip(addresses, addresses.dropFirst()).filter {
                ($0.ipv4Number ?? 0) >> 8 == ($1.ipv4Number ?? 0) >> 8
            }
        }
        return components(of: Set(pairs.flatMap { [$0.0, $0.1] }), joinedBy: pairs).map {
            $0.filter { !$0.isMulticastOrBroadcast }
        }
        .sorted {
            $0.lexicographicallyPrecedes($1)
        }
    }

    /// An address that never reveals its node id is assigned to the host whose address on another link ends in the same
    /// byte.
    private mutating func matchAcrossLinks(_ networks: [[IPAddress]]) {
        var byEnding: [UInt8: Host] = [:]
        for address in networks.joined() {
            if let host = hosts[address], let ending = address.networkBytes.last {
                byEnding[ending] = byEnding[ending] ?? host
            }
        }
        for (index, network) in networks.enumerated() {
            var taken = Set(network.compactMap { hosts[$0] })
            for address in network {
                links[address] = links[address] ?? index
                guard hosts[address] == nil, let ending = address.networkBytes.last else { continue }
                let host = byEnding[ending].flatMap { taken.contains($0) ? nil : $0 } ?? .address(address)
                hosts[address] = host
                byEnding[ending] = byEnding[ending] ?? host
                taken.insert(host)
            }
        }
    }

    /// If one node has no address and one address has no node, they belong together. Several are matched in order.
    private mutating func identifyByElimination(_ analysis: CaptureAnalysis) {
        var named = Set(analysis.membership.first?.members ?? [])
        for change in analysis.membership.changes.all {
            named.formUnion(change.members + change.departures.map(\.node))
        }
        for accusation in analysis.membership.accusations.all { named.formUnion(accusation.failed) }
        let unknown = Set(hosts.values.filter { $0.node == nil }).sorted()
        // An unreadable host that only multicasts may belong to another cluster.
        let unicast = analysis.traffic.routes.keys.filter { !$0.destination.isMulticastOrBroadcast }
        let arePeers = Set(unicast.flatMap { [self[$0.source], self[$0.destination]] }).isSuperset(of: unknown)
        // Logs can begin before the capture, so their members count only if the packets have no ring change.
        if analysis.tokens.count > 0 || arePeers && !unknown.contains(where: \.isName),
            analysis.membership.changes.all.isEmpty
        {
            named.formUnion(analysis.log.hosts.compactMap(\.node))
            for event in analysis.log.events {
                switch event.kind {
                case .members(let nodes), .failedToLeave(let nodes): named.formUnion(nodes)
                default: break
                }
            }
        }
        let nodes = named.subtracting(hosts.values.compactMap(\.node)).sorted()
        guard nodes.count == unknown.count else { return }
        if nodes.count > 1 {
            assumedWriters = analysis.log.hosts.filter { $0.node.map(nodes.contains) == true }.map(\.name)
            // Pacemaker's messages have the ids of the nodes that they name.
            guessedNodes.formUnion(Set(nodes).subtracting(analysis.fencing.nodes.values))
        }
        let identities = Dictionary(uniqueKeysWithValues: zip(unknown, nodes.map(Host.node)))
        hosts = hosts.mapValues { identities[$0] ?? $0 }
    }
}
