/// Gives a node whose id changed its latest id throughout. The name is its identity, and an id holds for a period.
struct Renumbering {
    /// The names that had each id, in order of time.
    private var holders: [UInt32: [(since: Int64, name: String)]] = [:]
    private var latest: [String: UInt32] = [:]

    /// Pacemaker names a node within this time of its first ring.
    private static let namingDelay = 10 * Timestamp.second
    /// An id that changes hands more often is in use twice.
    private static let holderLimit = 16

    /// Nil if no id has changed.
    init?(_ log: ClusterLog) {
        var hasChanged = false
        for event in log.events {
            guard let (node, name) = Self.naming(in: event) else { continue }
            if latest.updateValue(node, forKey: name) ?? node != node { hasChanged = true }
            if holders[node]?.last?.name != name, holders[node]?.count != Self.holderLimit {
                holders[node, default: []].append((event.time - Self.namingDelay, name))
            }
        }
        guard hasChanged else { return nil }
        // Two members of one ring are two nodes, whatever they are called.
        for event in log.events {
            guard case .members(let nodes) = event.kind else { continue }
            if Set(nodes.map { id(of: $0, at: event.time) }).count < Set(nodes).count { return nil }
        }
    }

    private static func naming(in event: LogEvent) -> (node: UInt32, name: String)? {
        switch event.kind {
        case .peerNamed(let node, let name): (node, HostGrouping.key(name))
        case .members(let nodes) where nodes.count == 1: (nodes[0], HostGrouping.key(event.host))
        default: nil
        }
    }

    private func id(of node: UInt32, at time: Int64) -> UInt32 {
        let holder = holders[node]?.last { $0.since <= time } ?? holders[node]?.first
        return holder.flatMap { latest[$0.name] } ?? node
    }

    func apply(to log: inout ClusterLog) {
        for (index, host) in log.hosts.enumerated() {
            log.hosts[index].node = latest[HostGrouping.key(host.name)] ?? host.node
        }
        log.events = log.events.map { event in
            var renumbered = event
            renumbered.node = latest[HostGrouping.key(event.host)] ?? event.node
            renumbered.kind = event.kind.mappingNodes { id(of: $0, at: event.time) }
            return renumbered
        }
    }
}

extension LogEvent.Kind {
    /// A ring keeps its id, by which it is found in the logs.
    fileprivate func mappingNodes(_ id: (UInt32) -> UInt32) -> Self {
        switch self {
        case .membership(let representative, let sequence, let joined, let left):
            .membership(representative: representative, sequence: sequence, joined: joined.map(id), left: left.map(id))
        case .members(let nodes): .members(nodes.map(id))
        case .failedToLeave(let nodes): .failedToLeave(nodes.map(id))
        case .shutDownByAdministrator(let node): .shutDownByAdministrator(node: id(node))
        case .link(let peer, let link, let isUp): .link(peer: id(peer), link: link, isUp: isUp)
        case .linkEnabled(let peer, let link): .linkEnabled(peer: id(peer), link: link)
        case .noActiveLinks(let peer): .noActiveLinks(peer: id(peer))
        case .mtuProblem(let peer): .mtuProblem(peer: peer.map(id))
        case .peerNamed(let node, let name): .peerNamed(node: id(node), name: name)
        case .cman(.evicted(let node)): .cman(.evicted(node: id(node)))
        default: self
        }
    }
}
