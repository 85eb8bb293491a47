import Dissection
import TotemWire
import WireFormat

/// Judges a join (docs/protocol/totem-ring.md#gather).
struct JoinChecks {
    let cluster: Cluster

    func judge(_ join: TotemFields, from node: Node) {
        let now = cluster.now
        let processors = Set(join.processors.map(\.id))
        let failed = Set(join.failed.map(\.id))
        defer { (node.ring, node.stray, node.lastHeard) = (nil, nil, now.time) }
        guard join.headerNode != 0 else {
            let isLeave = failed.contains(node.id)
            cluster.require(isLeave, .joinLists, of: node.id, "its join has no node id, but is no LEAVE")
            if isLeave, let ring = node.ring, let member = ring.member(node.id) {
                CmanOnTotemChecks(cluster: cluster, ring: ring).judgeDeparture(of: member)
            }
            node.operational = nil
            return
        }
        let complaint = contradiction(in: join, processors, failed, from: node)
        cluster.require(complaint == nil, .joinLists, of: node.id, complaint ?? "")
        cluster.fulfil(.join, .gather, by: node.id)
        if !failed.isEmpty { cluster.fulfil(.markFailed, .markFailed, by: node.id) }
        if let stray = node.stray, let own = node.ring, join.ring.sequence == own.id.sequence,
            stray.ring.sequence > own.id.sequence, stray.kind != .mcast
        {
            let complaint = "its \(stray.kind.name) names ring \(stray.ring), although it is a member of ring \(own.id)"
            cluster.fail(stray.kind.requirement, of: node.id, in: stray.frame, complaint)
        }
        judgeMemory(join, processors, of: node)
        judgeConsensus(join, processors, of: node)
        node.joinCopies.note(in: cluster)
        var latest = Node.Join(time: now.time, ringSequence: join.ring.sequence, processors: processors, failed: failed)
        latest.copies = max(
            1,
            node.joinCopies.counts.keys.count { $0 != node.id } + (node.joinCopies.hasUnknownReceiver ? 1 : 0)
        )
        node.join = latest
    }

    private func contradiction(in join: TotemFields, _ processors: Set<UInt32>, _ failed: Set<UInt32>, from node: Node)
        -> String?
    {
        if !processors.contains(node.id) { return "the join of \(cluster.sender(node.id)) does not name that node" }
        if Set(join.processors.map(\.identity)).count < join.processors.count {
            return "its join lists a processor twice"
        }
        if cluster.layout != .corosync3, (join.processors + join.failed).contains(where: \.addresses.isEmpty) {
            return "its join lists a processor without an address"
        }
        if let unknown = failed.subtracting(processors).min(), cluster.nodes[unknown] == nil, cluster.hasRingOfOthers {
            return "its join marks \(cluster.sender(unknown)) as failed, but does not list it as a processor"
        }
        return nil
    }

    /// A daemon remembers its ring. One that has just started does not, and first lists only itself.
    private func judgeMemory(_ join: TotemFields, _ processors: Set<UInt32>, of node: Node) {
        let isRunning = node.ring != nil && cluster.now.time &- node.lastHeard < Nanoseconds.second / 2
        if processors.count == 1, join.failed.isEmpty {
            let hasMates = (node.operational?.members.count ?? 2) > 1
            if hasMates, node.startSequence == nil { node.startSequence = join.ring.sequence }
            node.operational = nil
        }
        guard isRunning, cluster.now.isInOrder, let (id, members) = node.operational, node.ring?.id == id else {
            return
        }
        let requirement: TotemRequirement = join.ring.sequence.byteSwapped == id.sequence ? .byteOrder : .ringSequence
        cluster.require(
            join.ring.sequence >= id.sequence && requirement != .byteOrder,
            requirement,
            of: node.id,
            "its join has the ring_seq \(join.ring.sequence), although it comes from ring \(id)"
        )
        guard join.ring.sequence == id.sequence, let omitted = members.first(where: { !processors.contains($0) }) else {
            return
        }
        cluster.fail(.joinLists, of: node.id, "its join omits \(cluster.sender(omitted)), a member of its ring \(id)")
    }

    /// The lists only grow while a node gathers. So a node that does not know all members of a commit token cannot
    /// have agreed to it.
    private func judgeConsensus(_ join: TotemFields, _ processors: Set<UInt32>, of node: Node) {
        guard cluster.now.isInOrder, let before = node.join, before.ringSequence == join.ring.sequence,
            let ring = cluster.rings.last, ring.tokens == 0, ring.id.sequence > join.ring.sequence,
            ring.id.representative != node.id, ring.member(node.id)?.visits == 0, let created = ring.created,
            before.time < created.time,
            (5 * Nanoseconds.millisecond..<Nanoseconds.second).contains(cluster.now.time &- created.time),
            processors.count > 1,
            cluster.now.destination.isMulticastOrBroadcast
                || cluster.addresses.node(at: cluster.now.destination).flatMap(ring.member) != nil,
            let unknown = ring.members.first(where: { !processors.contains($0.id) })
        else { return }
        let complaint =
            "it creates a commit token although \(cluster.sender(node.id)) does not yet know \(cluster.sender(unknown.id))"
        cluster.fail(.consensus, of: ring.id.representative, in: created.frame, complaint)
    }
}

extension Cluster {
    /// Whether the capture has shown a whole ring, so that a node which it has never shown is no former member.
    fileprivate var hasRingOfOthers: Bool { rings.contains { $0.isOrdered && $0.members.count > 1 } }
}
