import WireFormat

/// The events delivered to a member of a group, in order.
package struct DeliveryLog: Sendable {
    /// A message, as its receivers identify it.
    package struct Message: Hashable, Sendable, CustomStringConvertible {
        package var sender: UInt32
        package var length: Int
        /// FNV-1a of its content.
        package var hash: UInt32

        package init(sender: UInt32, content: UnsafeRawBufferPointer) {
            var hash = FNV32()
            if let start = content.baseAddress?.assumingMemoryBound(to: UInt8.self) {
                // An iterator costs ten times as much in a debug build.
                let end = start + content.count
                var place = start
                while place != end {
                    hash.add(UInt32(place.pointee))
                    place += 1
                }
            }
            self.init(sender: sender, length: content.count, hash: hash.value)
        }

        package init(sender: UInt32, length: Int, hash: UInt32) {
            self.sender = sender
            self.length = length
            self.hash = hash
        }

        package var description: String { "\(sender):\(length):\(String(hash, radix: 16))" }
    }

    /// One delivered event.
    package enum Entry: Hashable, Sendable {
        case message(Message)
        /// Nodes that now have a process in the group.
        case view([UInt32])
    }

    package var entries: [Entry] = []

    package init(entries: [Entry] = []) { self.entries = entries }

    /// The last membership of the group.
    package var view: [UInt32] {
        for case .view(let nodes) in entries.reversed() { return nodes }
        return []
    }

    /// The messages from entry `start` on.
    package func messages(since start: Int) -> [Message] {
        entries[min(start, entries.count)...].compactMap { entry in
            if case .message(let message) = entry { return message }
            return nil
        }
    }

    /// The membership in effect before entry `start`, and all later ones.
    package func views(around start: Int) -> [[UInt32]] {
        var views: [[UInt32]] = [[]]
        for (index, entry) in entries.enumerated() {
            guard case .view(let nodes) = entry else { continue }
            if index < start { views = [nodes] } else { views.append(nodes) }
        }
        return views
    }

    /// How the entries from `start` on contradict those of `other` from `otherStart` on, or nil. Members that saw the
    /// same memberships must have received the same messages between them. Any two members must have received their
    /// common messages in the same order.
    package func contradiction(since start: Int, with other: DeliveryLog, since otherStart: Int) -> String? {
        var own = Array(entries.dropFirst(start))
        var others = Array(other.entries.dropFirst(otherStart))
        if views(around: start) != other.views(around: otherStart) {
            let common = Set(messages(since: start)).intersection(other.messages(since: otherStart)).map(Entry.message)
            let shared = Set(common)
            own = own.filter { shared.contains($0) }
            others = others.filter { shared.contains($0) }
        }
        guard own != others else { return nil }
        let place = zip(own, others).prefix { $0 == $1 }.count
        func next(_ list: [Entry]) -> String {
            switch list.dropFirst(place).first {
            case .message(let message)?: "message \(message)"
            case .view(let nodes)?: "membership \(nodes)"
            case nil: "nothing"
            }
        }
        return "delivery \(place + 1) is \(next(own)) on one and \(next(others)) on the other"
    }
}
