import EngineKit
import Simulation

/// What the nodes of a bridged cluster said to all and heard.
struct MessageRecord {
    /// A message that everybody has to get who was there when it was sent.
    private struct Awaited {
        var label: MessageLabel
        var receivers: [ProcessID]
    }

    private static let port: UInt8 = 20

    private var history: LegacyHistory
    private var incarnations: [Int]
    private var numbers: [Int]
    private var isLiving: [Bool]
    private var awaited: [Awaited] = []
    private var heard: Set<Delivery> = []

    private struct Delivery: Hashable {
        var label: MessageLabel
        var receiver: ProcessID
    }

    init(nodes: [UInt32]) {
        history = LegacyHistory(nodeIDs: nodes)
        incarnations = nodes.map { _ in 0 }
        numbers = nodes.map { _ in 0 }
        isLiving = nodes.map { _ in false }
    }

    private func process(_ node: Int) -> ProcessID { ProcessID(host: node, incarnation: incarnations[node]) }

    /// A node starts anew.
    mutating func begin(_ node: Int) {
        incarnations[node] += 1
        numbers[node] = 0
        isLiving[node] = true
    }

    /// A node ended.
    mutating func end(_ node: Int) { isLiving[node] = false }

    /// What `node` says next.
    func next(from node: Int) -> MessageLabel { MessageLabel(host: node, incarnation: incarnations[node], number: numbers[node] + 1) }

    /// The node is about to say it: one that is alone hears itself at once.
    mutating func send(_ label: MessageLabel, at time: Instant) {
        history.add(.sent(label, port: Self.port, target: 0, members: []), of: label.process, at: time)
    }

    /// The node could say it; `isWhole` tells whether everybody was there.
    mutating func accept(_ label: MessageLabel, isWhole: Bool) {
        let sender = Int(label.host)
        numbers[sender] += 1
        guard isWhole else { return }
        awaited.append(Awaited(label: label, receivers: isLiving.indices.filter { $0 != sender && isLiving[$0] }.map(process)))
    }

    /// A node heard something; nil where no node has said it so.
    mutating func deliver(_ label: MessageLabel?, to node: Int, at time: Instant) {
        guard let label else { return history.add(.deliveredDamaged(from: 0), of: process(node), at: time) }
        history.add(.delivered(label, port: Self.port, isUnicast: false), of: process(node), at: time)
        heard.insert(Delivery(label: label, receiver: process(node)))
    }

    /// What came twice, out of order or damaged, and with `expectsAll` also what did not come though everybody was there.
    func violations(expectsAll: Bool) -> [Violation] {
        let violations = LegacyInvariants.deliveryViolations(of: history)
        guard expectsAll else { return violations }
        let living = Set(isLiving.indices.filter { isLiving[$0] }.map(process))
        let lost = awaited.filter { living.contains($0.label.process) }.flatMap { message in
            message.receivers.filter { living.contains($0) && !heard.contains(Delivery(label: message.label, receiver: $0)) }
                .map { Violation("nothing is lost", "\(message.label) never reached \($0)") }
        }
        return violations + lost
    }
}
