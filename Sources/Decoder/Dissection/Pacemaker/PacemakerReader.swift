import WireFormat

/// Gives the analysis the values of the `pacemaker.*` fields, without a tree of fields.
package struct PacemakerReader {
    /// A resource action that has ended.
    package struct Action {
        package var resource: String
        package var name: String
        package var node: String
        package var status: Int
        package var hasFailed: Bool
    }

    package struct Message {
        package var operation: String
        package var featureSet: String?
        package var schema: String?
        package var actions: [Action]
    }

    private static let textLimit = 255
    private var content = PacemakerContent()

    package init() {}

    /// Nil if the XML is malformed, or names no operation.
    package mutating func read(_ xml: UnsafeRawBufferPointer) -> Message? {
        func text(_ range: ByteRange?) -> String? {
            range.map { String(decoding: xml[$0.range].prefix(Self.textLimit), as: UTF8.self) }
        }
        guard (try? content.read(xml, ByteRange(start: 0, count: xml.count))) != nil,
            let operation = text(content.heading.operation?.value)
        else { return nil }
        let actions: [Action] = content.items.compactMap { item in
            guard item.outcome == .ok || item.outcome == .failed, let resource = text(item.resource),
                let name = text(item.action), let node = text(item.node), let status = item.returnCode?.value
            else { return nil }
            return Action(
                resource: resource,
                name: name,
                node: node,
                status: status,
                hasFailed: item.outcome == .failed
            )
        }
        return Message(
            operation: operation,
            featureSet: text(content.heading.featureSet),
            schema: text(content.heading.schema),
            actions: actions
        )
    }
}
