import EngineKit
import Testing

@testable import Compat

@Suite struct DeliveryAuditTests {
    private let sent = Load(tag: "t", count: 20, size: 30).messages(of: 1)
    private var entries: [DeliveryLog.Entry] { sent.map(DeliveryLog.Entry.message) }

    private func problem(_ entries: [DeliveryLog.Entry]) -> String {
        let sender = DeliveryAudit.Client(node: 1, start: 1)
        let receiver = DeliveryAudit.Client(node: 2, start: 2)
        var audit = DeliveryAudit()
        for client in [sender, receiver] { _ = audit.problem(with: .view([1, 2]), at: client) }
        audit.recordSending(sent, by: sender)
        #expect(audit.backlog(of: sender) == sent.count && !audit.canTellApart([sent[3]]))
        return entries.compactMap { audit.problem(with: $0, at: receiver) }.first ?? "none"
    }

    @Test(arguments: 0..<8 as Range<UInt64>)
    func everyKindOfWrongDeliveryIsFound(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let place = Int.random(in: 0..<sent.count - 1, using: &random)
        func changed(_ change: (inout [DeliveryLog.Entry]) -> Void) -> String {
            var entries = entries
            change(&entries)
            return problem(entries)
        }
        #expect(problem(entries) == "none")
        #expect(changed { $0.remove(at: place) }.hasPrefix("has lost 1 "))
        #expect(changed { $0.insert($0[place], at: place) }.contains("twice"))
        #expect(changed { $0.swapAt(place, place + 1) } != "none")
        #expect(changed { $0[place] = .message(.init(sender: 1, length: 30, hash: 0)) }.contains("corrupted"))
    }

    @Test func onlyTheSendersAbsenceExcusesAGap() {
        let absence: [DeliveryLog.Entry] = [entries[0], .view([2]), .view([1, 2]), entries[5]]
        #expect(problem(absence) == "none")
        #expect(problem(absence + [entries[7]]).hasPrefix("has lost 1 "))
        #expect(problem([entries[0], .view([1, 2, 3]), entries[5]]).hasPrefix("has lost 4 "))
        #expect(problem([entries[1]]).hasPrefix("has lost 1 "))
    }
}
