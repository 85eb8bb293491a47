import Glibc
import TotemWire
import WireFormat

extension TextBuffer {
    private static let shownPacemakerItems = 4

    /// Appends the sender and the recipient.
    mutating func append(_ message: PacemakerMessage) {
        append("Pacemaker: ")
        message.sender.name.withUnsafeBytes { append(foreign: $0) }
        append(" to ")
        let host = message.host.name
        if host.isEmpty { append("all") } else { host.withUnsafeBytes { append(foreign: $0) } }
        if message.isCompressed != 0 {
            append(", ", message.textSize)
            append(" bytes of XML in bzip2")
        }
    }

    /// Appends the operation and the first items. Failures come first, so that a long list does not hide them.
    mutating func append(_ content: PacemakerContent, in xml: UnsafeRawBufferPointer) {
        append(":")
        append(content.heading, in: xml)
        var shown = 0
        for pass in 0..<2 {
            for item in content.items where (item.outcome == .failed) == (pass == 0) {
                guard shown < Self.shownPacemakerItems else { break }
                if shown > 0 { append(";") }
                append(item, in: xml)
                shown += 1
            }
        }
        guard shown < content.items.count else { return }
        append("; and ", content.items.count - shown)
        append(" more")
    }

    private mutating func append(_ heading: PacemakerContent.Heading, in xml: UnsafeRawBufferPointer) {
        guard let (attribute, operation) = heading.operation else { return }
        append(attribute, operation, in: xml)
        // A section can be an XPath, which may select a password by its value.
        if let section = heading.section, let end = xml.offset(of: "@value", in: section) {
            append("cib_section", ByteRange(start: section.start, count: end - section.start), in: xml)
            append("...")
        } else {
            append("cib_section", heading.section, in: xml)
        }
        // Every message of the controller has a feature set, but a join depends on it.
        if xml.offset(of: "join_", in: operation) != nil { append("feature_set", heading.featureSet, in: xml) }
        append("schema", heading.schema, in: xml)
    }

    /// Leaves out the exit reason, in which an agent can quote its parameters.
    private mutating func append(_ item: PacemakerItem, in xml: UnsafeRawBufferPointer) {
        switch item.kind {
        case .resource:
            append("resource", item.resource, in: xml)
            append("action", item.action, in: xml)
            append("node", item.node, in: xml)
        case .fencing:
            append("st_target", item.node, in: xml)
            append("st_device_action", item.action, in: xml)
            append("st_delegate", item.delegate, in: xml)
        case .attribute:
            append("attr_name", item.attribute, in: xml)
            append("attr_value", item.value, in: xml)
            append("node", item.node, in: xml)
        case .join, .reply: break
        }
        guard let outcome = item.outcome else { return }
        append(" result=")
        append(outcome.name)
        if outcome != .pending, let code = item.returnCode, code.value != 0 { append("rc", code.range, in: xml) }
    }

    private mutating func append(_ name: StaticString, _ value: ByteRange?, in xml: UnsafeRawBufferPointer) {
        guard let value else { return }
        append(" ")
        append(name)
        append("=")
        append(foreign: UnsafeRawBufferPointer(rebasing: xml[value.range]))
    }
}

extension PacemakerMessage {
    /// The value of the first attribute in `text` that begins with `attribute`, which is a blank, the name, `=` and a
    /// quotation mark.
    package static func value(of attribute: StaticString, in text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        guard let base = text.baseAddress else { return nil }
        let count = attribute.utf8CodeUnitCount
        var rest = text[...]
        while let blank = rest.firstIndex(of: UInt8(ascii: " ")), blank + count <= text.count {
            rest = text[(blank + 1)...]
            guard memcmp(base + blank, attribute.utf8Start, count) == 0 else { continue }
            let value = text[(blank + count)...].prefix { $0 != UInt8(ascii: "\"") }
            return UnsafeRawBufferPointer(rebasing: value)
        }
        return nil
    }
}
