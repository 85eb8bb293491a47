import TotemWire
import WireFormat

/// A message that is half assembled, for a processor's successor.
package struct OpenMessage: Sendable, Hashable {
    /// The successor fills a longer beginning up with zeros. Of such a message, a proxy reads only the headers.
    package static let keptBytes = 4096

    package var sender: UInt32 = 0
    package var lastFragment: UInt8 = 0
    package var isDiscarding = false
    /// The bytes that have arrived, of which `beginning` has the first.
    package var length: UInt32 = 0
    package var beginning: [UInt8] = []

    package init() {}
}

/// Reassembles the messages of one sender from totempg packets in total order
/// (docs/protocol/process-groups.md#reassembly).
///
/// If a fragment is missing, everything up to and including the next packet that ends with a complete message is lost,
/// as in the daemons: a member that salvaged more would deliver messages that the others do not. (After a packet whose
/// `fragmented` is 1, the daemons resume one packet earlier if the last number they saw was also 1, with the wrong
/// bytes.)
package struct Assembler: Sendable {
    /// Bytes that the daemons keep room for: the longest message and one packet more
    /// (docs/protocol/process-groups.md#reassembly).
    static let sizeLimit = (1 << 20) + 65_536

    /// The beginning of a message whose rest is to come.
    private var partial: [UInt8] = []
    /// `fragmented` of the packet that brought the last piece of it; 0 when no message is open.
    private var lastFragment: UInt8 = 0
    /// Whether packets are thrown away until one ends with a whole message (throw_away_mode).
    private var isDiscarding = false

    /// No message is open.
    package init() {}

    init(_ open: OpenMessage) {
        let length = min(Int(open.length), Self.sizeLimit)
        partial = open.beginning + repeatElement(0, count: max(0, length - open.beginning.count))
        lastFragment = open.lastFragment
        isDiscarding = open.isDiscarding
    }

    var isBetweenMessages: Bool { lastFragment == 0 && !isDiscarding }

    func openMessage(of sender: UInt32) -> OpenMessage {
        var open = OpenMessage()
        open.sender = sender
        open.lastFragment = lastFragment
        open.isDiscarding = isDiscarding
        open.length = UInt32(partial.count)
        open.beginning = Array(partial.prefix(OpenMessage.keptBytes))
        return open
    }

    /// Processes a packet, and calls `deliver` for each message that it completes. Returns false if a message was lost.
    package mutating func receive(
        _ packet: borrowing ProcessGroupPacket,
        in bytes: UnsafeRawBufferPointer,
        deliver: (UnsafeRawBufferPointer) -> Void
    ) -> Bool {
        guard !isDiscarding, packet.continuation == lastFragment else {
            discard(packet)
            return false
        }
        lastFragment = packet.fragmented
        var offset = packet.data.start
        let last = packet.messageLengths.count - 1
        for index in packet.messageLengths.indices {
            let piece = UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + Int(packet.messageLengths[index])])
            offset += piece.count
            let continues = index == last && packet.fragmented != 0
            guard continues || !partial.isEmpty else {
                deliver(piece)
                continue
            }
            guard partial.count + piece.count <= Self.sizeLimit else {
                discard(packet)
                return false
            }
            partial.append(contentsOf: piece)
            if !continues {
                partial.withUnsafeBytes(deliver)
                partial.removeAll(keepingCapacity: true)
            }
        }
        return true
    }

    /// Discards `packet`, and the following ones unless it ends with a complete message.
    private mutating func discard(_ packet: borrowing ProcessGroupPacket) {
        partial.removeAll()
        lastFragment = 0
        isDiscarding = packet.fragmented != 0
    }
}
