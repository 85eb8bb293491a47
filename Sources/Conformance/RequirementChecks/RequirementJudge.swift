import Dissection

/// Holds each sender of a capture against the MUSTs of docs/protocol/requirements.md, in one pass and in bounded
/// memory. A packet that the capture may have missed is no evidence.
public final class RequirementJudge {
    /// What the dissector must be interested in.
    public static let interest: Interest = [.message, .origin, .carried, .facts, .payloads, .layers]

    private var cman = CmanChecks()
    private var totem = TotemChecks()
    private var cut = 0
    private var encrypted = 0

    public init() {}

    /// Takes every frame of the capture, in order.
    public func record(_ packet: Dissection) {
        // A datagram may be cut too short to be recognised.
        if packet.isCut {
            cut += 1
        } else if packet.message.isEqual(to: "encrypted") {
            encrypted += 1
        }
        cman.record(packet)
        totem.record(packet)
    }

    /// Call it once, after the last frame. Without `isWhole`, the rest of the input could not be read.
    public func finish(isWhole: Bool = true) -> RequirementReport {
        var gaps: [String] = []
        if cut > 0 { gaps.append("\(cut) packets that the capture has truncated; record whole packets") }
        if encrypted > 0 { gaps.append("\(encrypted) packets that no key decrypts; pass the key with --key") }
        if !isWhole { gaps.append("the rest of the input, which cannot be read") }
        return RequirementReport(findings: cman.finish() + totem.finish(), gaps: gaps)
    }
}
