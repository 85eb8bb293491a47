import Bridging
import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// Whether the bridge has every message of a native member (docs/internals/bridge-design.md#finding-a-gap).
///
/// A member that has dropped the proxies no longer repeats its messages for them, but they still overhear some. It
/// numbers all its packets, so a lost message shows as a skipped number. Most skipped numbers are harmless, which a
/// later HELLO with the proxies' own view proves.
struct Continuity: Sendable {
    private var latest: (sequence: UInt16, expiry: Instant)?
    /// Whether a number was skipped since the last application message.
    private var hasSkipped = true
    /// While messages wait for a HELLO: how often the member was asked for one, and when it may be asked again.
    var enquiry: (count: Int, next: Instant)?

    /// How far the number of a retransmitted or overtaken packet can lag behind.
    static let longestLag: UInt16 = 64

    /// Notes the number of a packet, and returns whether it is the newest.
    mutating func advance(to sequence: UInt16, at now: Instant, _ timers: CmanTimers) -> Bool {
        if let latest, latest.sequence &- sequence <= (now < latest.expiry ? Self.longestLag : 0) { return false }
        // No packet has the number 0.
        if latest.map({ max(1, $0.sequence &+ 1) }) != sequence { hasSkipped = true }
        latest = (sequence, now + timers.longestReordering)
        return true
    }

    /// Notes a reliable application message, and returns whether it has to wait for a HELLO. An earlier HELLO proves
    /// nothing, because its sender may still have been repeating the skipped message.
    mutating func doubtsMessage(at now: Instant) -> Bool {
        guard hasSkipped else { return false }
        hasSkipped = false
        enquiry = enquiry ?? (0, now)
        return true
    }

    /// The member may have restarted its numbering unnoticed.
    mutating func forgetNumber() { latest = nil }
}

extension LegacySide {
    /// Follows the numbers of the packets that native members send to the group address.
    mutating func followSequence(of datagram: UnsafeRawBufferPointer, from source: Endpoint, at now: Instant) {
        guard let header = try? CmanHeader(reading: datagram), header.cluster == clusterNumber, header.sequence != 0,
            let sender = UInt32(exactly: header.sourceID), observer.addresses[sender]?.contains(source) == true
        else { return }
        rollCall.hear(isMessage: PortMap.mappablePorts.contains(header.targetPort), at: now)
        let timers = configuration.legacy.timers
        if !header.flags.contains(.noAck) { received.overhear(header.sequence, from: sender, at: now) }
        let isNewest = continuity[sender, default: Continuity()].advance(to: header.sequence, at: now, timers)
        if PortMap.mappablePorts.contains(header.targetPort) {
            guard let target = UInt32(exactly: header.targetID), target != 0, natives[target] == nil,
                !proxies.contains(where: { $0.id == target && $0.forwardsMessages })
            else { return }
            // The member repeats it for a proxy that is about to resume. If that fails, every port gets a gap.
            if pendingMembership?.stored.proxies[target] != nil, !header.flags.contains(.noAck) { return }
            reports.append(.missed(node: sender, target: target, port: header.targetPort))
        } else if isNewest, continuity[sender]?.enquiry != nil, let authority,
            case .hello(let hello)? = (try? CmanPacket(reading: datagram))?.body,
            proxies[authority].node.sharesView(of: hello)
        {
            continuity[sender]?.enquiry = nil
            reports.append(.uninterrupted(sender))
        }
    }

    /// Asks for the HELLOs that messages wait for. After a few attempts the regular ones will do, because a kernel
    /// panics if too many membership messages queue up (cnxman.c:751-764@cman-kernel).
    mutating func askForHellos(at now: Instant, into effects: inout BridgeEffects) {
        guard continuity.values.contains(where: { $0.enquiry != nil }), let authority,
            proxies[authority].node.state == .member
        else { return }
        let timers = configuration.legacy.timers
        for sender in continuity.keys.sorted() {
            guard let (count, next) = continuity[sender]?.enquiry, count <= timers.maxRetries, next <= now else {
                continue
            }
            continuity[sender]?.enquiry = (count + 1, now + timers.retransmit)
            run(authority, at: now, into: &effects) { $0.askForHello(from: sender, into: &$1) }
        }
    }
}
