import WireFormat

/// A whole datagram: header, message, and what follows it.
///
/// Which message a datagram holds is decided before its fields are walked: `init(shapeOf:of:)` looks at port and
/// command, and `visit` then goes over the fields of that shape, whether to read, to write or to dissect.
/// `init(reading:of:)` does both.
public struct CmanPacket: WireStructure {
    /// Prefix of the names of its fields.
    public static let protocolName: StaticString = "cman"

    /// The generation whose layouts it has.
    public let generation: CmanGeneration
    public var header = CmanHeader()
    public var body = CmanBody.data
    /// The range of an application's payload, or of the bytes after the last field of any other message.
    public var payload = ByteRange()

    /// An empty packet of the last generation.
    public init() {
        self.init(of: .cman5)
    }

    /// An empty packet of `generation`.
    public init(of generation: CmanGeneration) {
        self.generation = generation
    }

    /// A packet of the shape that `datagram` has in `generation`, with no field read yet.
    public init(shapeOf datagram: UnsafeRawBufferPointer, of generation: CmanGeneration = .cman5) {
        self.generation = generation
        let headerSize = generation.headerSize
        guard datagram.count >= headerSize else { return }
        let port = datagram[0]
        let command = datagram.count > headerSize ? datagram[headerSize] : 0
        switch port {
        case CmanPort.protocol, CmanPort.membership:
            body =
                CmanMessageKind(port: port, command: command, in: generation).map(CmanBody.init)
                ?? .unknown(command: command)
        case CmanPort.serviceManager:
            // The userland of 2005 uses the same port with its own format, so anything that does not match exactly is
            // data.
            let message = UnsafeRawBufferPointer(rebasing: datagram[headerSize...])
            if CmanServiceManagerMessage.matches(message) {
                body = CmanMessageKind(port: port, command: command).map(CmanBody.init) ?? .data
            }
        default:
            break
        }
    }

    /// Reads a whole datagram of `generation`. It allocates nothing for messages without lists or strings.
    ///
    /// Throws a `WireError` that names the field and offset if a field is missing or invalid.
    public init(reading datagram: UnsafeRawBufferPointer, of generation: CmanGeneration = .cman5) throws(WireError) {
        self.init(shapeOf: datagram, of: generation)
        var reader = WireReader(datagram)
        try visit(&reader)
    }

    /// Writes the header, the body and `payload` into `buffer`, and returns the total size.
    public mutating func write(
        into buffer: UnsafeMutableRawBufferPointer,
        payload: UnsafeRawBufferPointer? = nil
    ) throws(WireError) -> Int {
        var writer = WireWriter(buffer)
        try visit(&writer)
        if let payload { try writer.append(payload) }
        return writer.offset
    }

    @inlinable
    public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try header.visit(&visitor, of: generation)
        try visitCommand(&visitor)
        try body.visit(&visitor, of: generation)
        if case .data = body {
            try visitor.payload("data", &payload)
        } else if V.purpose != .write, visitor.includes(visitor.remaining > 0) {
            try visitor.payload("trailing", &payload)
        }
    }

    /// The command byte of ports 0 and 1. The service manager has it inside its own header.
    @inlinable
    mutating func visitCommand<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        var command: UInt8
        var port = CmanPort.membership
        switch body {
        case .data, .serviceManager: return
        case .unknown(let unknown): command = unknown
        default:
            guard let kind = body.kind else { return }
            command = kind.command
            port = kind.port
        }
        try visitor.field(
            "cmd",
            &command,
            .labelled(port == CmanPort.protocol ? CmanMessageKind.protocolLabel : CmanMessageKind.membershipLabel)
        )
    }
}
