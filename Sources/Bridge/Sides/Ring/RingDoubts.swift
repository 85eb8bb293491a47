import EngineKit

/// Signs that the ring may not be as its proxies see it.
package struct RingDoubts: Sendable {
    /// The native members whose return may have made members disallow nodes without announcing it, ascending.
    package var unconfirmedMerge: [UInt32]
    /// How long ago the proxies' last stall ended: zero while it lasts, and nil if there was none.
    package var timeSinceStall: Interval?

    package init(unconfirmedMerge: [UInt32] = [], timeSinceStall: Interval? = nil) {
        self.unconfirmedMerge = unconfirmedMerge
        self.timeSinceStall = timeSinceStall
    }
}
