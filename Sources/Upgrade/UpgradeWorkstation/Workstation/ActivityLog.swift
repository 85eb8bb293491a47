import UpgradeDriver

/// Follows what one node is doing for a request, so that the driver can name what is slow.
struct ActivityLog: Sendable {
    /// For how many seconds a command runs before it is shown.
    private static let noticeDelay = 10.0
    /// How many of the latest activities are kept. Those under a second are not.
    private static let capacity = 32

    private let node: String
    private var current: NodeActivity?
    private var isShown = false
    private var ended: [NodeActivity] = []
    private var events: [DriverEvent] = []

    init(node: String) { self.node = node }

    /// Quotes a command line, but not a description such as "the probe of the ports".
    static func name(of command: String) -> String { command.hasPrefix("the ") ? command : "`\(command)`" }

    /// `text` is nil once the request has ended. `previous` is what has become of the activity before it.
    mutating func note(_ text: String?, at now: Double, previous: NodeActivity.State = .ended) {
        let next = text.map { NodeActivity(node: node, text: $0, start: now, end: now) }
        current?.end = now
        if let current, current.text == next?.text {
            guard !isShown, current.seconds >= Self.noticeDelay else { return }
            isShown = true
            return events.append(.command(current, .running))
        }
        if let current, current.seconds >= 1 { ended = ended.suffix(Self.capacity - 1) + [current] }
        if let current, isShown { events.append(.command(current, previous)) }
        current = next
        isShown = false
    }

    mutating func takeEvents() -> [DriverEvent] {
        defer { events = [] }
        return events
    }

    func slowest(since time: Double) -> NodeActivity? { ended.filter { $0.end > time }.max { $0.seconds < $1.seconds } }
}
