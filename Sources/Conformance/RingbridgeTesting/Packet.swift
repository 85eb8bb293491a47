internal import Captures
internal import Dissection
internal import WireFormat

/// One decoded packet.
public struct Packet: Sendable, CustomStringConvertible {
    /// Its number in the capture, from 1 on.
    public let frame: Int
    /// The kind of its message, such as `hello` or `token`.
    public let message: String
    /// The payload of its UDP datagram or TCP segment; empty if it is neither. Of a datagram that IP has fragmented,
    /// the frame that completes it has the whole payload.
    public let payload: [UInt8]
    /// The payload as its daemon would have sent it without a key; nil if it is encrypted, and no key fits.
    public let plaintext: [UInt8]?
    private let isDatagram: Bool
    private let values: [String: [NamedValues.Value]]

    static let catalogue = FieldCatalogue()

    init(_ packet: Dissection, values: [String: [NamedValues.Value]], payload: [UInt8], plaintext: [UInt8]?) {
        frame = packet.frame
        message = packet.message.description
        isDatagram = packet.content.kind == .datagram
        self.payload = payload
        self.plaintext = plaintext
        self.values = values
    }

    /// The first value of the field `name`; nil if this packet has none. It throws if no packet could have one.
    public subscript(name: String) -> Value? {
        get throws { try values(of: name).first }
    }

    /// All values of a field that `ringbridge fields` lists, or of `udp.payload`, in the order of the wire. It throws
    /// for any other name.
    public func values(of name: String) throws -> [Value] {
        if let found = values[name] { return found.map { Value($0, field: name) } }
        if name == "udp.payload" { return isDatagram ? [Value(.bytes(payload), field: name)] : [] }
        guard NamedValues.hasValues(name, in: Self.catalogue) else {
            throw UsageError("\(name) is no field with a value; \(Self.catalogue.advice(for: name))")
        }
        return []
    }

    /// The first value of a numeric field. It throws if the packet has none, or if `type` cannot hold it.
    public func number<Number: BinaryInteger>(_ name: String, as type: Number.Type = Int.self) throws -> Number {
        try first(name, "a number of the type \(type)") { $0.number.flatMap { Number(exactly: $0) } }
    }

    /// The first value of a field that is a text or an IP address. It throws if the packet has none.
    public func text(_ name: String) throws -> String { try first(name, "a text", \.text) }

    /// The first value of a binary field. It throws if the packet has none.
    public func bytes(_ name: String) throws -> [UInt8] { try first(name, "binary data", \.bytes) }

    private func first<Typed>(_ name: String, _ kind: String, _ convert: (Value) -> Typed?) throws -> Typed {
        guard let value = try self[name] else { throw UsageError("\(name) is not in \(self)") }
        guard let typed = convert(value) else {
            throw UsageError("\(name) is \(value) in frame \(frame), which is not \(kind)")
        }
        return typed
    }

    /// Its frame number, and the summary that `ringbridge decode` prints.
    public var description: String {
        guard case .text(let summary)? = values["summary"]?.first else { return "frame \(frame): \(message)" }
        return "frame \(frame): \(summary)"
    }
}
