internal import Captures
internal import Dissection

/// Copies the payloads out of a capture's frames, as they were sent and as they are without their encryption.
struct PayloadReader {
    private var decapsulator = Decapsulator()
    private var content = Decapsulation()

    mutating func advance(to frame: CapturedPacket) {
        decapsulator.decapsulate(frame, into: &content)
    }

    /// `frame` must be the one of the last call of `advance`.
    func bytes(of frame: CapturedPacket, _ packet: Dissection) -> (payload: [UInt8], plaintext: [UInt8]?) {
        let payload = decapsulator.withPayload(of: content, in: frame) { Array($0) }
        if packet.message.isEqual(to: "encrypted") { return (payload, nil) }
        var plaintext = payload
        guard packet.envelope?.keyName != nil else { return (payload, plaintext) }
        var frames = DecryptedFrames()
        frames.withFrame(for: frame, packet) { plain in
            var opener = Decapsulator()
            var inside = Decapsulation()
            opener.decapsulate(plain, into: &inside)
            plaintext = opener.withPayload(of: inside, in: plain) { Array($0) }
        }
        return (payload, plaintext)
    }
}
