import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// cman on Totem as every member of RHEL 5 and RHEL 6 runs it, in Totem group `CMAN` (docs/protocol/cman-on-totem.md).
/// Its messages are sent at once, without waiting for the services to synchronise.
package struct CmanOnTotemService: Sendable {
    /// The maximum size of a ring.
    static let nodeLimit = 384

    let id: UInt32
    let generation: TotemGeneration
    let reportsUnheard: Bool
    var configuration: CmanOnTotemConfiguration
    var nodes: [UInt32: CmanOnTotemNode] = [:]
    var quorum: UInt32 = 0
    var isQuorate = false
    /// The configuration version that other members have announced.
    var wantedVersion: UInt32 = 0
    /// TRANSITIONs with a newer version, which wait until this node has read its file again.
    var unreadTransitions: [(sender: UInt32, transition: CmanOnTotemTransition)] = []
    var lastReport: CmanOnTotemQuorum?
    /// Votes of this node's quorum device while it is alive.
    var deviceVotes: UInt32 = 0
    var barriers: [[UInt8]: CmanOnTotemBarrierState] = [:]
    /// Used only by proxies.
    var sightings: CmanSightings
    /// Used only by proxies: all proxies of this process.
    var proxies: Set<UInt32> = []
    /// The join time that this node announces until it has lost every native member.
    private var announcedJoinTime: UInt64?
    private var isFirst = true
    /// The nodes that left in the last transitional configuration.
    private var missing: [UInt32] = []

    /// cman for node `id` on Totem of `generation`, initially without other members.
    package init(
        node id: UInt32,
        of generation: TotemGeneration,
        configuration: CmanOnTotemConfiguration,
        reportsUnheard: Bool = false
    ) {
        self.id = id
        self.generation = generation
        self.configuration = configuration
        self.reportsUnheard = reportsUnheard
        sightings = CmanSightings(areWanted: configuration.standsIn)
        for (node, votes) in configuration.votes {
            // cman3 marks nodes that it read from the file, and keeps sending this flag for itself
            // (docs/protocol/cman-on-totem.md#transition).
            let flags: CmanOnTotemNodeFlags = configuration.release == .cman3 ? .reread : []
            nodes[node] = CmanOnTotemNode(votes: votes, expectedVotes: configuration.expectedVotes, flags: flags)
        }
        nodes[id, default: CmanOnTotemNode(votes: 1, expectedVotes: configuration.expectedVotes)].ports.insert(0)
        if configuration.release == .cman2 { nodes[id]?.state = .member }
    }

    /// The members, ascending.
    package var members: [UInt32] { nodes.filter { $0.value.state == .member }.keys.sorted() }

    /// The nodes that came back with state of their own, ascending.
    package var disallowed: [UInt32] { nodes.filter { $0.value.state == .disallowed }.keys.sorted() }

    /// Whether any node is disallowed.
    var seesDisallowed: Bool { nodes.values.contains { $0.state == .disallowed } }

    // MARK: The ring

    /// Handles a configuration change. Nodes that left are removed at once; nodes that joined become members through
    /// their TRANSITION (docs/protocol/cman-on-totem.md#membership).
    mutating func receive(_ membership: TotemMembership, into outbox: inout Outbox, _ effects: inout ProcessorEffects) {
        switch (configuration.release, membership.isTransitional) {
        case (.cman3, true): for node in membership.left { remove(node, into: &effects, &outbox) }
        // openais 0.80 does not report the departure of a member that is back before the ring noticed
        // (docs/protocol/totem-ring.md#entering-operational). A node that had sent LEAVE then stays in the leaving
        // state, and its votes do not count.
        case (.cman2, true): missing = membership.left
        case (.cman2, false):
            for node in missing where !membership.members.contains(node) { remove(node, into: &effects, &outbox) }
        case (.cman3, false): break
        }
        guard !membership.isTransitional else {
            if membership.members.allSatisfy({ $0 == id || proxies.contains($0) }) { announcedJoinTime = nil }
            return
        }
        unreadTransitions.removeAll()
        // A change of votes lets quorum fall, so it must not follow a mere departure.
        if missing.isEmpty || !membership.joined.isEmpty { repeatOwnVotes(into: &outbox) }
        sendCommand(.transition(transition), into: &outbox)
        if configuration.standsIn, announcedJoinTime == nil {
            announcedJoinTime = configuration.joinTime
            configuration.joinTime += 1
        }
        switch configuration.release {
        case .cman2: isFirst = false
        case .cman3: if membership.members.count > 1 { isFirst = false }
        }
    }

    /// This node's TRANSITION message.
    private var transition: CmanOnTotemTransition {
        let us = nodes[id] ?? CmanOnTotemNode()
        var transition = CmanOnTotemTransition(of: generation)
        transition.firstTransition = isFirst ? 1 : 0
        transition.clusterID = configuration.clusterID
        transition.votesOrHighNodeID = Int32(
            clamping: configuration.release == .cman3 ? us.votes : nodes.keys.max() ?? id
        )
        transition.expectedVotes = Int32(clamping: us.expectedVotes)
        transition.majorVersion = 6
        transition.minorVersion = configuration.release == .cman3 ? 2 : 1
        transition.configVersion = configuration.configVersion
        transition.flags = (seesDisallowed ? us.flags.union(.seesDisallowed) : us.flags).rawValue
        transition.fenceTime = us.fenceTime
        transition.joinTime = announcedJoinTime ?? configuration.joinTime
        for (index, byte) in configuration.clusterName.utf8.prefix(15).enumerated() {
            transition.clusterName.bytes[index] = byte
        }
        transition.fenceAgent = us.fenceAgent
        return transition
    }

    // MARK: Messages

    /// A message of group `CMAN` from node `sender`; `bytes` is all of it.
    package mutating func receive(
        _ bytes: UnsafeRawBufferPointer,
        byteOrder: ByteOrder,
        from sender: UInt32,
        into outbox: inout Outbox,
        _ effects: inout ProcessorEffects
    ) throws(WireError) {
        let service = try ServiceMessage(reading: bytes, in: .cman, of: generation, byteOrder: byteOrder)
        guard case .cman(let message) = service.body else { return }
        // The daemons trust the header. cman and Totem use the same node ids, so a different id is forged
        // (docs/protocol/cman-on-totem.md#totem-configuration).
        guard UInt32(exactly: message.header.srcid) == sender else {
            effects.report(.refused(.wrongSource(claimed: message.header.srcid, from: sender)))
            return
        }
        guard message.header.tgtid == 0 || UInt32(exactly: message.header.tgtid) == id || configuration.standsIn else {
            return
        }
        guard case .data(let range) = message.body else {
            guard message.header.tgtid == 0 || UInt32(exactly: message.header.tgtid) == id else { return }
            receive(message, from: sender, into: &outbox, &effects)
            return
        }
        let port = message.header.tgtport
        guard configuration.standsIn || nodes[id]?.ports.contains(port) == true else {
            if reportsUnheard { effects.report(.cman(.unheard(node: sender, port: port))) }
            return
        }
        let payload = effects.keep(UnsafeRawBufferPointer(rebasing: bytes[range.range]))
        let target = UInt32(clamping: message.header.tgtid)
        effects.report(
            .cman(
                .data(
                    node: sender,
                    sourcePort: message.header.srcport,
                    target: target,
                    targetPort: port,
                    payload: payload
                )
            )
        )
    }

    private mutating func receive(
        _ message: CmanOnTotemMessage,
        from sender: UInt32,
        into outbox: inout Outbox,
        _ effects: inout ProcessorEffects
    ) {
        switch message.body {
        case .transition(let transition): receive(transition, from: sender, into: &outbox, &effects)
        case .portOpened(let port): receiveOpened(port.port, of: sender, into: &effects)
        case .portClosed(let port): receiveClosed(port.port, of: sender, into: &effects)
        case .portEnquiry: sendCommand(.portStatus(nodes[id]?.ports ?? CmanOnTotemPortStatus()), into: &outbox)
        case .portStatus(let ports): receive(ports, of: sender, into: &effects)
        case .barrier(let barrier): receive(barrier, from: sender, into: &outbox, &effects)
        case .killNode(let kill):
            guard UInt32(exactly: kill.nodeID) == id else { return }
            sightings.add(
                .killed(CmanOnTotemKill.Reason(rawValue: kill.reason), by: sender),
                from: sender,
                into: &effects
            )
            effects.report(.killed(by: sender))
        case .leave(let leave): receive(leave, from: sender, into: &effects)
        case .reconfigure(let order): receive(order, from: sender, into: &outbox, &effects)
        case .fenceStatus(let status): receive(status, from: sender, into: &effects)
        case .unknown(let command): effects.report(.refused(.unknownCommand(command, from: sender)))
        case .ack, .joinRequest, .joinConfirmation, .data, .none: break
        }
    }

    // MARK: Sending

    /// Sends a message of port 0 to node `target`, 0 for everyone.
    func sendCommand(
        _ body: CmanOnTotemMessage.Body,
        to target: UInt32 = 0,
        flags: UInt32 = 0,
        into outbox: inout Outbox
    ) {
        var message = CmanOnTotemMessage(.ack, of: generation)
        message.header = CmanOnTotemHeader(
            source: Int32(clamping: id),
            sourcePort: 0,
            target: Int32(clamping: target),
            targetPort: 0
        )
        message.header.flags = flags
        message.body = body
        outbox.add(message, to: .cman)
    }

    /// Sends `payload` of a program at `sourcePort` to port `port`, not 0, of node `target`, 0 for everyone, this node
    /// included.
    package func send(
        _ payload: UnsafeRawBufferPointer,
        to target: UInt32,
        port: UInt8,
        from sourcePort: UInt8,
        into outbox: inout Outbox
    ) {
        var message = CmanOnTotemMessage(.data, of: generation)
        message.header = CmanOnTotemHeader(
            source: Int32(clamping: id),
            sourcePort: sourcePort,
            target: Int32(clamping: target),
            targetPort: port
        )
        outbox.add(message, to: .cman, payload: payload)
    }
}
