import EngineKit
import Testing

@testable import NodeProgram

@Suite struct MeasurementTests {
    /// What was sent before may still be on its way round the ring.
    @Test func onlyItsOwnMessagesCount() {
        func measurement(_ number: UInt64, size: Int = 20) -> Measurement {
            Measurement(.throughput, number: number, group: "g", count: 3, size: size, at: .zero)
        }
        let running = measurement(2)
        #expect(running.payload.count == 20)
        #expect(running.payload.withUnsafeBytes { running.isPart($0) })
        #expect(!measurement(1).payload.withUnsafeBytes { running.isPart($0) })
        #expect(!measurement(2, size: 21).payload.withUnsafeBytes { running.isPart($0) })
        #expect(!Array("TAG-1; and what follows".utf8.prefix(20)).withUnsafeBytes { running.isPart($0) })
    }
}
