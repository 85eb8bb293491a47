import CmanWire
import EngineKit
import WireFormat

/// The recipient of a message.
enum MessageTarget: Sendable, Hashable {
    /// All members.
    case everyone
    /// One node by id. The datagram still goes to the group address (docs/protocol/cman.md#destinations).
    case node(UInt32)
    /// A node that has no id yet.
    case address(Endpoint)
}

/// When a message is discarded although it has not been acknowledged.
enum MessageExpiry: Sendable {
    case never
    case at(Instant)
    /// When its sender follows another master.
    case withMastership
    /// When the listener probe with this tag has ended.
    case withProbe(UInt16)
    /// When the `RollCall` for this node has ended.
    case withRollCall(UInt32)
}

/// A reliable message that is queued or awaits acknowledgements. Its bytes are in a slot of `DatagramSlots`, after room
/// for the header.
struct OutgoingMessage: Sendable {
    var slot: Int
    var length: Int
    var targetPort: UInt8
    var sourcePort: UInt8
    var flags: CmanFlags
    var target: MessageTarget
    var tag: CmanTag?
    /// The message probes a silent node.
    var isLivenessProbe = false
    /// The membership thread sleeps until it is sent.
    var blocksThread = false
    /// It goes to the address of its target node, or of each member, instead of the group.
    var isDirect = false
    var expiry = MessageExpiry.never
    /// Other members depend on it: it is an answer, or changes their state.
    var isAwaited = false
    /// A kernel must not get it from a node that it has dropped.
    var needsProof = false
    var isReconfig = false
    /// Counts up over both queues, to keep the order between them.
    var number: UInt64 = 0

    var goesToEachMember: Bool { isDirect && target == .everyone }
    var isPortClosed: Bool { goesToEachMember && needsProof && !isReconfig }
}

/// The one message in the send window (docs/protocol/cman.md#acknowledgements).
struct OutstandingMessage: Sendable {
    var message: OutgoingMessage
    var sequence: UInt16
    var expected: Int
    var launched: Instant
    /// The view that this node had then.
    var view: ViewSummary
    var counted = 0
    var retries = 0
    /// It has not been transmitted yet, for lack of proof that this node still counts as a member.
    var isWithheld = false
    /// A member has sent a regular HELLO, and is to be asked for another when the next copy is due.
    var owesEnquiry = false
}

/// Storage for datagrams, in slots that are reused.
struct DatagramSlots: Sendable {
    /// The longest datagram that a receiver reads (docs/protocol/cman.md#sizes), and a little more for views that are
    /// longer.
    static let size = 2048

    private var bytes: [UInt8] = []
    private var free: [Int] = []

    mutating func allocate() -> Int {
        if let slot = free.popLast() { return slot }
        let slot = bytes.count / Self.size
        bytes.append(contentsOf: repeatElement(0, count: Self.size))
        return slot
    }

    mutating func release(_ slot: Int) {
        free.append(slot)
    }

    func withBytes<Result>(_ slot: Int, count: Int, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        bytes.withUnsafeBytes {
            body(UnsafeRawBufferPointer(rebasing: $0[slot * Self.size..<slot * Self.size + count]))
        }
    }

    mutating func withMutableBytes<Result>(_ slot: Int, _ body: (UnsafeMutableRawBufferPointer) -> Result) -> Result {
        bytes.withUnsafeMutableBytes {
            body(UnsafeMutableRawBufferPointer(rebasing: $0[slot * Self.size..<(slot + 1) * Self.size]))
        }
    }
}

/// Messages that wait while another one is outstanding: those of ports up to 9, and those that also wait for quorum and
/// the end of a transition (docs/protocol/cman.md#user-messages).
struct OutgoingQueues: Sendable {
    private var always: BoundedQueue<OutgoingMessage>
    private var blockable: BoundedQueue<OutgoingMessage>
    /// These go after `always`, which a thread of higher priority sends, and before `blockable`.
    private var ofThread: BoundedQueue<OutgoingMessage>
    /// Messages of programs that have made way for a transition, oldest first. They go before all others.
    private(set) var postponed: [OutgoingMessage] = []
    private var nextNumber: UInt64 = 0
    /// Messages of `always` below this number go before all of `blockable`.
    private var urgentBelow: UInt64 = 0

    init(bound: Int) {
        always = BoundedQueue(bound: bound)
        blockable = BoundedQueue(bound: bound)
        ofThread = BoundedQueue(bound: bound)
    }

    /// False when there is no room.
    mutating func append(_ message: OutgoingMessage) -> Bool {
        var message = message
        message.number = nextNumber
        nextNumber += 1
        if message.blocksThread { return ofThread.append(message) }
        return message.targetPort > CmanPort.highestProtected ? blockable.append(message) : always.append(message)
    }

    mutating func postpone(_ message: OutgoingMessage, asFirst: Bool) {
        postponed.insert(message, at: asFirst ? 0 : postponed.endIndex)
    }

    mutating func takePostponed(isBlocked: Bool) -> OutgoingMessage? {
        guard let first = postponed.first, !isBlocked || first.targetPort <= CmanPort.highestProtected else {
            return nil
        }
        return postponed.removeFirst()
    }

    /// Gives the messages queued for ports up to 9 priority over all others.
    mutating func prioritiseProtectedPorts() { urgentBelow = nextNumber }

    /// The oldest message that may go out.
    mutating func takeNext(isBlocked: Bool) -> OutgoingMessage? {
        if holdsThread { return always.removeFirst() ?? ofThread.removeFirst() }
        guard !isBlocked, let candidate = blockable.first else { return always.removeFirst() }
        if let other = always.first, other.number < max(candidate.number, urgentBelow) { return always.removeFirst() }
        return blockable.removeFirst()
    }

    var count: Int { always.count + blockable.count + ofThread.count + postponed.count }

    /// Whether a message of the membership thread waits.
    var holdsThread: Bool { !ofThread.isEmpty }
}
