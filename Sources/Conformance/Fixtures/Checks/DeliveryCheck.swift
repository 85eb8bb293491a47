/// Compares the messages that packets carry with what programs received, in order, by length and content.
struct DeliveryCheck {
    /// A program need not have received a message sent within this many seconds of its exit.
    private static let ending = 0.1

    let timeline: CaptureTimeline
    /// The memberships that nodes reported, which show whether a node was ever alone.
    let views: [MembershipView]

    func outcome(_ expected: [Reception]) -> CheckOutcome {
        guard expected.contains(where: { !$0.messages.isEmpty }) else {
            return .skipped("no program received anything")
        }
        var compared = 0
        var local = 0
        for reception in expected {
            let messages = timeline.messages(for: reception)
            let uncaptured = Self.uncaptured(reception.messages, messages)
            // A library of an earlier release has no such marks.
            if !reception.uncaptured.isEmpty, reception.uncaptured != uncaptured {
                return .failed("\(reception.receiver): the uncaptured messages are \(uncaptured), not those listed")
            }
            if timeline.missingMessages > 0 {
                // Messages that the capture lost cannot be checked. Those that it holds must have been received, in the
                // same order.
                if let lost = Self.firstOutOfOrder(messages.map(\.message), in: reception.messages) {
                    return .failed("\(reception.receiver) did not receive \(lost.line) in the order of the packets")
                }
                compared += messages.count
                continue
            }
            switch compare(reception, messages) {
            case .failure(let difference): return .failed("\(reception.receiver), \(difference.text)")
            case .success(let count):
                compared += count
                local += reception.messages.count - count
            }
        }
        var text = "\(compared) messages received by \(expected.count) programs"
        if local > 0 { text += ", \(local) of their own while they were alone" }
        if timeline.missingMessages > 0 {
            text += "; the capture lacks \(timeline.missingMessages) packets of the sequence"
        }
        return .passed(text)
    }

    /// The positions, from 1, of the `received` messages that the packets do not carry.
    static func uncaptured(_ received: [DeliveredMessage], _ carried: [DeliveryTimeline.Delivery]) -> [UInt32] {
        var rest = carried[...]
        return zip(UInt32(1)..., received).compactMap { position, message in
            guard let next = rest.first, agree(next.message, message) else { return position }
            rest.removeFirst()
            return nil
        }
    }

    private struct Difference: Error {
        var text: String
    }

    /// The number of received messages that the packets carry. Any others must be the receiver's own, from a time when
    /// it was alone.
    private func compare(_ reception: Reception, _ messages: [DeliveryTimeline.Delivery]) -> Result<Int, Difference> {
        // A processor that is alone delivers its messages to itself, with nothing on the network.
        let wasAlone = views.contains { $0.node == reception.node && $0.members == [reception.node] }
        var rest = messages[...]
        for (index, received) in reception.messages.enumerated() {
            if let next = rest.first, Self.agree(next.message, received) {
                rest = rest.dropFirst()
            } else if !wasAlone || received.sender != reception.node {
                let carried = rest.first.map { "the packets carry \($0.message.line)" } ?? "the packets do not carry it"
                return .failure(Difference(text: "message \(index + 1): received \(received.line), \(carried)"))
            }
        }
        if let more = rest.first, more.at < (reception.until ?? .infinity) - Self.ending {
            return .failure(
                Difference(
                    text: "received \(reception.messages.count) messages, the packets also carry \(more.message.line)"
                )
            )
        }
        return .success(messages.count - rest.count)
    }

    /// The first of `messages` that does not follow its predecessors in `received`.
    private static func firstOutOfOrder(_ messages: [DeliveredMessage], in received: [DeliveredMessage])
        -> DeliveredMessage?
    {
        var rest = received[...]
        for message in messages {
            guard let place = rest.firstIndex(where: { agree(message, $0) }) else { return message }
            rest = rest[(place + 1)...]
        }
        return nil
    }

    /// Whether both are the same message. A program that listens on several ports does not report which port received a
    /// message.
    private static func agree(_ carried: DeliveredMessage, _ received: DeliveredMessage) -> Bool {
        var carried = carried
        if received.place == DeliveredMessage.anyPlace { carried.place = DeliveredMessage.anyPlace }
        return carried == received
    }
}
