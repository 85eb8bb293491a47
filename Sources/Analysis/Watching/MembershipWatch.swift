import Dissection
import TotemWire

/// Follows who is in which ring, and what happened when that changed.
struct MembershipWatch {
    /// A ring that was used.
    struct Ring {
        var id: RingID
        var members: Set<UInt32>
        /// Whether its commit token is in the recording: then its members are known, and not only those who sent.
        var isFormedHere: Bool
        /// Its first packet, and its last one.
        var begin: Moment
        var last: Moment
    }

    /// How a node left a ring, as far as packets tell.
    struct Departure {
        /// What it sent next.
        enum Return {
            /// It went on in the ring that it had left: it had stood still.
            case inOldRing
            /// It began anew, and knew nobody.
            case asNewcomer
            /// Something else.
            case otherwise
        }

        var node: UInt32
        /// Its LEAVE.
        var leave: Moment?
        /// Its last packet before the ring was formed without it.
        var lastPacket: Moment?
        /// Whether it went on sending while the others took it for dead.
        var wasHeardMeanwhile = false
        /// Its first packet afterwards, whatever it is.
        var firstSign: Moment?
        /// Its first packet of the ring protocol afterwards.
        var comeback: (moment: Moment, how: Return)?
    }

    /// A ring that followed another one.
    struct Change {
        var ring: RingID
        var members: [UInt32]
        var previous: RingID?
        var joined: [UInt32]
        var departures: [Departure]
        /// The first JOIN that led to it.
        var gathering: Moment?
        /// Who was called failed, by whom first.
        var accusations: [UInt32: (by: UInt32, moment: Moment)]
        /// When the ring was used first.
        var moment: Moment
        /// The token that the ring before ended with.
        var lostToken: TokenWatch.Stall?
        /// Other rings whose members came with it.
        var merged: [RingID]
    }

    /// A node sent the commit token of a ring, and kept it when it came round again.
    ///
    /// That is where corosync writes the number of the new ring to its disk, and waits for it (`memb_state_commit_enter` in totemsrp.c).
    struct InterruptedCommit {
        var node: UInt32
        /// When it got the token, and when it passed it on.
        var from: Moment
        var to: Moment
    }

    /// The commit token of a ring, while it goes round.
    private struct Commit {
        var sequence: UInt32
        var senders: Set<UInt32>
        /// When it was passed on last, and the last time that this was repeated.
        var first: Moment
        var last: Moment
    }

    /// A ring whose members look for others (merge detect).
    struct SearchingRing {
        var ring: RingID
        var nodes: [UInt32]
        var since: Moment
        var last: Moment
        var count = 1
    }

    private(set) var changes: [Change] = []
    /// The ring that the recording begins in.
    private(set) var first: Ring?
    /// Changes that found no room.
    private(set) var omittedChanges = 0
    /// JOINs together, and by the nodes that sent them.
    private(set) var joins: [UInt32: Int] = [:]
    private(set) var interruptedCommits: [InterruptedCommit] = []

    private var rings: [RingID: Ring] = [:]
    private var announced: [RingID: [UInt32]] = [:]
    private var current: [UInt32: RingID] = [:]
    private var leaves: [UInt32: Moment] = [:]
    private var commits: [RingID: Commit] = [:]
    private var gathering: Moment?
    private var accusations: [UInt32: (by: UInt32, moment: Moment)] = [:]
    /// For each node that is away, where its departure stands.
    private var away: [UInt32: (change: Int, departure: Int)] = [:]
    private var latest: Ring?
    /// Which ring the members of a ring came from.
    private var predecessors: [RingID: RingID] = [:]
    private var searching: [RingID: SearchingRing] = [:]

    private static let changeLimit = 10_000
    private static let ringLimit = 4096
    private static let nodeLimit = 16_384
    /// A node that keeps a commit token for so long waits for something.
    private static let longCommit = 500 * Span.millisecond

