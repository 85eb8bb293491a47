import CLinuxNet
import EngineKit
import Glibc

/// What an event loop runs: readiness and time in; the rest is its own affair.
///
/// The loop calls everything from its one thread, so a participant needs no lock.
public protocol LoopParticipant: ~Copyable {
    /// When `advance` must be called next; nil while nothing is due.
    var nextDeadline: Instant? { get }

    /// Set when the loop shall end.
    var isFinished: Bool { get }

    /// The descriptor that was watched under `token` can be read. Of several that can, the one with the lowest token comes first.
    mutating func ready(_ token: EventLoop.Token, at now: Instant)

    /// Everything that could be read has been reported, and there was something: do what could wait for it.
    mutating func finishTurn(at now: Instant)

    /// Lets everything that is due at `now` happen. Called when `nextDeadline` has come.
    mutating func advance(to now: Instant)

    /// SIGTERM or SIGINT arrived: begin an orderly end.
    mutating func stopRequested(at now: Instant)

    /// SIGHUP arrived, as after a change of the configuration or a rotation of logs: read the configuration again, or do nothing.
    mutating func reloadRequested(at now: Instant)

    /// SIGUSR1 arrived: write down the last packets, or do nothing.
    mutating func recordingRequested(at now: Instant)
}

extension LoopParticipant where Self: ~Copyable {
    public mutating func finishTurn(at now: Instant) {}
    public mutating func reloadRequested(at now: Instant) {}
    public mutating func recordingRequested(at now: Instant) {}
}

/// One thread around epoll and a timer.
///
/// A steady state allocates nothing: readiness comes in a reused buffer, and the timer is the timeout of the wait itself.
public final class EventLoop {
    /// Names a watched descriptor; the participant chooses the number.
    public struct Token: RawRepresentable, Hashable, Sendable {
        /// The participant's number.
        public let rawValue: UInt64

        /// The token with the number `rawValue`.
        public init(rawValue: UInt64) {
            self.rawValue = rawValue
        }

        static var signals: Token { Token(rawValue: .max) }
    }

    /// Where descriptors are registered; held by participants too, which come to watch sockets while the loop runs.
    public struct Registry: Sendable {
        fileprivate let epoll: Int32

        /// Reports `descriptor` as ready to be read under `token` until it is closed or forgotten.
        public func watch(_ descriptor: borrowing FileDescriptor, as token: Token) throws(SystemCallError) {
            try SystemCallError.check(linuxnet_epoll_add(epoll, descriptor.number, token.rawValue), "watch a descriptor")
        }

        /// Reports the process's input as ready under `token`; false when it is something that epoll does not take, a file.
        package func watchStandardInput(as token: Token) -> Bool {
            linuxnet_epoll_add(epoll, STDIN_FILENO, token.rawValue) == 0
        }

        /// Stops reporting the process's input.
        package func forgetStandardInput() {
            _ = linuxnet_epoll_remove(epoll, STDIN_FILENO)
        }

        /// Stops reporting `descriptor`.
        public func forget(_ descriptor: borrowing FileDescriptor) {
            // One that is not watched is forgotten already.
            _ = linuxnet_epoll_remove(epoll, descriptor.number)
        }
    }

    private let epoll: FileDescriptor
    private let signals: SignalWatch?
    private var tokens = [UInt64](repeating: 0, count: Int(LINUXNET_BATCH))

    /// A loop that watches nothing yet. With `handlingSignals` the process's SIGTERM, SIGINT, SIGHUP and SIGUSR1 come to the
    /// participant; they and SIGPIPE no longer have their usual effect.
    public init(handlingSignals: Bool) throws(SystemCallError) {
        epoll = FileDescriptor(owning: try SystemCallError.check(linuxnet_epoll_open(), "open epoll"))
        signals = handlingSignals ? try SignalWatch() : nil
        if let signals { try registry.watch(signals.descriptor, as: .signals) }
    }

    /// Where descriptors are registered.
    public var registry: Registry { Registry(epoll: epoll.number) }

    /// Runs `participant` until it is finished.
    public func run<Participant: LoopParticipant & ~Copyable>(_ participant: inout Participant) throws(SystemCallError) {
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

    /// Hands over all that waits to be read when a timer is due. A process that was stopped or starved finds its timers due and what
    /// would have kept them from expiring unread; acting upon the timers first would take living peers for dead.
    private func readBeforeTimers<Participant: LoopParticipant & ~Copyable>(_ participant: inout Participant) throws(SystemCallError) {
        // Bounded, because senders could keep it up for ever.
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
        return Int(try SystemCallError.check(linuxnet_epoll_wait(epoll.number, &tokens, capacity, span), "wait for epoll"))
    }
}

/// SIGTERM, SIGINT, SIGHUP and SIGUSR1 as something to read.
private final class SignalWatch: Sendable {
    let descriptor: FileDescriptor

    init() throws(SystemCallError) {
        descriptor = FileDescriptor(owning: try SystemCallError.check(linuxnet_signals_open(), "open a signal descriptor"))
    }

    /// The number of the signal that arrived; nil when none did.
    func take() -> Int32? {
        let number = linuxnet_signals_read(descriptor.number)
        return number > 0 ? number : nil
    }
}
