import EngineKit
import TotemNode
import TotemWire

/// votequorum as every member runs it since corosync 2 (docs/protocol/votequorum.md). A quorum device is counted when
/// other members report one; this node has none of its own.
package struct VoteQuorumService: Sendable {
    private struct Node: Sendable {
        enum State: Sendable {
            case member, dead, leaving
        }
        var state = State.dead
        var votes: UInt32 = 0
        var expectedVotes: UInt32 = 0
        var flags: VoteQuorumFlags = []
    }

    /// PROCESSOR_COUNT_MAX: the daemons' table has no room for more.
    static let nodeLimit = 384

    private let id: UInt32
    private let isObserver: Bool
    /// For a proxy, all proxies of its bridge. It has no expected votes of its own, and so adopts those of any other
    /// member, with or without quorum. Otherwise it would undo what an administrator has lowered.
    var companions: [UInt32] = []
    private var options: VoteQuorumOptions
    private var waitsForAll: Bool
    private var nodes: [UInt32: Node] = [:]
    private var deviceVotes: UInt32 = 0
    private var deviceName: [UInt8] = []
    private var quorum: UInt32 = 0
    private var isQuorate = false
    private var isWaitingForAll = false
    /// Expected votes that `allow_downscale` does not go below (`ev_barrier`).
    private var expectedVotesBarrier: UInt32
    /// Expected votes that `expected_votes_tracking` does not go below (`ev_tracking_barrier`).
    private var trackedExpectedVotes: UInt32
    private var storedExpectedVotes: UInt32
    private let tracksExpectedVotes: Bool
    /// Whether last_man_standing is on: not when a node has more than one vote.
    private var lastManStanding: Bool
    private var members: [UInt32] = []
    private var tieBreaker: TieBreaker
    private var ring = TotemRingID(representative: 0, sequence: 0)
    private var isSynchronising = false
    private var lastReport: VoteQuorum?
    /// The quorate ring of this node's previous process, until the next one forms.
    var inheritedQuorum: (members: [UInt32], expectedVotes: UInt32)?
    /// Whether this synchronisation continues that quorum. The successor has not stored the members' votes, so it would
    /// otherwise lose quorum at the first record that arrives before it has sent its own.
    private var continuesQuorum = false

    /// When expected votes follow the members down (last_man_standing); nil when they do not.
    package private(set) var nextDeadline: Instant?

    /// votequorum for node `id`, initially without other members.
    package init(node id: UInt32, configuration: VoteQuorumConfiguration) {
        self.id = id
        isObserver = configuration.isObserver
        options = configuration.options
        waitsForAll = options.waitForAll ?? options.twoNode
        tracksExpectedVotes = options.tracksExpectedVotes || options.allowDownscale
        trackedExpectedVotes = tracksExpectedVotes ? configuration.storedExpectedVotes : 0
        storedExpectedVotes = trackedExpectedVotes
        // The highest value ever seen overrides the configuration (docs/protocol/votequorum.md#quorum).
        let expectedVotes = trackedExpectedVotes > 0 ? trackedExpectedVotes : configuration.expectedVotes
        expectedVotesBarrier = expectedVotes
        lastManStanding = options.lastManStanding
        tieBreaker = TieBreaker(options.tieBreaker)
        us = Node(state: .member, votes: configuration.votes, expectedVotes: expectedVotes, flags: .first)
        if waitsForAll { setWaitingForAll(true) }
        recalculate(allowDecrease: false, byCurrentNodes: false)
    }

    /// The current quorum.
    package var current: VoteQuorum {
        VoteQuorum(
            ring: ring,
            quorum: quorum,
            totalVotes: countedVotes.votes,
            expectedVotes: us.expectedVotes,
            isQuorate: isQuorate,
            votes: nodes.filter { $0.value.state == .member }.mapValues(\.votes)
        )
    }

    // MARK: Synchronisation

    /// Queues the messages that a daemon sends at startup.
    package mutating func start(into outbox: inout Outbox, _ effects: inout ProcessorEffects) {
        storeTrackedExpectedVotes(into: &effects)
        outbox.add(ownRecord)
    }

    /// A new ring of `members`.
    package mutating func initialise(members: [UInt32], ring: TotemRingID, at now: Instant) {
        isSynchronising = true
        if members.count > 1 { us.flags.remove(.first) }
        let gone = self.members.filter { !members.contains($0) }
        for node in gone { nodes[node]?.state = .dead }
        awaitLastManStanding(members: members, hasLost: !gone.isEmpty, at: now)
        tieBreaker.enter(members: members)
        self.members = members
        self.ring = ring
    }

    /// Call it before `initialise`. A member that lacks quorum believes QUORATE, so a successor says it only if the
    /// whole of its predecessor's ring is still together.
    mutating func continueQuorum(among transitional: [UInt32]) {
        continuesQuorum = false
        guard let quorum = inheritedQuorum.take(), quorum.members.allSatisfy(transitional.contains) else { return }
        continuesQuorum = true
        us.expectedVotes = quorum.expectedVotes
        us.flags.insert(.quorate)
        setWaitingForAll(false)
    }

    /// Starts the window after which expected votes follow the members down (docs/protocol/votequorum.md#quorum).
    private mutating func awaitLastManStanding(members: [UInt32], hasLost: Bool, at now: Instant) {
        guard lastManStanding else { return }
        let count = UInt32(members.count)
        let isTied = count <= quorum && tieBreaker.isOn && tieBreaker.hasLowest(among: presentNodes)
        guard (count >= quorum && hasLost) || isTied else { return }
        nextDeadline = now + options.lastManStandingWindow
    }

    /// The window of last_man_standing may have passed.
    package mutating func advance(to now: Instant, into effects: inout ProcessorEffects) {
        guard let deadline = nextDeadline, deadline <= now else { return }
        nextDeadline = nil
        guard isQuorate else { return }
        recalculate(allowDecrease: true, byCurrentNodes: true)
        reportChange(into: &effects)
    }

    /// Sends votequorum's synchronisation messages. This node's record goes first, because receivers need it to process
    /// the second.
    package func process(into outbox: inout Outbox) {
        outbox.add(ownRecord)
        outbox.add(deviceRecord)
        if !deviceName.isEmpty { outbox.add(VoteQuorumQdeviceRegistration(registering: deviceName)) }
    }

    /// Called once every member has sent its votes.
    package mutating func activate(into effects: inout ProcessorEffects) {
        if isObserver, waitsForAll, areOthersWaitingForAll {
            isQuorate = false
            setWaitingForAll(true)
        }
        recalculate(allowDecrease: false, byCurrentNodes: false)
        isSynchronising = false
        continuesQuorum = false
        report(into: &effects)
    }

    // MARK: Messages

    /// Records the votes of a node or of the quorum device.
    package mutating func receive(
        _ message: VoteQuorumNodeInfo,
        from sender: UInt32,
        into effects: inout ProcessorEffects
    ) {
        if message.nodeid == 0 {
            receiveDeviceRecord(message, from: sender, into: &effects)
        } else {
            receiveNodeRecord(message, from: sender, into: &effects)
        }
        reportChange(into: &effects)
    }

    private mutating func receiveDeviceRecord(
        _ message: VoteQuorumNodeInfo,
        from sender: UInt32,
        into effects: inout ProcessorEffects
    ) {
        // A daemon asserts that it knows the sender (docs/protocol/votequorum.md#synchronisation).
        guard let node = nodes[sender] else {
            effects.report(.refused(.unknownVoter(sender)))
            return
        }
        let votes = !isQuorate && node.flags.contains(.quorate) ? message.votes : max(deviceVotes, message.votes)
        guard votes != deviceVotes else { return }
        deviceVotes = votes
        recalculate(allowDecrease: false, byCurrentNodes: false)
    }

    private mutating func receiveNodeRecord(
        _ message: VoteQuorumNodeInfo,
        from sender: UInt32,
        into effects: inout ProcessorEffects
    ) {
        let known = nodes[message.nodeid]
        if known == nil, nodes.count >= Self.nodeLimit, !forgetDeadNode() {
            effects.report(.refused(.tableFull(service: "votequorum", from: sender)))
            return
        }
        var node = known ?? Node()
        node.flags = VoteQuorumFlags(rawValue: message.flags)
        node.votes = message.votes
        node.state = node.flags.contains(.leaving) ? .leaving : .member
        nodes[message.nodeid] = node

        var allowDecrease = node.state == .leaving
        if !isQuorate, node.flags.contains(.quorate) {
            allowDecrease = true
            us.expectedVotes = message.expectedVotes
        } else if !isQuorate, !tracksExpectedVotes, !companions.isEmpty, !companions.contains(message.nodeid) {
            allowDecrease = true
            setExpectedVotes(message.expectedVotes)
        }
        let usesReportedExpectedVotes = node.flags.contains(.quorate) || tracksExpectedVotes
        node.expectedVotes = usesReportedExpectedVotes ? message.expectedVotes : us.expectedVotes
        nodes[message.nodeid]?.expectedVotes = node.expectedVotes
        if lastManStanding, node.votes > 1 {
            lastManStanding = false
            nextDeadline = nil
        }

        let changed =
            known?.state != node.state || known?.votes != node.votes || known?.expectedVotes != node.expectedVotes
            || known?.flags != node.flags
        if changed || message.nodeid == id || node.flags.contains(.first) {
            recalculate(allowDecrease: allowDecrease, byCurrentNodes: node.state == .leaving)
        }
        if waitsForAll, !node.flags.contains(.waitForAllStatus), node.flags.contains(.quorate) {
            setWaitingForAll(false)
        }
    }

    /// Applies an administrator's change of votes on any node.
    package mutating func receive(_ message: VoteQuorumReconfigure, into effects: inout ProcessorEffects) {
        switch VoteQuorumReconfigure.Parameter(rawValue: message.param) {
        case .expectedVotes:
            setExpectedVotes(message.value)
            expectedVotesBarrier = message.value
            if tracksExpectedVotes { us.expectedVotes = max(us.expectedVotes, trackedExpectedVotes) }
            recalculate(allowDecrease: true, byCurrentNodes: false)
        case .nodeVotes:
            guard nodes[message.nodeid] != nil else { return }
            nodes[message.nodeid]?.votes = message.value
            recalculate(allowDecrease: true, byCurrentNodes: false)
        case .cancelWaitForAll:
            setWaitingForAll(false)
            recalculate(allowDecrease: false, byCurrentNodes: false)
        case nil:
            return
        }
        reportChange(into: &effects)
    }

    /// Records the name of another node's quorum device, which members repeat to new nodes.
    package mutating func receive(_ message: VoteQuorumQdeviceRegistration, from sender: UInt32) {
        if message.operation == 1 {
            if deviceName.isEmpty, sender != id { deviceName = Array(message.name.prefix { $0 != 0 }) }
        } else if !nodes.values.contains(where: { $0.state == .member && $0.flags.contains(.qdeviceRegistered) }) {
            deviceName = []
        }
    }

    /// Handles a renaming of the quorum device.
    package mutating func receive(_ message: VoteQuorumQdeviceReconfigure) {
        guard message.oldname.prefix(while: { $0 != 0 }).elementsEqual(deviceName) else { return }
        deviceName = Array(message.newname.prefix { $0 != 0 })
    }

    // MARK: Commands

    /// Asks every member to expect `votes`; false when a daemon would refuse: fewer than are present, or quorum would
    /// be lost.
    package mutating func reconfigure(expectedVotes votes: UInt32, into outbox: inout Outbox) -> Bool {
        let present = countedVotes.votes
        let needed = quorum(allowDecrease: true, expectedVotes: votes, usesBarrier: false)
        guard votes >= present, !isQuorate || needed <= present else { return false }
        setExpectedVotes(votes)
        outbox.add(VoteQuorumReconfigure(.expectedVotes, value: votes, nodeid: id))
        return true
    }

    /// Asks every member to count `votes` for `node`; false when a daemon would refuse: the node is unknown, or quorum
    /// would be lost.
    package mutating func reconfigure(votes: UInt32, of node: UInt32, into outbox: inout Outbox) -> Bool {
        guard let old = nodes[node]?.votes else { return false }
        nodes[node]?.votes = votes
        let present = countedVotes.votes
        let needed = quorum(allowDecrease: true, expectedVotes: 0, usesBarrier: true)
        guard needed >= present / 2, needed <= present else {
            nodes[node]?.votes = old
            return false
        }
        announce(votes: votes, of: node, into: &outbox)
        return true
    }

    /// See `ClusterProcessor.announce(votes:of:at:into:)`.
    mutating func announce(votes: UInt32, of node: UInt32, into outbox: inout Outbox) {
        nodes[node]?.votes = votes
        outbox.add(VoteQuorumReconfigure(.nodeVotes, value: votes, nodeid: node))
    }

    /// Applies the votes, expected votes and `two_node` of a reloaded configuration, and announces them
    /// (docs/protocol/votequorum.md#quorum). Other options need a restart, but the tie breaker is off while the number
    /// of votes does not allow one.
    package mutating func reconfigure(_ new: VoteQuorumConfiguration, into outbox: inout Outbox) {
        options.twoNode = new.options.twoNode
        if options.waitForAll == nil {
            waitsForAll = options.twoNode
            if !waitsForAll { setWaitingForAll(false) }
        }
        tieBreaker.rule = options.tieBreaker == nil ? nil : new.options.tieBreaker
        let old = us
        us.votes = new.votes
        us.expectedVotes = tracksExpectedVotes && trackedExpectedVotes != 0 ? trackedExpectedVotes : new.expectedVotes
        expectedVotesBarrier = us.expectedVotes
        outbox.add(ownRecord)
        outbox.add(deviceRecord)
        if us.votes != old.votes { outbox.add(VoteQuorumReconfigure(.nodeVotes, value: us.votes, nodeid: id)) }
        if us.expectedVotes != old.expectedVotes {
            outbox.add(VoteQuorumReconfigure(.expectedVotes, value: us.expectedVotes, nodeid: id))
        }
    }

    /// Queues the messages sent before leaving; none unless `allow_downscale` is set
    /// (docs/protocol/votequorum.md#synchronisation).
    package mutating func leave(into outbox: inout Outbox) {
        guard options.allowDownscale else { return }
        us.flags.insert(.leaving)
        outbox.add(ownRecord)
    }

    // MARK: Calculation

    private var us: Node {
        get { nodes[id] ?? Node() }
        set { nodes[id] = newValue }
    }

    private var ownRecord: VoteQuorumNodeInfo {
        var flags = continuesQuorum ? us.flags.union(.quorate) : us.flags
        if isObserver { flags.remove(.quorate) }
        return VoteQuorumNodeInfo(nodeid: id, votes: us.votes, expectedVotes: us.expectedVotes, flags: flags)
    }

    private var areOthersWaitingForAll: Bool {
        nodes.allSatisfy { $0.key == id || $0.value.state != .member || $0.value.flags.contains(.waitForAllStatus) }
    }

    private var deviceRecord: VoteQuorumNodeInfo {
        VoteQuorumNodeInfo(nodeid: 0, votes: deviceVotes, expectedVotes: 0, flags: [])
    }

    /// Votes and nodes that are present.
    private var countedVotes: (votes: UInt32, nodes: UInt32) {
        var votes: UInt32 = 0
        var count: UInt32 = 0
        for node in nodes.values where node.state == .member {
            votes = votes &+ node.votes
            count += 1
        }
        if us.flags.contains(.qdeviceCastVote) {
            votes = votes &+ deviceVotes
            count += 1
        }
        return (votes, count)
    }

    /// The votes needed for quorum (`calculate_quorum`, docs/protocol/votequorum.md#quorum). If `expectedVotes` is 0,
    /// uses the highest value among the members.
    private func quorum(allowDecrease: Bool, expectedVotes: UInt32, usesBarrier: Bool) -> UInt32 {
        let present = countedVotes
        var expected = expectedVotes
        if expected == 0 {
            for node in nodes.values where node.state == .member { expected = max(expected, node.expectedVotes) }
        } else if usesBarrier, options.allowDownscale, allowDecrease {
            expected = max(expected, expectedVotesBarrier)
        }
        var needed = max((expected &+ 2) / 2, (present.votes &+ 2) / 2)
        if !allowDecrease { needed = max(needed, quorum) }
        return options.twoNode && present.nodes <= 2 ? 1 : needed
    }

    /// Recalculates quorum (`recalculate_quorum`, docs/protocol/votequorum.md#quorum).
    private mutating func recalculate(allowDecrease: Bool, byCurrentNodes: Bool) {
        var total: UInt32 = 0
        var count: UInt32 = 0
        for node in nodes.values where node.state == .member {
            total = total &+ node.votes
            count += 1
        }
        if deviceVotes != 0 {
            total = total &+ deviceVotes
            count += 1
        }
        if total > us.expectedVotes { us.expectedVotes = total }
        if tracksExpectedVotes { trackedExpectedVotes = max(trackedExpectedVotes, us.expectedVotes) }
        let expected = byCurrentNodes ? count : 0
        quorum = quorum(allowDecrease: allowDecrease, expectedVotes: expected, usesBarrier: true)
        setExpectedVotes(expected)
        decide()
    }

    /// Whether the votes that are present are enough (`are_we_quorate`, docs/protocol/votequorum.md#quorum).
    private mutating func decide() {
        let present = countedVotes.votes
        if waitsForAll, isWaitingForAll {
            guard present == us.expectedVotes else { return }
            setWaitingForAll(false)
        }
        isQuorate = quorum <= present
        if isQuorate { tieBreaker.noteQuorate(presentNodes) }
        let isHalf = tieBreaker.isOn && present == us.expectedVotes / 2
        // The tie breaker does not apply if another partition may have quorum.
        if isHalf, tieBreaker.goneCount < Int(quorum), tieBreaker.decides(for: presentNodes) { isQuorate = true }
        if isQuorate { us.flags.insert(.quorate) } else { us.flags.remove(.quorate) }
        if waitsForAll { setWaitingForAll(!isQuorate) }
    }

    /// The nodes whose votes count.
    private var presentNodes: [UInt32] { nodes.filter { $0.value.state == .member }.map(\.key) }

    private mutating func setExpectedVotes(_ votes: UInt32) {
        guard votes != 0 else { return }
        for (id, node) in nodes where node.state == .member { nodes[id]?.expectedVotes = votes }
    }

    private mutating func setWaitingForAll(_ isWaiting: Bool) {
        isWaitingForAll = isWaiting
        if isWaiting { us.flags.insert(.waitForAllStatus) } else { us.flags.remove(.waitForAllStatus) }
    }

    /// Makes room for a node; false when all that are known are present.
    private mutating func forgetDeadNode() -> Bool {
        guard let dead = nodes.filter({ $0.value.state == .dead && $0.key != id }).keys.min() else { return false }
        nodes[dead] = nil
        return true
    }

    // MARK: Reports

    /// Requests that the tracked votes be stored when they have grown (`update_ev_tracking_barrier`,
    /// docs/protocol/votequorum.md#quorum).
    private mutating func storeTrackedExpectedVotes(into effects: inout ProcessorEffects) {
        guard tracksExpectedVotes, trackedExpectedVotes > storedExpectedVotes else { return }
        storedExpectedVotes = trackedExpectedVotes
        effects.report(.storeExpectedVotes(trackedExpectedVotes))
    }

    private mutating func report(into effects: inout ProcessorEffects) {
        storeTrackedExpectedVotes(into: &effects)
        let quorum = current
        lastReport = quorum
        effects.report(.quorum(quorum))
    }

    /// Changes are not reported during synchronisation (`are_we_quorate`); its end reports them all.
    private mutating func reportChange(into effects: inout ProcessorEffects) {
        storeTrackedExpectedVotes(into: &effects)
        guard !isSynchronising, lastReport != nil, current != lastReport else { return }
        report(into: &effects)
    }
}