    /// Takes a packet of Totem that `sender` sent.
    mutating func take(
        _ packet: Dissection,
        from sender: UInt32,
        _ activities: [UInt32: NodeDirectory.Activity],
        _ tokens: inout TokenWatch
    ) {
        if !away.isEmpty { noteComeback(packet, of: sender) }
        let message = packet.message
        if message.isOne(of: "token", "mcast") {
            takeRing(packet, from: sender, activities, &tokens)
        } else if message.isOne(of: "join") {
            takeJoin(packet, from: sender)
        } else if message.isOne(of: "commit-token"), let ring = packet.ring, !packet.facts.processors.isEmpty {
            takeCommit(packet, of: ring, from: sender, activities[sender])
            if announced.count >= Self.ringLimit { announced.removeAll() }
            announced[ring] = packet.facts.processors
        } else if message.isOne(of: "merge-detect"), let ring = packet.ring {
            takeSearch(ring, sender, Moment(packet))
        }
    }

    private mutating func takeCommit(_ packet: Dissection, of ring: RingID, from sender: UInt32, _ activity: NodeDirectory.Activity?) {
        let now = Moment(packet)
        let sequence = packet.facts.tokenSequence
        guard var commit = commits.removeValue(forKey: ring) else {
            if commits.count >= Self.ringLimit { commits.removeAll() }
            return commits[ring] = Commit(sequence: sequence, senders: [sender], first: now, last: now)
        }
        defer { commits[ring] = commit }
        guard sequence > commit.sequence else {
            if sequence == commit.sequence { commit.last = now }
            return
        }
        // Who answers a repeated token at once had not got the first one.
        let wasSilent = activity?.beforeBurst.map { $0.time <= commit.first.time } ?? false
        if commit.senders.contains(sender), wasSilent, now.time - commit.first.time >= Self.longCommit,
            now.time - commit.last.time > TokenWatch.answerLimit, interruptedCommits.count < Self.changeLimit
        {
            interruptedCommits.append(InterruptedCommit(node: sender, from: commit.first, to: now))
        }
        (commit.sequence, commit.first, commit.last) = (sequence, now, now)
        if commit.senders.count < Self.nodeLimit { commit.senders.insert(sender) }
    }

    private mutating func takeSearch(_ ring: RingID, _ sender: UInt32, _ now: Moment) {
        guard var known = searching[ring] else {
            if searching.count >= Self.ringLimit { searching.removeAll() }
            return searching[ring] = SearchingRing(ring: ring, nodes: [sender], since: now, last: now)
        }
        if !known.nodes.contains(sender), known.nodes.count < 384 { known.nodes.append(sender) }
        (known.last, known.count) = (now, known.count + 1)
        searching[ring] = known
    }

    /// The members of the ring that the recording begins in, as far as they sent.
    var firstMembers: [UInt32] {
        guard let first else { return [] }
        let ring = latest?.id == first.id ? latest : rings[first.id]
        return (ring ?? first).members.sorted()
    }

    /// Rings that exist side by side at the end of the recording, and have done so for longer than it takes to become one.
    func separateRings(at end: Moment) -> [SearchingRing] {
        let alive = searching.values.filter { $0.count >= 5 && end.time - $0.last.time < 2 * Span.second }
        let newest = alive.map(\.since.time).max() ?? 0
        guard alive.count > 1, end.time - newest > 5 * Span.second else { return [] }
        return alive.sorted { ($0.since.time, $0.ring.sequence) < ($1.since.time, $1.ring.sequence) }
    }

    /// Takes a packet of knet itself, which shows that `node` runs.
    mutating func takeSign(_ packet: Dissection, of node: UInt32) {
        guard !away.isEmpty, let place = away[node], changes[place.change].departures[place.departure].firstSign == nil else { return }
        changes[place.change].departures[place.departure].firstSign = Moment(packet)
    }

    private mutating func takeJoin(_ packet: Dissection, from sender: UInt32) {
        guard joins.count < Self.nodeLimit else { return }
        let now = Moment(packet)
        if packet.facts.isLeave { return leaves[sender] = now }
        joins[sender, default: 0] += 1
        if gathering == nil { gathering = now }
        for node in packet.facts.failed where accusations[node] == nil && node != sender { accusations[node] = (sender, now) }
    }

