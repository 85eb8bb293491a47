import CmanWire
import EngineKit

/// Counts the membership messages that the native members have sent to the group.
package struct LegacyTally: Sendable {
    package private(set) var hellos: [UInt32: Int] = [:]
    /// The messages that begin a change of the membership.
    package private(set) var changes = 0
    package private(set) var lastChange: Instant?

    mutating func count(_ message: CmanBody, from sender: UInt32, at now: Instant) {
        switch message {
        case .hello: hellos[sender, default: 0] += 1
        case .leave, .nodeDown, .startTrans:
            changes += 1
            lastChange = now
        default: break
        }
    }
}
