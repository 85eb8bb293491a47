import EngineKit
import TotemWire
import WireFormat

/// Where a datagram goes.
public struct KnetDestination: Sendable, Hashable {
    /// The link number. The datagram must be sent from the socket bound to this host's end of the link, or the peer
    /// refuses it.
    public var link: UInt8
    /// The peer's end.
    public var endpoint: Endpoint
}

/// The events that a host reports.
public enum KnetEvent: Sendable {
    /// `host` sent the message in the range.
    case received(ByteRange, from: UInt16)
    /// `host` sent the compressed message in the range. The caller decompresses it, or reports that it cannot.
    case compressed(ByteRange, by: KnetCompression, from: UInt16)
    /// A link is up. It carries small packets at once, and larger ones after the `packetSize` event.
    case linkUp(host: UInt16, link: UInt8)
    /// No pong came in time.
    case linkDown(host: UInt16, link: UInt8)
    /// The payload size of packets on the link has changed.
    case packetSize(Int, host: UInt16, link: UInt8)
    case refused(KnetRefusal, from: Endpoint)
}

/// Why a datagram was refused.
public enum KnetRefusal: Error, Sendable, Equatable {
    /// No key authenticates it.
    case unconfirmed
    /// It is not a knet packet.
    case malformed(WireError)
    /// It claims to be of a host that is not configured.
    case unknownHost(UInt16)
    /// Its source is not one of the host's links, or it names a link that does not exist.
    case wrongLink(host: UInt16)
    /// Numbers or sizes of fragments contradict each other.
    case contradictoryFragment(host: UInt16)
    /// Its compression method is not supported, or the compressed data is corrupt.
    case compressed(host: UInt16, by: UInt8)
}

extension KnetRefusal: CustomStringConvertible {
    public var description: String {
        switch self {
        case .unconfirmed: "authentication failed: every node needs the same key file, crypto_cipher and crypto_hash"
        case .malformed(let error): "malformed knet packet: \(error)"
        case .unknownHost(let host): "the sender, node \(host), is not in the nodelist"
        case .wrongLink(let host): "the source address matches no link of node \(host)"
        case .contradictoryFragment(let host): "inconsistent fragments from node \(host)"
        case .compressed(let host, let number):
            "node \(host) compresses with "
                + "\(KnetCompression(rawValue: number).map { "\($0.name)" } ?? "method \(number)"), "
                + "and it cannot be read: "
                + "set knet_compression_model to zlib, zstd or none there"
        }
    }
}

/// The current state of a link.
public struct KnetLinkStatus: Sendable, Hashable {
    /// Id of the peer.
    public var host: UInt16
    /// Number of the link.
    public var link: UInt8
    /// The peer's end.
    public var endpoint: Endpoint
    /// Whether data goes over it.
    public var isUp: Bool
    /// The average round-trip time of pings; zero while the link is down.
    public var latency: Interval
    /// The largest IP packet that is known to get through, in bytes.
    public var pathMTU: Int
    /// Bytes of data in one packet.
    public var packetSize: Int
}
