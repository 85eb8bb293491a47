import Bridging
import EngineKit

/// Names the native members that compete for a stalled transition, long before `ElectionDeadlock` has the proof that
/// it needs to intervene.
struct MasterRivalry: Sendable {
    /// The members that have sent STARTTRANS since the last ENDTRANS.
    private var masters: Set<UInt32> = []
    private var isStalled = false
    /// When the transition counts as stalled or, once it does, when the evidence expires.
    private(set) var deadline: Instant?
    /// The masters as last reported.
    var reported: [UInt32] = []

    /// Longer than a master waits for a dead member.
    private static let stallTime = Interval.seconds(5)
    /// Waiting members query their master twice in this time.
    private static let memory = Interval.seconds(30)

    mutating func noteStart(by master: UInt32, at now: Instant) {
        masters.insert(master)
        isStalled = false
        deadline = now + Self.stallTime
    }

    /// `members` were heard to wait for each other, so any other master has given way.
    mutating func noteDeadlock(of members: Set<UInt32>, at now: Instant) {
        masters = members
        isStalled = true
        deadline = now + Self.memory
    }

    mutating func end() {
        masters.removeAll()
        isStalled = false
        deadline = nil
    }

    /// The masters of the transition if it is stalled at `now`.
    mutating func stalledMasters(at now: Instant) -> Set<UInt32> {
        if let deadline, deadline <= now {
            if isStalled { end() } else { noteDeadlock(of: masters, at: now) }
        }
        return isStalled ? masters : []
    }
}

extension LegacySide {
    mutating func reportRivalMasters(at now: Instant) {
        guard rivalry.deadline != nil || !rivalry.reported.isEmpty else { return }
        // The successor of a dead master is no rival.
        let masters = rivalry.stalledMasters(at: now).filter { natives[$0] != nil }.sorted()
        let rivals = masters.count > 1 ? masters : []
        guard rivals != rivalry.reported else { return }
        rivalry.reported = rivals
        reports.append(.rivalMasters(rivals))
    }
}
