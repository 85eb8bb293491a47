/// What the receivers on the other side have seen of one sender, and so which of its messages they know to be missing.
struct Gaps {
    private struct Port {
        var lastCopy: Mark?
        var opened: Mark?
        /// The announcement of a gap.
        var closed: Mark?
        /// The node itself has closed the port, and its proxy has yet to follow.
        var exit: Mark?
        /// The proxy has followed. That says nothing about the messages of the next program on the port.
        var farewell: (exit: Mark, copy: Mark)?
    }

    /// Whether the proxies that a message needs were members when it was sent.
    enum Readiness {
        case absent, joining, ready
    }

    private let node: UInt32
    /// The side on which the node is native.
    private let side: Side
    private let roster: Roster
    private var ports = [Port](repeating: Port(), count: 256)
    private var proxyDeparture: Mark?

    init(node: UInt32, side: Side, roster: Roster) {
        self.node = node
        self.side = side
        self.roster = roster
    }

    private var proxy: Member? { roster[side.other, node] }

    mutating func proxyLeft(at now: Mark) { proxyDeparture = now }

    mutating func proxyOpened(_ port: UInt8, at now: Mark) { ports[Int(port)].opened = now }

    mutating func proxySent(_ copy: PortMessage) { ports[Int(copy.port)].lastCopy = copy.mark }

    mutating func nodeClosed(_ port: UInt8, at now: Mark) { ports[Int(port)].exit = now }

    mutating func proxyClosed(_ port: UInt8, at now: Mark) {
        if let exit = ports[Int(port)].exit.take(), now.seconds(since: exit) < Circumstances.settling {
            ports[Int(port)].farewell = (exit, now)
        } else {
            ports[Int(port)].closed = now
        }
    }

    func hasCrossed(on port: UInt8) -> Bool { ports[Int(port)].lastCopy != nil }

    /// The frame in which the receivers saw the sender leave, unless it was back for them before this message.
    func announcement(for message: PortMessage) -> Mark? {
        let port = ports[Int(message.port)]
        let lastCopy = port.lastCopy?.frame ?? 0
        var latest: Mark?
        func consider(_ mark: Mark?, unless isOver: (Mark) -> Bool) {
            if let mark, mark.frame > latest?.frame ?? lastCopy, !isOver(mark) { latest = mark }
        }
        consider(port.closed) { closed in
            // Kernel cman does not announce that a port is open again.
            guard side == .legacy, let opened = port.opened, opened.frame > closed.frame else { return false }
            return message.mark.seconds(since: opened) > Circumstances.settling
        }
        consider(port.farewell?.copy) { _ in
            message.mark.frame > port.farewell?.exit.frame ?? 0 && readiness(for: message) == .ready
        }
        consider(proxyDeparture) { _ in readiness(for: message) == .ready }
        return latest
    }

    /// The native members that the message is for.
    func receivers(of message: PortMessage) -> [Member] {
        roster.present(on: side.other).filter {
            $0.role != .proxy && (message.target == 0 || message.target == $0.node)
        }
    }

    /// A legacy node does not send to an upgraded node whose proxy is no member, so that proxy is needed too.
    func readiness(for message: PortMessage) -> Readiness {
        let listeners = side == .legacy ? receivers(of: message).filter { $0.ports[message.port] != nil } : []
        func age(_ proxy: Member?) -> Double {
            guard let proxy, proxy.isPresent else { return -.infinity }
            let isOlderThanCapture = !proxy.hasJoined && !roster.hasHeardEverybody(at: proxy.start)
            return isOlderThanCapture ? .infinity : message.mark.seconds(since: proxy.start)
        }
        let youngest = min(age(proxy), listeners.map { age(roster.twin(of: $0)) }.max() ?? .infinity)
        return youngest < 0 ? .absent : youngest < Circumstances.settling ? .joining : .ready
    }

    /// Whether the capture shows the message's stream begin, so that no gap can have been announced before it.
    func hasStart(of message: PortMessage) -> Bool {
        if proxy?.hasJoined == true || (side == .legacy && ports[Int(message.port)].opened != nil) { return true }
        return (receivers(of: message) + [roster[side, node]]).contains {
            $0?.lastUnbound[message.port]?.frame ?? .max <= message.mark.frame && $0?.ports[message.port] != nil
        }
    }

    /// From when the capture must be complete to show that a message neither crossed nor fell into an announced gap.
    func silenceStart(before message: PortMessage) -> Mark {
        let port = ports[Int(message.port)]
        let arrival = side == .legacy ? port.opened : proxy.flatMap { $0.hasJoined ? $0.start : nil }
        return (port.lastCopy ?? arrival).flatMap { $0.frame < message.mark.frame ? $0 : nil } ?? message.mark
    }
}
