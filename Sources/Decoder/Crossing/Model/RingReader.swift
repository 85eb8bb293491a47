import Captures
import Dissection
import TotemWire
import WireFormat

/// Reads the members of the ring from Totem's packets. A proxy is a member only while it shares a ring with a native
/// node, because no client sees the rings that proxies form among themselves.
struct RingReader {
    private struct Ring {
        var id: RingID
        /// From its commit token; empty if the capture lacks that.
        var processors: [UInt32] = []
        var formerRings: [RingID] = []
        var isInUse = false
        var hasNatives = false
        var highestSequence: UInt32?
        var missing = MissingMcasts()
        var lastPacket: Mark
        var hasToken = false

        /// A ring of one node keeps its token to itself, and sends its mcasts only while knet has a link.
        var lacksMcasts: Bool { !missing.isEmpty && (hasToken || processors.count > 1) }
    }

    /// While a ring forms, every running node sends more often than once in this many seconds.
    static let silence = 2.5
    /// After this many seconds without a packet, neither a ring nor a member is there any more.
    private static let longestSilence = 40.0
    /// A bridge that starts has sent on both sides within this many seconds.
    private static let startSpread = 0.5
    /// A ring waits for longer than this many seconds before it drops a member.
    private static let shortestTimeout = 0.3
    private static let ringLimit = 16
    /// knet has up to eight links.
    private static let addressLimit = 8 * Roster.nodeLimit
    /// corosync sends udpu from ports that Linux assigns. Proxies send from the ring's port.
    private static let firstEphemeralPort: UInt16 = 32768

    private let roster: Roster
    private let description: BridgeDescription
    private var services: ServiceReader
    /// The most recently used comes last.
    private var rings: [Ring] = []
    private(set) var foreignPackets = 0
    /// The Totem of 2005 knows only addresses, and cman's messages tell their node ids. Nil for any later one.
    private var nodeIDs: [UInt32: UInt32]?
    private var nodesByAddress: [IPAddress: UInt32] = [:]
    private var lastPacket: Mark?
    /// Since when the legacy proxies are known to have gone on without a packet of the ring.
    private var missedSince: Mark?
    private var hasForgottenMcasts = false

    init(roster: Roster, digest: PayloadDigest, description: BridgeDescription) {
        self.roster = roster
        self.description = description
        services = ServiceReader(roster: roster, digest: digest, description: description)
    }

    mutating func process(_ packet: Dissection) {
        guard let source = packet.content.source, packet.content.problem == nil,
            let processor = sender(of: packet, from: source)
        else { return }
        guard description.ringAddresses.isEmpty || description.ringAddresses.contains(source) else {
            foreignPackets += 1
            return
        }
        let now = Mark(packet)
        if roster.conditions.ring.firstPacket == nil { roster.conditions.ring.firstPacket = now }
        if packet.dialect == .totem2005, nodeIDs == nil { nodeIDs = [:] }
        if let since = missedSince { endMissedRing(since: since, with: packet) }
        lastPacket = now
        defer { noteAddresses(of: packet, from: source, at: now) }
        let isMcast = packet.message.isEqual(to: "mcast")
        if isMcast || packet.message.isEqual(to: "token") {
            guard let id = packet.ring else { return }
            let isNew = use(id, sequence: isMcast ? packet.facts.sequence : nil, at: now)
            if !isMcast, Int32(bitPattern: packet.facts.sequence &- (rings.last?.highestSequence ?? 0)) > 0 {
                roster.ringHoles.lacksLatest = true
            }
            if nodeIDs != nil, !packet.facts.recovers, let node = packet.payloads.messages.last?.sender {
                identify(processor, as: node, at: now)
            }
            // Any member may retransmit an mcast, so only a new one shows that its originator is running.
            if isNew, let node = node(of: processor) { hear(node, in: packet) }
            if !isNew, !packet.payloads.messages.isEmpty { roster.ringHoles.record(late: now) }
            for message in packet.payloads.messages { services.read(message, of: packet) }
            return
        }
        let isCommitToken = packet.message.isEqual(to: "commit-token")
        if isCommitToken, let id = packet.ring { readCommitToken(packet.facts, of: id, at: now) }
        guard let node = node(of: processor) else { return }
        if packet.message.isEqual(to: "join") {
            readJoin(packet.facts, from: node, at: now)
        } else if !isCommitToken, let id = packet.ring {
            noteUnseenRing(id, of: node, at: now)
        }
        guard let member = roster[.ring, node], !packet.facts.isLeave else { return }
        // The others have dropped it, in a ring that the capture does not show.
        if member.role != .proxy, member.hasIgnoredPackets, isSilent(member, for: Roster.longestPause, at: now) {
            roster.depart(member, .silent, at: now)
        }
        roster.hear(member, at: now)
    }

