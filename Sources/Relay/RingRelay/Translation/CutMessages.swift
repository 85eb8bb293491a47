/// The fragments of `sync` messages that totempg has split, with their translations.
///
/// The two formats differ in length. When a node of the other format retransmits a fragment, translating it back would
/// split the message at a different offset. It must come back as its original bytes.
struct CutMessages: Sendable {
    /// Identifies a packet and a fragment in it.
    private struct Place: Sendable, Equatable {
        var sender: UInt32
        var number: Int32
        /// Whether the fragment starts the packet, continuing an earlier one. Otherwise it ends the packet.
        var isRest: Bool
    }

    private struct Part: Sendable {
        var place: Place
        /// Its own bytes.
        var bytes: BothForms<[UInt8]>
        /// All bytes of the message up to its end.
        var text: BothForms<[UInt8]>
    }

    /// The number of fragments to remember. Each member splits at most a few when a ring has formed.
    private static let limit = 256

    private var parts: [Part] = []

    /// The fragment `bytes` in the other format, if it was translated before.
    func counterpart(of bytes: UnsafeRawBufferPointer, _ form: RingForm, sender: UInt32, number: Int32, isRest: Bool)
        -> [UInt8]?
    {
        let place = Place(sender: sender, number: number, isRest: isRest)
        return parts.last { $0.place == place && $0.bytes[form].elementsEqual(bytes) }?.bytes[form.other]
    }

    /// The message whose latest fragment is in packet `number` of `sender`, up to that fragment.
    func text(sender: UInt32, number: Int32) -> BothForms<[UInt8]>? {
        // A packet that holds nothing else has two equal entries: as a continuation, and as the packet's end.
        parts.last { $0.place.sender == sender && $0.place.number == number }?.text
    }

    /// Remembers a part and the message up to its end.
    mutating func remember(
        _ bytes: BothForms<[UInt8]>,
        text: BothForms<[UInt8]>,
        sender: UInt32,
        number: Int32,
        isRest: Bool
    ) {
        let place = Place(sender: sender, number: number, isRest: isRest)
        parts.removeAll { $0.place == place }
        if parts.count == Self.limit { parts.removeFirst() }
        parts.append(Part(place: place, bytes: bytes, text: text))
    }
}
