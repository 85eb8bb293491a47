import TotemSecurity
import TotemWire
import WireFormat

/// What is known of the senders of Totem in a recording: that they are some, which of two generations with the same bytes they are, and
/// what was said of them already. A table of fixed size, in which a sender's place depends on its address: who needs the place of another
/// pushes it out.
struct TotemConversations {
    /// A sender, and the port that it sends to.
    private struct Entry {
        var source = IPAddress(ipv4: 0)
        var port: UInt16 = 0
        var conversation = Conversation()
    }

    /// What is known of one.
    struct Conversation {
        /// The generation it was found to be last; nil in an empty place.
        var generation: TotemGeneration?
        /// Why it is that one and not another with the same bytes; nil when nothing has told.
        var evidence: GenerationEvidence?
        /// What stands behind packets that are not encrypted and that no key fits; nil when nothing has told.
        var unverifiedHash: SecurityHash?
    }

    private var entries = [Entry](repeating: Entry(), count: size)
    /// The envelope of each that was noted last; apart from the rest, which is copied for every packet.
    private var notedEnvelopes = [TotemEnvelope?](repeating: nil, count: size)
    /// One bit for every port that Totem was sent to.
    private var ports = [UInt64](repeating: 0, count: 1024)
    private static let size = 1024

    /// The place of a sender, which is emptied of others.
    subscript(source: Endpoint, destination: Endpoint) -> Conversation {
        @inline(always)
        get {
            let entry = entries[Self.index(source.address, destination.port)]
            return entry.port == destination.port && entry.source == source.address ? entry.conversation : Conversation()
        }
        set {
            let index = Self.index(source.address, destination.port)
            if entries[index].port != destination.port || entries[index].source != source.address { notedEnvelopes[index] = nil }
            entries[index] = Entry(source: source.address, port: destination.port, conversation: newValue)
            if newValue.generation != nil { ports[Int(destination.port >> 6)] |= 1 << UInt64(destination.port & 63) }
        }
    }

    /// Whether Totem was sent to the port.
    func isKnown(port: UInt16) -> Bool { ports[Int(port >> 6)] & 1 << UInt64(port & 63) != 0 }

    /// The envelope that was noted last of a sender that has a place.
    subscript(envelopeOf source: Endpoint, destination: Endpoint) -> TotemEnvelope? {
        get { notedEnvelopes[Self.index(source.address, destination.port)] }
        set { notedEnvelopes[Self.index(source.address, destination.port)] = newValue }
    }

    @inline(__always)
    private static func index(_ source: IPAddress, _ port: UInt16) -> Int {
        // The upper bits of the product depend on all bits.
        let mixed = (source.bits ^ UInt64(port) << 40) &* 0x9E37_79B9_7F4A_7C15
        return Int(truncatingIfNeeded: mixed >> 48) % size
    }
}
