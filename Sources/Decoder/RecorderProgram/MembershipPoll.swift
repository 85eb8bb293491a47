import EngineKit
import Glibc
import LinuxRuntime
import Synchronization

/// Polls corosync's membership on a separate thread, so that a hung daemon causes no packet loss.
final class MembershipPoll: Sendable {
    /// Raised when `take` has a new state.
    let wakeUp: WakeUp

    private let states = Mutex<[MembershipState]>([])

    /// No change is missed between two polls, because every new ring has a new id.
    private static let seconds: UInt32 = 2

    /// Polls until the process ends.
    init() throws(SystemCallError) {
        wakeUp = try WakeUp()
        try BackgroundThread.start { [self] in
            var last: MembershipState?
            while true {
                let state = MembershipState.ask()
                if state != last {
                    last = state
                    states.withLock { $0.append(state) }
                    wakeUp.raise()
                }
                sleep(Self.seconds)
            }
        }
    }

    /// The states since the last call. Each differs from the one before it.
    func take() -> [MembershipState] {
        wakeUp.wait(atMost: .seconds(0))
        return states.withLock { states in
            defer { states = [] }
            return states
        }
    }
}
