import EngineKit
import Testing

@testable import RingRelay

@Suite struct TokenRotationTests {
    @Test func copiesAndNewRingsAreNoRounds() {
        func at(_ milliseconds: Int64) -> Instant { .zero + .milliseconds(milliseconds) }
        var rotation = TokenRotation()
        rotation.arrive(at: at(0))
        rotation.leave()
        rotation.arrive(at: at(4))
        // A retransmission, because the sender had no sign that the token had arrived.
        rotation.arrive(at: at(5))
        rotation.leave()
        rotation.arrive(at: at(10))
        #expect(rotation.histogram.sum == .milliseconds(10) && rotation.histogram.counts.reduce(0, +) == 2)
        rotation.leave()
        rotation.restart()
        rotation.arrive(at: at(1000))
        #expect(rotation.histogram.sum == .milliseconds(10))
    }
}
