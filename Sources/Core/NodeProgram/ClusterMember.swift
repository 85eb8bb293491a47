import EngineKit
import LinuxRuntime

/// A cluster member of any protocol with its sockets, as run by `NodeProcess`.
protocol ClusterMember: AnyObject {
    /// When `advance` must be called next.
    var nextDeadline: Instant? { get }

    /// Whether it has left its cluster or was expelled.
    var hasLeft: Bool { get }

    /// Starts to join the cluster.
    func start(at now: Instant)

    /// The socket registered as `token` is readable.
    func ready(_ token: EventLoop.Token, at now: Instant)

    /// Called after all readable sockets have been read, for deferred work.
    func finishTurn(at now: Instant)

    /// Runs the timers that are due.
    func advance(to now: Instant)

    /// Executes a command. The caller handles `quit` itself.
    func perform(_ command: NodeCommand, at now: Instant)
}

/// Messages that wait until the engine has room: a burst is longer than any engine's queue.
struct WaitingMessages {
    /// A message, or `count` numbered ones.
    struct Message {
        var channel: NodeCommand.Channel
        var node: UInt32
        var payload: [UInt8]
        var count: Int
        /// The length of each message of a `load`, in bytes; nil if the payload is not padded.
        var size: Int?
        var next = 1

        /// The next payload: `payload` itself, or with its number appended, and padded to `size` if that is set.
        var nextPayload: [UInt8] {
            if let size { return MessagePayload.filled(tag: payload, number: next, size: size) }
            return count == 1 ? payload : payload + Array("-\(next)".utf8)
        }
    }

    /// The result of an attempt to send.
    enum Outcome {
        case sent
        case failed
        /// Try again later.
        case full
    }

    private var messages: [Message] = []
    private var first = 0

    mutating func add(_ message: Message) {
        messages.append(message)
    }

    mutating func removeAll() {
        messages.removeAll()
        first = 0
        isInterrupted = false
    }

    /// The maximum number of messages per call of `drain`, because the member must also forward the token and send
    /// acknowledgements.
    private static let turn = 16

    /// Whether the last `drain` stopped at that limit with messages left.
    private(set) var isInterrupted = false

    /// Passes messages to `send` until none are left, `send` is full, or the limit per call is reached.
    mutating func drain(_ send: (Message) -> Outcome) {
        isInterrupted = false
        var handedOver = 0
        while first < messages.count {
            guard handedOver < Self.turn else {
                isInterrupted = true
                return
            }
            handedOver += 1
            switch send(messages[first]) {
            case .full: return
            case .sent where messages[first].next < messages[first].count: messages[first].next += 1
            case .sent, .failed: first += 1
            }
        }
        removeAll()
    }
}
