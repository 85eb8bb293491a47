import Captures

/// Rewrites frames as if they had been sent without a key (docs/analysis/decryption.md#write-a-decrypted-capture).
package struct DecryptedFrames {
    /// `PacketDissector.interest` must include it.
    package static let interest: Interest = [.message, .plaintext]

    package private(set) var count = 0
    package private(set) var decrypted = 0
    /// Those that no key fits, or whose digest is wrong.
    package private(set) var stillEncrypted = 0
    private var frame = DatagramFrame()

    package init() {}

    /// Calls `body` once: with the decrypted frame, or else with `packet` itself. So the frames keep their numbers.
    package mutating func withFrame(
        for packet: CapturedPacket,
        _ dissection: Dissection,
        _ body: (CapturedPacket) throws -> Void
    ) rethrows {
        count += 1
        guard !dissection.payloads.plaintext.isEmpty else {
            if dissection.message.isEqual(to: TotemDissector.encryptedMessage) { stillEncrypted += 1 }
            return try body(packet)
        }
        decrypted += 1
        try frame.withCopy(
            of: packet,
            dissection.content,
            payload: dissection.payloads.plaintext,
            missing: dissection.payloads.missingPlaintext,
            body
        )
    }
}
