import Testing
import WireFormat

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

extension ARPWatch {
    fileprivate mutating func process(_ bytes: [UInt8], time: Int64) {
        guard let message = bytes.withUnsafeBytes({ ARPMessage($0, at: 0) }) else { return }
        process(message, at: Moment(time: time))
    }
}

@Suite struct ARPWatchTests {
    private static func packet(isRequest: Bool) -> [UInt8] {
        let (asker, target): ([UInt8], [UInt8]) = ([2, 0, 0, 0, 0, 1, 10, 0, 0, 1], [2, 0, 0, 0, 0, 2, 10, 0, 0, 2])
        return [0, 1, 8, 0, 6, 4, 0] + (isRequest ? [1] + asker + target : [2] + target + asker)
    }

    @Test func spellsPastTheLimitAreCounted() {
        var watch = ARPWatch()
        for spell in Int64(0)..<300 {
            for (second, isRequest) in [(0, true), (0, false), (1, true)] as [(Int64, Bool)] {
                watch.process(Self.packet(isRequest: isRequest), time: (10 * spell + second) * Span.second)
            }
        }
        #expect(watch.omitted > 0 && watch.omitted + watch.repeats.values.flatMap(\.all).count == 300)
    }

    /// Only a complete request counts, and only if it repeats an answered one after a second.
    @Test(arguments: UInt64(1)...20) func countsTheRequestsThatRepeatAnAnsweredOne(seed: UInt64) {
        var state = seed
        func draw(_ count: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % count
        }
        var (watch, time, isAnswered, expected) = (ARPWatch(), Span.second, false, 0)
        func take(_ bytes: [UInt8]) { watch.process(bytes, time: time) }
        for _ in 0..<200 {
            let seconds = Int64(1 + draw(3))
            time += seconds * Span.second
            take(Self.packet(isRequest: true))
            if isAnswered, seconds == 1 { expected += 1 }
            isAnswered = draw(2) == 0
            take(Array(Self.packet(isRequest: false).prefix(isAnswered ? 28 : draw(28))))
            take((0..<draw(64)).map { _ in UInt8(draw(256)) })
        }
        #expect(expected > 0 && watch.repeats.values.flatMap(\.all).map(\.count).reduce(0, +) == expected)
        #expect(watch.repeats.keys.map { "\($0.source) \($0.destination)" } == ["10.0.0.1 10.0.0.2"])
    }
}
