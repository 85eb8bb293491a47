import Captures
import Dissection
import TestSupport
import Testing
import TotemSecurity

/// Without a key, a decrypted frame must read like its original does with the key.
@Suite struct DecryptedFrameTests {
    private func compare(_ path: String, keys: [SecurityKey] = TotemCapture.keys) throws {
        let reader = try PacketReader(path: path)
        var (keyed, keyless) = (PacketDissector(keys: keys), PacketDissector())
        keyed.interest.formUnion(DecryptedFrames.interest)
        let (original, copy) = (Dissection(), Dissection())
        var frames = DecryptedFrames()
        while let packet = try reader.next() {
            keyed.dissect(packet, into: original)
            frames.withFrame(for: packet, original) { keyless.dissect($0, into: copy) }
            try #require(essentials(of: copy) == essentials(of: original))
            try #require(copy.envelope?.scheme.needsKey != true && copy.problems.count <= original.problems.count)
        }
        #expect(frames.decrypted > 0 && frames.stillEncrypted == 0)
    }

    private func essentials(of packet: Dissection) -> String {
        var summary = TextBuffer()
        packet.appendSummary(to: &summary)
        return "\(packet.frame) \(packet.time) \(packet.earlierRecording?.frame ?? 0) "
            + String(decoding: summary.bytes, as: UTF8.self)
    }

    @Test(.slow, arguments: TotemCapture.all.filter { $0.isProtected || $0.name.contains("/cman0-") }.sampled)
    func everyGeneration(_ capture: TotemCapture) throws { try compare(TestSupport.path(of: capture.name)) }

    @Test func counterMode() throws {
        let key = try SecurityKeyFile.load(path: SmallCaptures.path("knet-ctr.key")).key
        try compare(SmallCaptures.path("knet-ctr.pcap.gz"), keys: [key])
    }

    @Test func aPacketThatLacksOnlyItsDigest() throws { try compare(SmallCaptures.path("encrypted-snap96.pcap")) }
}