    var lacksMcasts: Bool { hasForgottenMcasts || rings.contains(where: \.lacksMcasts) }

    /// Ends the members that have been silent for too long. A capture on a third node may show only their ring.
    mutating func advance(to now: Mark) {
        let proxies = roster.members.legacy.values.filter { $0.role == .proxy }
        if missedSince == nil, let lastPacket,
            proxies.contains(where: { $0.lastHeard.seconds(since: lastPacket) > Self.silence })
        {
            missedSince = now
        }
        // Once its proxy has left, a node can soon be back as a legacy member.
        let patience = proxies.contains(where: \.isPresent) ? Self.longestSilence : Roster.longestPause
        let members = roster.present(on: .ring)
        let silent = members.filter { isSilent($0, for: Self.longestSilence, at: now) }
        loseSight(of: members.filter { isSilent($0, for: patience, at: now) && isOutlived($0, by: proxies) }, at: now)
        for member in silent {
            // Only the legacy side can tell a ring that has died from one that went on within the bridge's host.
            let hasWitness =
                roster.conditions.legacy.firstPacket.map { $0.seconds(since: member.lastHeard) < Self.silence } ?? false
            roster.depart(member, hasWitness || member.hasIgnoredPackets ? .silent : .unseen, at: now)
        }
    }

    /// Whether the capture has no packet of a member, and none of its ring.
    private func isSilent(_ member: Member, for seconds: Double, at now: Mark) -> Bool {
        guard now.seconds(since: member.lastHeard) > seconds else { return false }
        return rings.last { $0.id == member.ring }.map { now.seconds(since: $0.lastPacket) > seconds } ?? true
    }

    /// Whether the bridge has gone on, or was stopped on purpose, after a member's last packet. The ring is then out of
    /// the capture's sight: within one host, or with the other bridge of a pair.
    private func isOutlived(_ member: Member, by legacyProxies: [Member]) -> Bool {
        legacyProxies.contains { proxy in
            guard member.role == .proxy || proxy.node == member.node else { return false }
            let lead = proxy.lastHeard.seconds(since: member.lastHeard)
            // A node that is cut off calls in vain, while the others go on without it.
            if member.hasIgnoredPackets {
                let hasStayed = proxy.isPresent && (!proxy.hasJoined || proxy.start.frame < member.lastHeard.frame)
                return hasStayed && lead > Self.longestSilence - Roster.longestPause
            }
            return switch proxy.end?.how {
            case .failed: false
            case .left: lead > -Roster.longestPause
            default: lead > Self.silence
            }
        }
    }

    /// If the ring comes back with a join, the rings in between are unknown, and nothing follows from the next one.
    private mutating func endMissedRing(since start: Mark, with packet: Dissection) {
        let isJoin = packet.message.isEqual(to: "join")
        guard isJoin || packet.message.isEqual(to: "token") else { return }
        missedSince = nil
        let now = Mark(packet)
        guard isJoin, now.seconds(since: start) > Self.startSpread else { return }
        loseSight(of: roster.present(on: .ring).filter { !$0.hasIgnoredPackets }, at: now)
    }

    private func loseSight(of members: [Member], at now: Mark) {
        for member in members { roster.depart(member, .unseen, at: now) }
        roster.updateBlindSpells(at: now)
    }

    private mutating func noteAddresses(of packet: Dissection, from source: IPAddress, at now: Mark) {
        if let sender = roster.sender, nodesByAddress.count < Self.addressLimit { nodesByAddress[source] = sender.node }
        guard let node = packet.content.destination.flatMap({ nodesByAddress[$0] }), let receiver = roster[.ring, node],
            receiver.isPresent
        else { return }
        receiver.unanswered = (receiver.unanswered?.first ?? now, now)
    }

    /// Before corosync 3, a LEAVE names no sender, but lists it as failed (docs/protocol/totem-ring.md#leave).
    private func sender(of packet: Dissection, from source: IPAddress) -> UInt32? {
        guard packet.node == 0 else { return packet.node }
        guard packet.facts.isLeave, let node = nodesByAddress[source], packet.facts.failed.contains(node) else {
            return nil
        }
        return node
    }

