import Glibc
import TotemWire
import WireFormat

extension TextBuffer {
    /// The attributes that summarise a Pacemaker message, in the order in which they are shown: the operation, and its
    /// target.
    private static let attributes: [StaticString] = [
        " crm_task=\"", " cib_op=\"", " cib_section=\"", " st_op=\"", " st_target=\"", " st_device_action=\"",
        " st_delegate=\"",
        " task=\"",
        " attr_name=\"", " attr_value=\"",
    ]

    /// How much of the XML is searched for them: the most that Pacemaker sends uncompressed.
    private static let searchedBytes = 128 << 10

    /// Appends a one-line summary with the sender, the recipient and the message.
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
        guard !message.text.isEmpty else { return }
        append(":")
        message.text.prefix(Self.searchedBytes).withUnsafeBytes { text in
            for attribute in Self.attributes {
                guard let value = PacemakerMessage.value(of: attribute, in: text) else { continue }
                // Without the quotation mark.
                append(
                    foreign: UnsafeRawBufferPointer(start: attribute.utf8Start, count: attribute.utf8CodeUnitCount - 1)
                )
                append(foreign: value)
            }
        }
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
