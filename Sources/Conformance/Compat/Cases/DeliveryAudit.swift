/// Compares what the clients of a group receive with what they have sent.
///
/// Every delivered message must have been sent, and must arrive once and in its sender's order. A client may miss
/// messages only while its own membership lacks the sender. A loss shows when a later message of the sender arrives.
struct DeliveryAudit {
    /// One client process. A node that restarts has a new one.
    struct Client: Hashable {
        var node: UInt32
        var start: Int
    }

    private struct Receiver {
        var view: [UInt32] = []
        /// The number of the latest message from each sender.
        var latest: [Client: Int] = [:]
        /// The number of the first message of each sender that still has to arrive.
        var due: [Client: Int] = [:]
    }

    private(set) var deliveries = 0
    private var origins: [DeliveryLog.Message: (sender: Client, number: Int)] = [:]
    private var counts: [Client: Int] = [:]
    private var receivers: [Client: Receiver] = [:]

    /// Whether these messages differ from each other and from all earlier ones, despite their short hash.
    func canTellApart(_ messages: [DeliveryLog.Message]) -> Bool {
        Set(messages).count == messages.count && messages.allSatisfy { origins[$0] == nil }
    }

    /// How many of its own messages a client has yet to receive.
    func backlog(of client: Client) -> Int {
        receivers[client]?.due[client].map { counts[client, default: 0] + 1 - $0 } ?? 0
    }

    mutating func recordSending(_ messages: [DeliveryLog.Message], by sender: Client) {
        let first = counts[sender, default: 0] + 1
        counts[sender, default: 0] += messages.count
        for (message, number) in zip(messages, first...) { origins[message] = (sender, number) }
        let view = receivers[sender]?.view ?? []
        for (client, receiver) in receivers where view.contains(client.node) && receiver.view.contains(sender.node) {
            receivers[client]?.due[sender] = receiver.due[sender] ?? first
        }
    }

    /// Records a delivery, and returns what is wrong with it.
    mutating func problem(with entry: DeliveryLog.Entry, at client: Client) -> String? {
        var receiver = receivers.removeValue(forKey: client) ?? Receiver()
        defer { receivers[client] = receiver }
        switch entry {
        case .view(let nodes):
            receiver.view = nodes
            receiver.due = receiver.due.filter { nodes.contains($0.key.node) }
        case .message(let message):
            guard let (sender, number) = origins[message] else {
                return "has received a corrupted message of \(message.length) bytes from node \(message.sender)"
            }
            guard number > receiver.latest[sender, default: 0] else {
                return "has received a message of node \(sender.node) twice or out of order"
            }
            if let due = receiver.due[sender], number > due {
                return "has lost \(number - due) of the messages of node \(sender.node), which stayed in its CPG group"
            }
            receiver.latest[sender] = number
            if receiver.view.contains(sender.node) { receiver.due[sender] = number + 1 }
            deliveries += 1
        }
        return nil
    }
}
