import EngineKit
import Testing

@testable import Simulation

/// Feeds the judge of silent losses right and wrong histories.
@Suite struct ClientViewsTests {
    private static let receiver = ProcessID(host: 5, incarnation: 1)

    private static func label(_ number: Int) -> MessageLabel { MessageLabel(host: 0, incarnation: 1, number: number) }

    /// Messages 1 to 4 are sent just after the first event of `history`. In it, `+` and `-` are the sender's arrival
    /// and departure, a digit is a delivery, and `x` is the receiver's expulsion.
    private func judge(_ history: String, isFinal: Bool = true) -> ClientViews.Verdict {
        var views = ClientViews()
        for (second, symbol) in history.enumerated() {
            if symbol == "x" { views.expel(Self.receiver) }
            let change: ClientViews.Sight = symbol == "+" ? .appeared : .left
            let sight = symbol.wholeNumberValue.map { ClientViews.Sight.received(Self.label($0)) } ?? change
            views.note(sight, of: 1, by: Self.receiver, at: .zero + .seconds(Int64(second)))
        }
        let time = Instant.zero + .milliseconds(1)
        let sendings = (1...4).map {
            ClientViews.Sending(label: Self.label($0), time: time)
        }
        return views.judge(sendings, of: 1, at: Self.receiver, isFinal: isFinal)
    }

    @Test(arguments: ["+1234", "+1-+4", "+1-4", "+12-", "+-+34", "-+34", "+1x4", ""])
    func anAnnouncedLossPasses(history: String) { #expect(judge(history).silent.isEmpty) }

    @Test(
        arguments: [
            ("+14", [2, 3]), ("+13-+4", [2]), ("+1-+24", [3]), ("+123", [4]), ("+234", [1]), ("+1+34", [2]),
            ("+", [1, 2, 3, 4]), ("+13x", [2]),
        ] as [(String, [Int])]
    )
    func aMissingEarlyOrLateNoticeFails(history: String, silent: [Int]) {
        #expect(judge(history).silent == silent.map(Self.label))
    }

    @Test func nothingExcusesASilentHole() {
        #expect(judge("+13", isFinal: false).silent == [Self.label(2)])
        #expect(judge("+24").silent == [Self.label(1), Self.label(3)])
    }

    @Test func aHoleLiesBetweenTwoDeliveries() {
        #expect(["+1-+4", "+-+23-"].map { judge($0).hasHole } == [true, false])
    }
}