    private func node(of processor: UInt32) -> UInt32? { nodeIDs == nil ? processor : nodeIDs?[processor] }

    /// A processor of the current ring has used a node id, which makes it a member.
    private mutating func identify(_ processor: UInt32, as node: UInt32, at now: Mark) {
        guard node != processor, nodeIDs?[processor] == nil, nodeIDs?.count ?? 0 < Roster.nodeLimit else { return }
        nodeIDs?[processor] = node
        let index = rings.count - 1
        rings[index].formerRings = []
        if !rings[index].processors.isEmpty { rings[index].hasNatives = install(rings[index], at: now) }
    }

    private func readJoin(_ join: PacketFacts, from node: UInt32, at now: Mark) {
        roster.conditions.ring.lastBlocked = now
        guard let member = roster[.ring, node] else { return }
        if join.isLeave {
            roster.depart(member, .left, at: now)
        } else if join.processors.count == 1, member.ring.map({ !isAlone(in: $0) }) ?? true {
            // A member's join names its whole ring.
            roster.restart(member, at: now)
        }
    }

    private func isAlone(in id: RingID) -> Bool {
        if let processors = rings.last(where: { $0.id == id })?.processors, !processors.isEmpty {
            return processors.count == 1
        }
        // The capture lacks its commit token.
        return roster.members.ring.values.count { $0.isPresent && $0.ring == id } <= 1
    }

    private mutating func readCommitToken(_ token: PacketFacts, of id: RingID, at now: Mark) {
        select(id, at: now)
        let index = rings.count - 1
        guard !rings[index].isInUse, token.processors.count <= Roster.nodeLimit else { return }
        rings[index].processors = token.processors
        if token.formerRings.count == token.processors.count { rings[index].formerRings = token.formerRings }
    }

    /// Moves the ring to the end of `rings`.
    private mutating func select(_ id: RingID, at now: Mark) {
        guard rings.last?.id != id else { return }
        let known = rings.lastIndex { $0.id == id }.map { rings.remove(at: $0) }
        if rings.count == Self.ringLimit, rings.removeFirst().lacksMcasts { hasForgottenMcasts = true }
        rings.append(known ?? Ring(id: id, lastPacket: now))
    }

    /// A token, or the mcast `sequence`, of a ring. Returns false for an mcast that may be a retransmission.
    private mutating func use(_ id: RingID, sequence: UInt32?, at now: Mark) -> Bool {
        select(id, at: now)
        let index = rings.count - 1
        rings[index].lastPacket = now
        if !rings[index].isInUse {
            rings[index].isInUse = true
            if !rings[index].processors.isEmpty {
                rings[index].hasNatives = install(rings[index], at: now)
            }
        }
        guard let sequence else {
            roster.lastToken = now
            rings[index].hasToken = true
            return true
        }
        // A ring that shows only later has begun within the capture.
        let isLate = now.seconds(since: roster.conditions.ring.firstPacket ?? now) > Sight.edge && index > 0
        if let highest = rings[index].highestSequence ?? (isLate ? 0 : nil) {
            rings[index].missing.record(sequence, after: highest)
        }
        let step = rings[index].highestSequence.map { Int32(bitPattern: sequence &- $0) }
        guard step ?? 1 > 0 else { return false }
        // Nothing shows whether the capture has the last mcasts of the ring before.
        roster.ringHoles.record(now, isNext: step == 1)
        rings[index].highestSequence = sequence
        return true
    }

    /// `node` has sent a token or an mcast in the current ring.
    private func hear(_ node: UInt32, in packet: Dissection) {
        guard let id = packet.ring else { return }
        let now = Mark(packet)
        let index = rings.count - 1
        var member = roster[.ring, node]
        if member == nil, rings[index].processors.isEmpty {
            // A daemon starts in a ring of its own, whose commit token is not on the wire.
            let isStarting = id.representative == node && rings[index].highestSequence == 1
            member =
                isStarting
                ? roster.join(node, on: .ring, as: roster.presumedRole(of: node, on: .ring, at: now), at: now)
                : roster.discover(node, on: .ring, at: now)
            member?.ring = id
        } else if let former = member, let end = former.end, end.how == .dropped || end.how == .silent,
            former.ring == id, rings[index].hasNatives, now.seconds(since: end.mark) > Self.silence
        {
            // It was dropped by another partition, and its own ring lives on.
            member = roster.join(node, on: .ring, as: former.role, at: now)
            member?.ring = id
        } else if let former = member, !former.isPresent, former.ring != id, rings[index].processors.isEmpty,
            roster.members.ring.values.contains(where: { $0.isPresent && $0.role == .native && $0.ring == id })
        {
            // The capture lacks the commit token of its return.
            member = roster.join(node, on: .ring, as: roster.presumedRole(of: node, on: .ring, at: now), at: now)
            member?.ring = id
        }
        guard let member else { return }
        if member.ring != id { noteUnseenRing(id, of: node, at: now) }
        let port = packet.content.sourcePort
        if port >= Self.firstEphemeralPort, port != packet.content.destinationPort { roster.prove(member, is: .native) }
        roster.hear(member, at: now)
    }

