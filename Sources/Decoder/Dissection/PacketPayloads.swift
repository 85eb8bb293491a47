import TotemSecurity
import TotemWire
import WireFormat

/// Copies of a packet's payloads, for code that reads them with their layouts instead of searching a field tree.
package struct PacketPayloads: Sendable {
    /// A message of the services or of cman on Totem.
    package struct Message: Sendable {
        package var kind: ServiceMessageKind
        package var sender: UInt32
        package var order: DeliveryOrder
        package var generation: TotemGeneration
        package var byteOrder: ByteOrder
        fileprivate var range: Range<Int>
    }

    package private(set) var messages: [Message] = []
    private var bytes: [UInt8] = []
    /// The datagram as its daemon would send it without a key; empty unless a key has opened it.
    private(set) var plaintext: [UInt8] = []
    /// How many more bytes a truncated datagram had, with the cipher's padding.
    private(set) var missingPlaintext = 0

    /// corosync 2's header for unencrypted packets (docs/protocol/totem-security.md#corosync-2).
    private static let plainHeader: [UInt8] = [0xFE, 0xFE, 0, 0]

    /// Calls `body` with the payload of a data packet of kernel cman.
    package func withData<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        bytes.withUnsafeBytes(body)
    }

    /// Calls `body` with one of `messages`, without its group header.
    package func withBytes(of message: Message, _ body: (UnsafeRawBufferPointer) -> Void) {
        bytes.withUnsafeBytes { body(UnsafeRawBufferPointer(rebasing: $0[message.range])) }
    }

    @inline(never)
    mutating func add(data: Slice<UnsafeRawBufferPointer>) {
        bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: data))
    }

    @inline(never)
    mutating func add(_ carried: CarriedMessage, _ content: UnsafeRawBufferPointer, _ position: McastPosition) {
        guard let kind = carried.kind, let order = carried.order else { return }
        messages.append(
            Message(
                kind: kind,
                sender: carried.sender,
                order: order,
                generation: position.generation,
                byteOrder: position.byteOrder,
                range: bytes.count..<bytes.count + content.count
            )
        )
        bytes.append(contentsOf: content)
    }

    @inline(never)
    mutating func add(opened content: EnvelopeContent) {
        guard content.keyName != nil else { return }
        switch content.scheme.envelope {
        case .corosync20, .corosync22, .corosync23: plaintext.append(contentsOf: Self.plainHeader)
        case .openais, .corosync1, .knet: break
        }
        plaintext.append(contentsOf: content.plaintext)
        missingPlaintext = content.isAuthentic ? 0 : max(0, content.layout.body.count - content.plaintext.count)
        // The opener leaves the padding of PKCS #7 on a datagram that lacks only its digest.
        guard !content.isAuthentic, missingPlaintext == 0, !content.scheme.usesCounterMode,
            content.scheme.cipher != .none, content.scheme.cipher != .sober128, let last = content.plaintext.last,
            content.plaintext.suffix(Int(last)).elementsEqual(repeatElement(last, count: Int(last)))
        else { return }
        plaintext.removeLast(Int(last))
    }

    mutating func removeAll() {
        if !plaintext.isEmpty { plaintext.removeAll(keepingCapacity: true) }
        guard !bytes.isEmpty else { return }
        messages.removeAll(keepingCapacity: true)
        bytes.removeAll(keepingCapacity: true)
    }
}
