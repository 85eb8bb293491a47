import CLinuxNet
import EngineKit
import Glibc

/// The client of an event loop, which receives readiness, timer and signal events.
///
/// The loop makes all calls from one thread, so a participant needs no lock.
public protocol LoopParticipant: ~Copyable {
    /// When `advance` must be called next; nil while nothing is due.
    var nextDeadline: Instant? { get }

    /// True ends the loop.
    var isFinished: Bool { get }

    /// The descriptor registered as `token` is readable. If several are, the lowest token is reported first.
    mutating func ready(_ token: EventLoop.Token, at now: Instant)

    /// Called after all readable descriptors have been reported, if there were any. Do deferred work here.
    mutating func finishTurn(at now: Instant)

    /// Runs the timers that are due at `now`. Called when `nextDeadline` is reached.
    mutating func advance(to now: Instant)

    /// SIGTERM or SIGINT arrived: begin a clean shutdown.
    mutating func stopRequested(at now: Instant)

    /// SIGHUP arrived, for example after a configuration change or log rotation: reload the configuration, or do
    /// nothing.
    mutating func reloadRequested(at now: Instant)

    /// SIGUSR1 arrived: save the flight recorder's packets, or do nothing.
    mutating func recordingRequested(at now: Instant)
}

extension LoopParticipant where Self: ~Copyable {
    public mutating func finishTurn(at now: Instant) {}
    public mutating func reloadRequested(at now: Instant) {}
    public mutating func recordingRequested(at now: Instant) {}
}

/// A single-threaded event loop with epoll and one timer.
///
/// It does not allocate in the steady state: ready tokens arrive in a reused buffer, and the timer is the timeout of
/// the wait itself.
public final class EventLoop {
    /// Names a watched descriptor; the participant chooses the number.
    public struct Token: RawRepresentable, Hashable, Sendable {
        public let rawValue: UInt64

        public init(rawValue: UInt64) {
            self.rawValue = rawValue
        }

        static var signals: Token { Token(rawValue: .max) }
    }

    /// Registers descriptors. Participants keep it to add sockets while the loop runs.
    public struct Registry: Sendable {
        fileprivate let epoll: Int32

        /// Reports `descriptor` as ready to be read under `token` until it is closed or forgotten.
        public func watch(_ descriptor: borrowing FileDescriptor, as token: Token) throws(SystemCallError) {
            try SystemCallError.check(
                linuxnet_epoll_add(epoll, descriptor.number, token.rawValue),
                "watch a descriptor"
            )
        }

        /// Reports standard input as ready under `token`. Returns false if epoll does not support it, as for a regular
        /// file.
        package func watchStandardInput(as token: Token) -> Bool {
            linuxnet_epoll_add(epoll, STDIN_FILENO, token.rawValue) == 0
        }

        /// Stops reporting standard input.
        package func forgetStandardInput() {
            _ = linuxnet_epoll_remove(epoll, STDIN_FILENO)
        }

        /// Stops reporting `descriptor`.
        public func forget(_ descriptor: borrowing FileDescriptor) {
            // Removing an unregistered descriptor is not an error.
            _ = linuxnet_epoll_remove(epoll, descriptor.number)
        }
    }

    private let epoll: FileDescriptor
    private let signals: SignalWatch?
    private var tokens = [UInt64](repeating: 0, count: Int(LINUXNET_BATCH))

    /// With `handlingSignals`, SIGTERM, SIGINT, SIGHUP and SIGUSR1 are delivered to the participant; they and SIGPIPE
    /// no longer have their default action.
    public init(handlingSignals: Bool) throws(SystemCallError) {
        epoll = FileDescriptor(owning: try SystemCallError.check(linuxnet_epoll_open(), "open epoll"))
        signals = handlingSignals ? try SignalWatch() : nil
        if let signals { try registry.watch(signals.descriptor, as: .signals) }
    }

    public var registry: Registry { Registry(epoll: epoll.number) }

    /// Runs `participant` until it is finished.
    public func run<Participant: LoopParticipant & ~Copyable>(_ participant: inout Participant) throws(SystemCallError)
    {
        var deadline = participant.nextDeadline
        while !participant.isFinished {
            report(try wait(until: deadline), to: &participant)
            deadline = participant.nextDeadline
            guard Self.isDue(deadline) else { continue }
            try readBeforeTimers(&participant)
            participant.advance(to: MonotonicClock.now())
            deadline = participant.nextDeadline
        }
    }

    private static func isDue(_ deadline: Instant?) -> Bool { deadline.map { $0 <= MonotonicClock.now() } ?? false }

    /// Reads all pending input before a due timer runs. A process that was stopped or starved finds its timers expired
    /// while the packets that would have reset them are unread; running the timers first would declare live peers dead.
    private func readBeforeTimers<Participant: LoopParticipant & ~Copyable>(_ participant: inout Participant)
        throws(SystemCallError)
    {
        // Bounded, because senders could keep the sockets busy indefinitely.
        for _ in 0..<Self.readsBeforeTimers where !participant.isFinished {
            guard Self.isDue(participant.nextDeadline) else { return }
            let count = try wait(until: .zero)
            guard count > 0 else { return }
            report(count, to: &participant)
        }
    }

    private static var readsBeforeTimers: Int { 64 }

    private func report<Participant: LoopParticipant & ~Copyable>(_ count: Int, to participant: inout Participant) {
        guard count > 0 else { return }
        let now = MonotonicClock.now()
        for index in 0..<count {
            let token = Token(rawValue: tokens[index])
            if token == .signals {
                switch signals?.take() {
                case nil: break
                case SIGHUP: participant.reloadRequested(at: now)
                case SIGUSR1: participant.recordingRequested(at: now)
                default: participant.stopRequested(at: now)
                }
            } else {
                participant.ready(token, at: now)
            }
        }
        participant.finishTurn(at: now)
    }

    private func wait(until deadline: Instant?) throws(SystemCallError) -> Int {
        let span = deadline.map { max(0, ($0 - MonotonicClock.now()).nanoseconds) } ?? -1
        let capacity = Int32(tokens.count)
        return Int(
            try SystemCallError.check(linuxnet_epoll_wait(epoll.number, &tokens, capacity, span), "wait for epoll")
        )
    }
}

/// A descriptor from which SIGTERM, SIGINT, SIGHUP and SIGUSR1 can be read.
private final class SignalWatch: Sendable {
    let descriptor: FileDescriptor

    init() throws(SystemCallError) {
        descriptor = FileDescriptor(
            owning: try SystemCallError.check(linuxnet_signals_open(), "open a signal descriptor")
        )
    }

    /// The number of the signal that arrived; nil when none did.
    func take() -> Int32? {
        let number = linuxnet_signals_read(descriptor.number)
        return number > 0 ? number : nil
    }
}