    /// A native node that is alone forms its ring without a packet on the wire. It has dropped the silent proxies.
    private func noteUnseenRing(_ id: RingID, of node: UInt32, at now: Mark) {
        guard let member = roster[.ring, node], member.isPresent, member.role != .proxy, let former = member.ring,
            id.sequence > former.sequence, isAlone(in: id)
        else { return }
        member.ring = id
        for proxy in roster.present(on: .ring)
        where proxy.role == .proxy && proxy.ring == former && now.seconds(since: proxy.lastHeard) > Self.silence {
            roster.depart(proxy, .dropped, at: now)
        }
    }

    // MARK: A new ring

    /// Applies the members of a ring that has come into use. Returns whether any is native.
    private func install(_ ring: Ring, at now: Mark) -> Bool {
        let nodes = ring.processors.compactMap(node)
        let incumbents = nodes.map { roster[.ring, $0].flatMap { $0.isPresent ? $0 : nil } }
        var roles = zip(nodes, incumbents).map { $1?.role ?? roster.presumedRole(of: $0, on: .ring, at: now) }
        // The capture has begun while an older ring was changing, so its members are no newcomers.
        if rings.count == 1, roster.members.ring.isEmpty, roles.allSatisfy({ $0 == .proxy }),
            Set(ring.formerRings).count < ring.formerRings.count
        {
            roles = zip(nodes, roles).map { roster[.legacy, $0]?.role == .unknown ? .unknown : $1 }
        }
        let hasNatives = roles.contains { $0 != .proxy }
        dropAbsentees(from: Set(nodes), hasNatives: hasNatives, hasProxies: roles.contains(.proxy), at: now)
        guard hasNatives else { return false }
        let origins = zip(ring.processors, ring.formerRings).map { (node(of: $0) ?? $0, $1) }
        let formerRings = Dictionary(origins) { first, _ in first }
        let natives = incumbents.compactMap { $0 }.filter { $0.role != .proxy }
        for proxy in incumbents.compactMap({ $0 }) where proxy.role == .proxy {
            // Clients see it leave and join if it comes from another ring than their node does.
            let companions = natives.filter { $0.ring == proxy.ring }
            if !companions.isEmpty, companions.allSatisfy({ formerRings[$0.node] != formerRings[proxy.node] }) {
                roster.depart(proxy, .dropped, at: now)
            }
        }
        // Native members first, so that a proxy never joins a side without any.
        for (node, role) in zip(nodes, roles).sorted(by: { $0.1 != .proxy && $1.1 == .proxy }) {
            if roster[.ring, node]?.isPresent != true { roster.join(node, on: .ring, as: role, at: now) }
            roster[.ring, node]?.ring = ring.id
        }
        return true
    }

    private func dropAbsentees(from nodes: Set<UInt32>, hasNatives: Bool, hasProxies: Bool, at now: Mark) {
        let predecessors = Set(nodes.compactMap { roster[.ring, $0].flatMap { $0.isPresent ? $0.ring : nil } })
        for member in roster.present(on: .ring) where !nodes.contains(member.node) {
            let isSilent = now.seconds(since: member.lastHeard) > Self.silence
            let wasWithThem = member.ring.map(predecessors.contains) ?? false
            guard wasWithThem || (isSilent && hasNatives && hasProxies) else { continue }
            let pause = rings.last { $0.id == member.ring }.map { now.seconds(since: $0.lastPacket) } ?? .infinity
            if hasNatives, nodes.count > 1, pause < Self.shortestTimeout {
                // Nobody has waited for it, so the capture lacks its leave message.
                roster.depart(member, .unseen, at: now)
            } else if member.role == .proxy {
                if hasNatives { roster.depart(member, .dropped, at: now) }
            } else if hasProxies || isSilent {
                roster.depart(member, hasNatives ? .dropped : .unreachable, at: now)
            }
        }
    }
}
