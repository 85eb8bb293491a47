/// The type of a knet packet (docs/protocol/knet.md#header).
public enum KnetPacketKind: UInt8, Sendable, Hashable, CaseIterable {
    /// A message of corosync, or a fragment of one.
    case data = 0x00
    /// Tests a link.
    case ping = 0x81
    /// The reply to a ping.
    case pong = 0x82
    /// A path MTU probe.
    case pmtud = 0x83
    /// The reply to a probe.
    case pmtudReply = 0x84

    /// Its name in listings.
    public var name: StaticString {
        switch self {
        case .data: "data"
        case .ping: "ping"
        case .pong: "pong"
        case .pmtud: "pmtud"
        case .pmtudReply: "pmtud-reply"
        }
    }
}
