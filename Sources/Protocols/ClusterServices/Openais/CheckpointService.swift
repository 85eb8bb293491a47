import TotemWire
import WireFormat

/// CKPT, the checkpoint service of openais, for a member that stores no checkpoints
/// (docs/protocol/openais-services.md#ckpt). It only passes on the next checkpoint number. The member with the lowest
/// node id of each old ring synchronises the checkpoints; if that is this member, the other members' checkpoints are
/// lost.
struct CheckpointService: Sendable {
    /// The message to send at the next token.
    private enum Step: Sendable {
        case number, checkpoints, references
    }

    private let node: UInt32
    private var step = Step.number
    /// Whether the synchronising member has been chosen since the last activation.
    private var isDecided = false
    private var isFirst = true
    private var isResponsible = false
    private var oldMembers: [UInt32] = []
    private var nextCheckpoint: UInt32 = 0

    /// The service of `node`.
    init(node: UInt32) {
        self.node = node
    }

    /// Starts a new ring of `members`. If the previous synchronisation was aborted, its choice still holds, as in the
    /// daemon.
    mutating func initialise(members: [UInt32]) {
        step = .number
        guard !isDecided else { return }
        isDecided = true
        isResponsible = isFirst || oldMembers.filter { members.contains($0) }.min() == node
        isFirst = false
        oldMembers = members
    }

    /// Sends CKPT's synchronisation messages for `ring`. Called at each token; returns true when all are sent.
    mutating func process(ring: SyncRing, into outbox: inout Outbox) -> Bool {
        switch step {
        case .number:
            if isResponsible {
                let message = CKPTMessage(nextCheckpoint: nextCheckpoint, ring: ring)
                [UInt8](repeating: 0, count: message.data.count).withUnsafeBytes { outbox.add(message, payload: $0) }
            }
            step = .checkpoints
        case .checkpoints:
            step = .references
        case .references:
            return true
        }
        return false
    }

    /// Called once every member has sent its checkpoints.
    mutating func activate() {
        isDecided = false
    }

    /// Handles a synchronisation message. New checkpoint numbers must exceed every number seen.
    mutating func receive(_ message: CKPTMessage) {
        switch message.function {
        case .syncCheckpoint, .syncCheckpointSection, .syncCheckpointRefcount:
            if message.checkpointID >= nextCheckpoint { nextCheckpoint = message.checkpointID &+ 1 }
        default: break
        }
    }
}
