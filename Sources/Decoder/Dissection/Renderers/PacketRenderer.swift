/// Formats dissected packets as text, one at a time.
public protocol PacketRenderer {
    /// Appends the text before the first packet.
    mutating func begin(to text: inout TextBuffer)
    mutating func append(_ packet: Dissection, to text: inout TextBuffer)
    /// Flushes any pending text, because the next packet may not arrive soon.
    mutating func pause(to text: inout TextBuffer)
    /// Appends the text after the last packet.
    mutating func end(to text: inout TextBuffer)
    /// Whether it shows the frame's bytes or all its headers, which requires `PacketDissector.keepsFrames`.
    var needsFrames: Bool { get }
    /// The parts of a packet that it shows, apart from `references`.
    var interest: Interest { get }
    /// The names that it looks up. A field is found only if it is in the dissector's `selection`.
    var references: [FieldReference] { get }
}

extension PacketRenderer {
    public mutating func begin(to text: inout TextBuffer) {}
    public mutating func pause(to text: inout TextBuffer) {}
    public mutating func end(to text: inout TextBuffer) {}
    public var needsFrames: Bool { false }
    public var interest: Interest { .everything }
    public var references: [FieldReference] { [] }
}

extension TextRenderer: PacketRenderer {
    public var interest: Interest { [.message, .origin, .carried, .text] }
}

extension TreeRenderer: PacketRenderer {}
extension NDJSONRenderer: PacketRenderer {}
