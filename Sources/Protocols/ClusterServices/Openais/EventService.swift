import TotemWire
import WireFormat

/// EVT, the event service of openais, as a member takes part that publishes nothing and opens no channel
/// (docs/protocol/openais-services.md#evt), and corosync 1's stand-in for it (docs/protocol/openais-services.md#evtchancmd).
///
/// Every member tells the last message that it saw of each node it knows, says that it has told its channels, waits for all others to have
/// said so, says that it is done, and waits again. This member repeats neither the channels that others have open nor the events that they
/// retain: newcomers learn of them from the other members only.
struct EventService: Sendable {
    private enum Phase: Sendable {
        case tellingLastMessages
        case tellingOpenCounts
        case awaitingOpenCounts
        /// The oldest member of each old ring repeats the events that are retained, before it says that it is done
        /// (docs/protocol/openais-services.md#evtchancmd).
        case tellingRetained
        case tellingDone
        case awaitingDone
        case complete
    }

    /// PROCESSOR_COUNT_MAX: a configuration has no more members.
    private static let nodeLimit = 384

    private let node: UInt32
    private let generation: TotemGeneration
    /// When the hosts of members started, as CLM tells it.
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
        phase = generation == .openais080 ? .tellingLastMessages : .tellingOpenCounts
    }

    /// What is said while EVT is synchronised, at each token; true when everything is said.
    mutating func process(into outbox: inout Outbox) -> Bool {
        switch phase {
        case .tellingLastMessages:
            tellLastMessages(into: &outbox)
            phase = .tellingOpenCounts
        case .tellingOpenCounts:
            say(EVTChannelCommand(.openCountDone, of: generation), into: &outbox)
            phase = .awaitingOpenCounts
        case .tellingRetained: phase = .tellingDone
        case .tellingDone:
            say(EVTChannelCommand(.configurationDone, of: generation), into: &outbox)
            phase = .awaitingDone
        case .awaitingOpenCounts, .awaitingDone:
            break
        case .complete:
            return true
        }
        return false
    }

    private mutating func tellLastMessages(into outbox: inout Outbox) {
        for node in members {
            if let last = lastMessages[node] {
                say(EVTChannelCommand(.setID, lastID: .init(nodeID: node, lastID: last), of: generation), into: &outbox)
            } else {
                lastMessages[node] = 0
            }
        }
        if lastMessages.count > Self.nodeLimit { lastMessages = lastMessages.filter { members.contains($0.key) } }
    }

    private func say(_ command: EVTChannelCommand, into outbox: inout Outbox) {
        let room = [UInt8](repeating: 0, count: command.unused.count)
        room.withUnsafeBytes { outbox.add(command, payload: $0) }
    }

    /// Takes a step of the synchronisation of member `sender`, or what it does to a channel, which does not concern this one.
    mutating func receive(_ command: EVTChannelCommand, from sender: UInt32) {
        switch EVTChannelCommand.Operation(rawValue: command.operation) {
        case .openCountDone: checkIn(sender, then: isOldest ? .tellingRetained : .tellingDone)
        case .configurationDone: checkIn(sender, then: .complete)
        default: break
        }
    }

    /// Both steps are counted alike, whichever a member says (docs/protocol/openais-services.md#evtchancmd), but a member counts once only.
    private mutating func checkIn(_ sender: UInt32, then next: Phase) {
        awaited.remove(sender)
        guard awaited.isEmpty else { return }
        awaited = Set(members)
        phase = next
    }

    /// Whether this member's host runs longest of those that come from its old ring (docs/protocol/openais-services.md#evtchancmd).
    private var isOldest: Bool {
        guard generation == .openais080 else { return false }
        return transitional.min { (bootTimes[$0] ?? 0, $0) < (bootTimes[$1] ?? 0, $1) } == node
    }

    /// Takes what a member says of its host.
    mutating func receive(_ description: CLMNodeJoin, from sender: UInt32) {
        guard members.contains(sender) else { return }
        if bootTimes.count >= Self.nodeLimit { bootTimes = bootTimes.filter { members.contains($0.key) } }
        bootTimes[sender] = description.bootTimestamp
    }

    /// Takes an event that node `sender` published.
    mutating func receive(_ event: EVTEventData, from sender: UInt32) {
        guard let last = lastMessages[sender] else { return }
        lastMessages[sender] = max(last, event.messageID)
    }
}
