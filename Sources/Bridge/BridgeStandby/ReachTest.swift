import EngineKit

/// Finds the legacy members that hear the standby and are heard by it, by asking each for several HELLOs at once
/// (docs/internals/standby-design.md#a-bridge-that-has-lost-one-side).
package struct ReachTest {
    /// Regular HELLOs also arrive through a one-way cut, but not so many within one period.
    package static let requests = 4

    /// The members that answered all requests of the last test.
    private(set) var reached: Set<UInt32> = []
    /// The HELLOs of each member in the running test.
    private var hellos: [UInt32: Int] = [:]
    private var began: Instant
    private var isRoutine = true
    private var wasAnsweredByAll = true
    private var unansweredTests = 0

    /// It leaves the active bridge the time for its own requests, whose answers look the same.
    private static let shortestPause = StandbyMachine.period * 6
    /// In HELLO periods.
    private static let routinePause: Int64 = 6
    /// They outlast a transition, in which no member answers.
    private static let mostUnansweredTests = 6

    /// Why the active bridge may have lost the legacy side.
    enum Doubt {
        /// A member waits for an acknowledgement, and drops the proxies within seconds unless it gets one.
        case retransmission
        case silence
    }

    init(at now: Instant) { began = now }

    /// Whether the members do not hear this host.
    var isUnheard: Bool { unansweredTests >= Self.mostUnansweredTests }

    /// The members that the active bridge should reach too, for a moment after a test that had a reason.
    func challenge(at now: Instant) -> [UInt32]? {
        let isRecent = hellos.isEmpty && now - began < StandbyMachine.period * 3
        return isRecent && !isRoutine && !reached.isEmpty ? reached.sorted() : nil
    }

    mutating func presumeUnheard() { unansweredTests = Self.mostUnansweredTests }

    mutating func noteHello(from node: UInt32) { hellos[node]? += 1 }

    /// Ends a running test whose answers are due.
    mutating func advance(to now: Instant) {
        guard !hellos.isEmpty, now - began >= StandbyMachine.period else { return }
        reached = Set(hellos.filter { $0.value >= Self.requests }.keys)
        wasAnsweredByAll = reached.count == hellos.count
        unansweredTests = hellos.values.contains { $0 > 1 } ? 0 : unansweredTests + 1
        hellos = [:]
    }

    /// Returns whether a test of `members` is due, and has begun.
    mutating func begin(with members: Set<UInt32>, doubt: Doubt?, helloPeriod: Interval, at now: Instant) -> Bool {
        // A kernel that does not answer may be queueing the requests (cnxman.c:751-764@cman-kernel).
        let pause =
            switch doubt {
            case .retransmission where wasAnsweredByAll: Self.shortestPause
            case nil where unansweredTests == 0: helloPeriod * Self.routinePause
            default: helloPeriod
            }
        // The active bridge does not repeat a routine test.
        let isUrgent = doubt == .retransmission && wasAnsweredByAll && isRoutine
        guard hellos.isEmpty, !members.isEmpty, isUrgent || now - began >= max(pause, Self.shortestPause) else {
            return false
        }
        hellos = Dictionary(uniqueKeysWithValues: members.map { ($0, 0) })
        began = now
        isRoutine = doubt == nil
        return true
    }
}
