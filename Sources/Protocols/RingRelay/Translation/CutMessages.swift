/// Messages of group `sync` that totempg has cut, and what became of each part.
///
/// The two forms differ in length, so a part that goes over and comes back, because a node of the other form sends it again, would be cut
/// in another place. It must come back as its original bytes.
struct CutMessages: Sendable {
    /// Which packet, and which part of it.
    private struct Place: Sendable, Equatable {
        var sender: UInt32
        var number: Int32
        /// Whether it begins the packet, and so goes on from an earlier one; otherwise it ends the packet.
        var isRest: Bool
    }

    private struct Part: Sendable {
        var place: Place
        /// Its own bytes.
        var bytes: BothForms<[UInt8]>
        /// All bytes of the message up to its end.
        var text: BothForms<[UInt8]>
    }

    /// Parts that are remembered: every member cuts a few at most when a ring has formed.
    private static let limit = 256

    private var parts: [Part] = []

    /// Part `bytes` in the other form, if it has gone over before.
    func counterpart(of bytes: UnsafeRawBufferPointer, _ form: RingForm, sender: UInt32, number: Int32, isRest: Bool) -> [UInt8]? {
        let place = Place(sender: sender, number: number, isRest: isRest)
        return parts.last { $0.place == place && $0.bytes[form].elementsEqual(bytes) }?.bytes[form.other]
    }

    /// The message whose latest bytes packet `number` of `sender` has, up to there.
    func text(sender: UInt32, number: Int32) -> BothForms<[UInt8]>? {
        // A packet that holds nothing else has it twice: as the rest of earlier bytes, and as its end. Both say the same.
        parts.last { $0.place.sender == sender && $0.place.number == number }?.text
    }

    /// Remembers a part and the message up to its end.
    mutating func remember(_ bytes: BothForms<[UInt8]>, text: BothForms<[UInt8]>, sender: UInt32, number: Int32, isRest: Bool) {
        let place = Place(sender: sender, number: number, isRest: isRest)
        parts.removeAll { $0.place == place }
        if parts.count == Self.limit { parts.removeFirst() }
        parts.append(Part(place: place, bytes: bytes, text: text))
    }
}
