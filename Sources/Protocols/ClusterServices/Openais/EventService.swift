import TotemWire
import WireFormat

/// EVT, the event service of openais, for a member that publishes nothing and opens no channel
/// (docs/protocol/openais-services.md#evt), and corosync 1's stub for it
/// (docs/protocol/openais-services.md#evtchancmd).
///
/// Every member sends the last message id that it saw from each known node, announces that it has sent its channels,
/// waits for all members to do so, announces that it is done, and waits again. This member forwards neither the open
/// channels nor the retained events of other members: new nodes learn of them only from those members.
struct EventService: Sendable {
    private enum Phase: Sendable {
        case sendingLastMessages
        case sendingOpenCounts
        case awaitingOpenCounts
        /// The oldest member of each old ring resends the retained events before it announces that it is done
        /// (docs/protocol/openais-services.md#evtchancmd).
        case sendingRetained
        case sendingDone
        case awaitingDone
        case complete
    }

    /// PROCESSOR_COUNT_MAX: a configuration has no more members.
    private static let nodeLimit = 384

    private let node: UInt32
    private let generation: TotemGeneration
    /// The members' boot times, from CLM.
    private(set) var bootTimes: [UInt32: UInt64] = [:]
    private var transitional: [UInt32] = []
    private var phase = Phase.complete
    private var members: [UInt32] = []
    private var awaited: Set<UInt32> = []
    /// The last message of each node that was ever a member.
    private var lastMessages: [UInt32: UInt64] = [:]

    /// The service of `node`, a daemon of `generation`.
    init(node: UInt32, of generation: TotemGeneration) {
        self.node = node
        self.generation = generation
    }

    /// A new ring of `members`, in the order of the configuration; `transitional` come from this member's old one.
    mutating func initialise(transitional: [UInt32], members: [UInt32]) {
        self.members = members
        self.transitional = transitional
        awaited = Set(members)
        phase = generation == .openais080 ? .sendingLastMessages : .sendingOpenCounts
    }

    /// Sends EVT's synchronisation messages. Called at each token; returns true when all are sent.
    mutating func process(into outbox: inout Outbox) -> Bool {
        switch phase {
        case .sendingLastMessages:
            sendLastMessages(into: &outbox)
            phase = .sendingOpenCounts
        case .sendingOpenCounts:
            send(EVTChannelCommand(.openCountDone, of: generation), into: &outbox)
            phase = .awaitingOpenCounts
        case .sendingRetained: phase = .sendingDone
        case .sendingDone:
            send(EVTChannelCommand(.configurationDone, of: generation), into: &outbox)
            phase = .awaitingDone
        case .awaitingOpenCounts, .awaitingDone:
            break
        case .complete:
            return true
        }
        return false
    }

    private mutating func sendLastMessages(into outbox: inout Outbox) {
        for node in members {
            if let last = lastMessages[node] {
                send(
                    EVTChannelCommand(.setID, lastID: .init(nodeID: node, lastID: last), of: generation),
                    into: &outbox
                )
            } else {
                lastMessages[node] = 0
            }
        }
        if lastMessages.count > Self.nodeLimit { lastMessages = lastMessages.filter { members.contains($0.key) } }
    }

    private func send(_ command: EVTChannelCommand, into outbox: inout Outbox) {
        let room = [UInt8](repeating: 0, count: command.unused.count)
        room.withUnsafeBytes { outbox.add(command, payload: $0) }
    }

    /// Handles a synchronisation step of member `sender`. Channel operations are ignored.
    mutating func receive(_ command: EVTChannelCommand, from sender: UInt32) {
        switch EVTChannelCommand.Operation(rawValue: command.operation) {
        case .openCountDone: checkIn(sender, then: isOldest ? .sendingRetained : .sendingDone)
        case .configurationDone: checkIn(sender, then: .complete)
        default: break
        }
    }

    /// Both steps are counted alike, whichever a member sends (docs/protocol/openais-services.md#evtchancmd), but each
    /// member counts only once.
    private mutating func checkIn(_ sender: UInt32, then next: Phase) {
        awaited.remove(sender)
        guard awaited.isEmpty else { return }
        awaited = Set(members)
        phase = next
    }

    /// Whether this host has the longest uptime among the members from its old ring
    /// (docs/protocol/openais-services.md#evtchancmd).
    private var isOldest: Bool {
        guard generation == .openais080 else { return false }
        return transitional.min { (bootTimes[$0] ?? 0, $0) < (bootTimes[$1] ?? 0, $1) } == node
    }

    /// Records a member's description of its host.
    mutating func receive(_ description: CLMNodeJoin, from sender: UInt32) {
        guard members.contains(sender) else { return }
        if bootTimes.count >= Self.nodeLimit { bootTimes = bootTimes.filter { members.contains($0.key) } }
        bootTimes[sender] = description.bootTimestamp
    }

    /// Handles an event that `sender` published.
    mutating func receive(_ event: EVTEventData, from sender: UInt32) {
        guard let last = lastMessages[sender] else { return }
        lastMessages[sender] = max(last, event.messageID)
    }
}
