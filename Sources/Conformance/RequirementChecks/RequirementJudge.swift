import Dissection

/// Holds each sender of a capture against the MUSTs of docs/protocol/requirements.md, in one pass and in bounded
/// memory. A packet that the capture may have missed is no evidence.
public final class RequirementJudge {
    /// What the dissector must be interested in.
    public static let interest: Interest = [.message, .origin, .carried, .facts, .payloads, .layers]

    private var cman = CmanChecks()
    private var totem = TotemChecks()

    public init() {}

    /// Takes every frame of the capture, in order.
    public func record(_ packet: Dissection) {
        cman.record(packet)
        totem.record(packet)
    }

    /// Call it once, after the last frame.
    public func finish() -> RequirementReport {
        RequirementReport(findings: cman.finish() + totem.finish())
    }
}
