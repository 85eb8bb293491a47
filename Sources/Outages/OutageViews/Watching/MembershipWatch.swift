import Dissection
import OutageLedger
import TotemWire

/// Follows the members of each ring, and what the nodes reported about each other when the membership changed.
package struct MembershipWatch {
    /// A ring that was used.
    package struct Ring {
        package var id: RingID
        package var members: Set<UInt32>
        /// Whether a commit token or joins list its members. Otherwise the members are the nodes that sent packets, and
        /// those that were dropped later.
        var isFormedHere: Bool
        var predecessor: RingID?
        package var packets: Period
    }

    package struct Departure {
        package var node: UInt32
        /// Its LEAVE.
        package var leave: Moment?
        /// Its last packet before the ring was formed without it.
        package var lastPacket: Moment?
        /// Whether it kept sending while the other nodes considered it failed.
        package var wasHeardMeanwhile = false
    }

    /// A ring that followed another one.
    package struct Change {
        package var ring: RingID
        package var members: [UInt32]
        package var previous: RingID?
        package var joined: [UInt32]
        package var departures: [Departure]
        /// The first join that led to it.
        package var gathering: Moment?
        /// When the ring was used first.
        package var moment: Moment
    }

    /// The first join of a gathering in which a node lists others as failed.
    package struct Accusation {
        package var by: UInt32
        package var moment: Moment
        package var failed: [UInt32]
        /// Whether the list has all other nodes that the sender knows.
        var isOfAll: Bool
    }

    /// A node held the commit token on its second rotation.
    ///
    /// At that point corosync writes the new ring's sequence number to disk, and waits for the write
    /// (`memb_state_commit_enter` in totemsrp.c).
    package struct InterruptedCommit {
        package var node: UInt32
        package var from: Moment
        package var to: Moment
    }

    /// The recent activity of a node.
    package struct NodeState {
        package var ring: RingID?
        var lastInRing: Moment?
        /// Its joins since it last used a ring, and the members that the latest one proposes.
        package var joins: Period?
        var proposal: [UInt32] = []
        var hasAccused = false
        /// Whether it has been in no ring since corosync started there.
        var isStarting = false
        package var leave: Moment?
    }

    /// The commit token of a ring, while it goes round.
    private struct Commit {
        var members: [UInt32]
        var sequence: UInt32
        var senders: Set<UInt32>
        /// When the token was last passed on, and when it was last retransmitted.
        var first: Moment
        var last: Moment
    }

    package private(set) var changes = Bounded<Change>(limit: 20_000)
    private(set) var accusations = Bounded<Accusation>(limit: 20_000)
    package private(set) var leaves = Bounded<(node: UInt32, moment: Moment)>()
    /// The joins that name only their sender. A member's join names all members, so these are the first after a start.
    private(set) var starts = Bounded<(node: UInt32, moment: Moment)>()
    private(set) var interruptedCommits = Bounded<InterruptedCommit>()
    package private(set) var nodeStates: [UInt32: NodeState] = [:]
    package private(set) var rings: [RingID: Ring] = [:]
    /// The ring that the recording begins in.
    package private(set) var first: Ring?

    private var commits: [RingID: Commit] = [:]
    private var gathering: Moment?
    /// The nodes listed as failed since the latest ring began, and when each was first listed.
    private var accused: [UInt32: Moment] = [:]

    private static let ringLimit = 4096
    private static let nodeLimit = 16_384
    /// A node that holds a commit token for this long is blocked.
    private static let longCommit = 500 * Span.millisecond
    /// A node that gathers, or looks for other rings, sends more often than this.
    private static let recently = 700 * Span.millisecond

    package var omitted: Int {
        changes.omitted + accusations.omitted + leaves.omitted + starts.omitted + interruptedCommits.omitted
    }

    /// Processes a Totem packet from `sender`.
    package mutating func process(
        _ packet: Dissection,
        _ kind: PacketKind,
        from sender: UInt32,
        _ activities: [UInt32: NodeDirectory.Activity]
    ) {
        guard nodeStates.count < Self.nodeLimit || nodeStates[sender] != nil else { return }
        switch kind {
        case .token, .mcast, .mergeDetect: processRing(packet, kind, from: sender, activities)
        case .join: processJoin(packet, from: sender)
        case .commitToken: processCommit(packet, from: sender, activities[sender])
        default: break
        }
    }

    private mutating func processCommit(_ packet: Dissection, from sender: UInt32, _ activity: NodeDirectory.Activity?)
    {
        guard let ring = packet.ring, !packet.facts.processors.isEmpty else { return }
        let now = Moment(packet)
        let sequence = packet.facts.tokenSequence
        guard var commit = commits.removeValue(forKey: ring), commit.members == packet.facts.processors else {
            if commits.count >= Self.ringLimit { commits.removeAll() }
            return commits[ring] = Commit(
                members: packet.facts.processors,
                sequence: sequence,
                senders: [sender],
                first: now,
                last: now
            )
        }
        defer { commits[ring] = commit }
        guard sequence > commit.sequence else {
            if sequence == commit.sequence { commit.last = now }
            return
        }
        // A node that answers a repeated token at once had not received the first one.
        let wasSilent = activity?.beforeBurst.map { $0.time <= commit.first.time } ?? false
        if commit.senders.contains(sender), sequence == commit.sequence &+ 1, wasSilent,
            now.time - commit.first.time >= Self.longCommit,
            now.time - commit.last.time > TokenWatch.answerLimit
        {
            interruptedCommits.append(InterruptedCommit(node: sender, from: commit.first, to: now))
        }
        commit.sequence = sequence
        commit.first = now
        commit.last = now
        commit.senders.insert(sender)
    }

    private mutating func processJoin(_ packet: Dissection, from sender: UInt32) {
        let now = Moment(packet)
        let facts = packet.facts
        var state = nodeStates[sender] ?? NodeState()
        defer {
            state.ring = nodeStates[sender]?.ring
            nodeStates[sender] = state
        }
        guard !facts.isLeave else {
            if state.leave.map({ now.time - $0.time > Threshold.leaveCopies }) ?? true {
                leaves.append((sender, now))
            }
            state.leave = now
            state.joins = nil
            return widenFirst(by: [sender])
        }
        let failed = Set(facts.failed)
        if facts.processors == [sender], failed.isEmpty, !state.isStarting {
            starts.append((sender, now))
            // No member departs from a node's first ring.
            nodeStates[sender]?.ring = nil
            state.isStarting = true
        }
        if state.joins?.extend(to: now) == nil { state.joins = Period(now) }
        state.proposal = facts.processors.filter { !failed.contains($0) }
        if gathering == nil { gathering = now }
        if let first, changes.all.isEmpty, packet.ringSequence(.join) == first.id.sequence,
            // Nodes that have just started have the same sequence number. Since corosync 3, the lowest id names a ring.
            packet.dialect != .corosync3 || sender >= first.id.representative
        {
            // A node that has been heard would have been in the ring with its packets.
            widenFirst(by: [sender] + failed.filter { nodeStates[$0] == nil })
        }
        for node in failed where accused[node] == nil && node != sender && accused.count < Self.nodeLimit {
            accused[node] = now
        }
        let suspects = facts.failed.filter {
            $0 != sender && nodeStates[$0]?.leave.map { now.time - $0.time < DaemonTime.stop } != true
        }
        defer { state.hasAccused = !suspects.isEmpty }
        guard !suspects.isEmpty, !state.hasAccused else { return }
        accusations.append(
            Accusation(
                by: sender,
                moment: now,
                failed: suspects.sorted(),
                isOfAll: state.proposal == [sender]
            )
        )
    }

    /// After a truncated join, the node's last readable one no longer shows the members of its next ring.
    mutating func forgetProposal(of node: UInt32) { nodeStates[node]?.proposal = [] }

    private mutating func widenFirst(by nodes: [UInt32]) {
        guard let id = first?.id, changes.all.isEmpty else { return }
        rings[id]?.members.formUnion(nodes)
        first = rings[id] ?? first
        for node in nodes where nodeStates[node]?.ring == nil && nodeStates.count < Self.nodeLimit {
            nodeStates[node, default: NodeState()].ring = id
        }
    }

    private mutating func processRing(
        _ packet: Dissection,
        _ kind: PacketKind,
        from sender: UInt32,
        _ activities: [UInt32: NodeDirectory.Activity]
    ) {
        guard let id = packet.ring else { return }
        let now = Moment(packet)
        if rings[id]?.packets.extend(to: now) == nil {
            let state = nodeStates[sender]
            let proposal =
                state?.joins != nil && state?.proposal.min() == id.representative ? state?.proposal : nil
            let members = commits[id]?.members ?? proposal
            // A ring that carries nothing but messages of its predecessors is still being formed.
            guard members == nil || (kind != .token && !packet.facts.recovers) else { return }
            begin(id, members, sender, at: now, activities)
        }
        var state = nodeStates[sender] ?? NodeState()
        if state.ring != id, rings[id]?.isFormedHere == false {
            rings[id]?.members.insert(sender)
            if id == first?.id { first = rings[id] }
        }
        // While it gathers, a node still sends the token of its old ring again.
        if packet.facts.repetition == nil {
            state.ring = id
            state.lastInRing = now
            state.joins = nil
        }
        nodeStates[sender] = state
    }

    private mutating func begin(
        _ id: RingID,
        _ announced: [UInt32]?,
        _ sender: UInt32,
        at now: Moment,
        _ activities: [UInt32: NodeDirectory.Activity]
    ) {
        let members = Set(announced ?? [sender, id.representative])
        var origins: [RingID: Int] = [:]
        for node in members {
            if let ring = nodeStates[node]?.ring { origins[ring, default: 0] += 1 }
        }
        let previous = origins.keys.max { left, right in
            (origins[left] ?? 0, rings[left]?.members.count ?? 0, right.sequence, right.representative)
                < (origins[right] ?? 0, rings[right]?.members.count ?? 0, left.sequence, left.representative)
        }
        if rings.count >= Self.ringLimit {
            for ring in rings.values.sorted(by: { $0.packets.last.frame < $1.packets.last.frame }).prefix(
                Self.ringLimit / 2
            ) {
                rings[ring.id] = nil
            }
        }
        rings[id] = Ring(
            id: id,
            members: members,
            isFormedHere: announced != nil,
            predecessor: previous,
            packets: Period(now)
        )
        if first == nil, changes.all.isEmpty, announced == nil { first = rings[id] }
        defer {
            for node in members
            where nodeStates[node]?.ring?.sequence ?? 0 <= id.sequence && nodeStates.count < Self.nodeLimit {
                nodeStates[node, default: NodeState()].ring = id
            }
        }
        guard announced != nil else { return }
        // Without an earlier ring, the capture began during a gather phase, so the nodes listed as failed had been
        // members.
        let isStart = members == [sender] && nodeStates[sender]?.isStarting == true
        for node in members { nodeStates[node]?.isStarting = false }
        let old =
            previous.flatMap { rings[$0]?.members } ?? (accused.isEmpty || isStart ? [] : members.union(accused.keys))
        // A node in another partition of the previous ring counts as departed too.
        let gone = old.subtracting(members).filter { node in
            nodeStates[node]?.ring.map { $0 == previous || rings[$0]?.predecessor == previous } ?? true
        }
        let departures = gone.sorted().map { node in
            let last = activities[node]?.last
            let leave = nodeStates[node]?.leave.flatMap { now.time - $0.time < Threshold.leaveToRing ? $0 : nil }
            nodeStates[node]?.leave = nil
            let isHeard = accused[node].map { $0.time - Self.recently < last?.time ?? 0 } ?? false
            return Departure(node: node, leave: leave, lastPacket: last, wasHeardMeanwhile: isHeard)
        }
        let joined = members.subtracting(old).sorted()
        changes.append(
            Change(
                ring: id,
                members: members.sorted(),
                previous: previous,
                joined: joined,
                departures: departures,
                gathering: gathering,
                moment: now
            )
        )
        gathering = nil
        accused = [:]
    }
}

private enum Threshold {
    /// A node repeats its leave message within this time.
    static let leaveCopies = Span.second
    /// A leave message explains a departure from a ring that is formed within this time.
    static let leaveToRing = 30 * Span.second
}
