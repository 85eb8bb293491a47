/// Numbered messages: `TAG-<number>;`, padded with bytes of which each is its own offset. The `load` command of
/// `ringbridge node` sends the same.
package struct Load: Sendable {
    package var tag: String
    package var count: Int
    package var size: Int

    package init(tag: String, count: Int, size: Int) {
        self.tag = tag
        self.count = count
        self.size = size
    }

    private static let ascending = Array(UInt8.min...UInt8.max)

    /// The content of each message, in order.
    package var contents: [[UInt8]] {
        var padding: [UInt8] = []
        while padding.count < size { padding += Self.ascending }
        padding.removeLast(padding.count - size)
        return (0..<count).map { index in
            let text = Array("\(tag)-\(index + 1);".utf8.prefix(size))
            var content = padding
            content.replaceSubrange(0..<text.count, with: text)
            return content
        }
    }

    /// What every member must receive, in order.
    package func messages(of sender: UInt32) -> [DeliveryLog.Message] {
        contents.map { $0.withUnsafeBytes { DeliveryLog.Message(sender: sender, content: $0) } }
    }
}
