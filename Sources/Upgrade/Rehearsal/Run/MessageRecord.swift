import EngineKit
import Simulation

/// Records the broadcasts that the nodes of a bridged cluster sent and received.
struct MessageRecord {
    /// A message that must reach every node that was running when it was sent.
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

    /// A node starts or restarts.
    mutating func begin(_ node: Int) {
        incarnations[node] += 1
        numbers[node] = 0
        isLiving[node] = true
    }

    /// A node has stopped.
    mutating func end(_ node: Int) { isLiving[node] = false }

    /// The label of the next message from `node`.
    func next(from node: Int) -> MessageLabel {
        MessageLabel(host: node, incarnation: incarnations[node], number: numbers[node] + 1)
    }

    /// Call before sending, because a node that is alone delivers its message at once.
    mutating func send(_ label: MessageLabel, at time: Instant) {
        history.add(.sent(label, port: Self.port, target: 0, members: []), of: label.process, at: time)
    }

    /// Records that the engine accepted the message. `isWhole` is whether all running nodes formed one membership.
    mutating func accept(_ label: MessageLabel, isWhole: Bool) {
        let sender = Int(label.host)
        numbers[sender] += 1
        guard isWhole else { return }
        awaited.append(
            Awaited(label: label, receivers: isLiving.indices.filter { $0 != sender && isLiving[$0] }.map(process))
        )
    }

    /// Records a delivery. `label` is nil for a damaged message.
    mutating func deliver(_ label: MessageLabel?, to node: Int, at time: Instant) {
        guard let label else { return history.add(.deliveredDamaged(from: 0), of: process(node), at: time) }
        history.add(.delivered(label, port: Self.port, isUnicast: false), of: process(node), at: time)
        heard.insert(Delivery(label: label, receiver: process(node)))
    }

    /// Duplicated, reordered and damaged messages. With `expectsAll`, also those that were lost although the membership
    /// was complete.
    func violations(expectsAll: Bool) -> [Violation] {
        let violations = LegacyInvariants.deliveryViolations(of: history)
        guard expectsAll else { return violations }
        let living = Set(isLiving.indices.filter { isLiving[$0] }.map(process))
        let lost = awaited.filter { living.contains($0.label.process) }.flatMap { message in
            message.receivers.filter {
                living.contains($0) && !heard.contains(Delivery(label: message.label, receiver: $0))
            }
            .map { Violation("nothing is lost", "\(message.label) never reached \($0)") }
        }
        return violations + lost
    }
}