    private mutating func takeRing(
        _ packet: Dissection,
        from sender: UInt32,
        _ activities: [UInt32: NodeDirectory.Activity],
        _ tokens: inout TokenWatch
    ) {
        guard let id = packet.ring else { return }
        if latest?.id == id, latest?.members.contains(sender) == true {
            latest?.last = Moment(packet)
            return
        }
        if let latest { rings[latest.id] = latest }
        if var ring = rings[id] {
            ring.last = Moment(packet)
            if !ring.isFormedHere { ring.members.insert(sender) }
            rings[id] = ring
            latest = ring
            if !ring.isFormedHere, current[sender] == nil { current[sender] = id }
            return
        }
        // A ring that carries nothing but messages of others is still being formed.
        let members = announced[id]
        guard members == nil || (packet.message.isOne(of: "mcast") && !packet.facts.recovers) else { return }
        begin(packet, id, members, sender, activities, &tokens)
    }

    private mutating func begin(
        _ packet: Dissection,
        _ id: RingID,
        _ announcement: [UInt32]?,
        _ sender: UInt32,
        _ activities: [UInt32: NodeDirectory.Activity],
        _ tokens: inout TokenWatch
    ) {
        let now = Moment(packet)
        let ring = Ring(id: id, members: Set(announcement ?? [sender]), isFormedHere: announcement != nil, begin: now, last: now)
        if rings.count >= Self.ringLimit, let oldest = rings.values.min(by: { $0.last.time < $1.last.time }) { rings[oldest.id] = nil }
        rings[id] = ring
        latest = ring
        if first == nil, announcement == nil { first = ring }
        let before = Dictionary(grouping: ring.members.filter { current[$0] != nil && current[$0] != id }) { current[$0] ?? id }
        let previous = before.keys.max { left, right in
            (before[left]?.count ?? 0, rings[left]?.members.count ?? 0, right.sequence)
                < (before[right]?.count ?? 0, rings[right]?.members.count ?? 0, left.sequence)
        }
        defer {
            for node in ring.members where (current[node]?.sequence ?? 0) <= id.sequence { current[node] = id }
            (gathering, accusations) = (nil, [:])
        }
        guard announcement != nil || previous != nil else { return }
        let old = previous.flatMap { rings[$0]?.members } ?? []
        // Who is in another part of a ring that broke is gone from here too.
        let gone = old.subtracting(ring.members)
            .filter { node in current[node].map { $0 == previous || predecessors[$0] == previous } ?? false }.sorted()
        if predecessors.count < Self.ringLimit, let previous { predecessors[id] = previous }
        var change = Change(
            ring: id,
            members: ring.members.sorted(),
            previous: previous,
            joined: ring.members.subtracting(old).sorted(),
            departures: gone.map { departure(of: $0, activities) },
            gathering: gathering,
            accusations: accusations.filter { gone.contains($0.key) },
            moment: now,
            merged: before.keys.filter { $0 != previous && (before[$0]?.count ?? 0) > 0 }.sorted { $0.sequence < $1.sequence }
        )
        if let previous, !gone.isEmpty { change.lostToken = tokens.takeLast(of: previous) }
        guard changes.count < Self.changeLimit else { return omittedChanges += 1 }
        for (index, node) in gone.enumerated() { away[node] = (changes.count, index) }
        changes.append(change)
    }

    private mutating func departure(of node: UInt32, _ activities: [UInt32: NodeDirectory.Activity]) -> Departure {
        var departure = Departure(node: node, leave: leaves.removeValue(forKey: node), lastPacket: activities[node]?.last)
        if let last = departure.lastPacket, let accusation = accusations[node] {
            departure.wasHeardMeanwhile = last.time > accusation.moment.time
        }
        return departure
    }

    /// A node that was left out has sent something.
    private mutating func noteComeback(_ packet: Dissection, of node: UInt32) {
        guard let place = away.removeValue(forKey: node) else { return }
        if changes[place.change].departures[place.departure].firstSign == nil {
            changes[place.change].departures[place.departure].firstSign = Moment(packet)
        }
        let previous = changes[place.change].previous
        let how: Departure.Return =
            if packet.ring != nil, packet.ring == previous {
                .inOldRing
            } else if packet.message.isOne(of: "join") {
                packet.facts.processors.count > 1 ? .inOldRing : .asNewcomer
            } else {
                .otherwise
            }
        changes[place.change].departures[place.departure].comeback = (Moment(packet), how)
    }
}
