import EngineKit
import TotemWire
import WireFormat

/// Where a datagram goes.
public struct KnetDestination: Sendable, Hashable {
    /// Number of the link; it leaves through the socket that is bound to this host's end of it, or the peer refuses it.
    public var link: UInt8
    /// The peer's end.
    public var endpoint: Endpoint
}

/// What a host tells of the others.
public enum KnetEvent: Sendable {
    /// `host` sent a message, whose bytes lie in the range.
    case received(ByteRange, from: UInt16)
    /// `host` sent a message that is compressed; its bytes lie in the range. Whoever runs the host opens it, or says that it cannot.
    case compressed(ByteRange, by: KnetCompression, from: UInt16)
    /// A link works. It carries small packets at once, and larger ones when `packetSize` says so.
    case linkUp(host: UInt16, link: UInt8)
    /// No pong came in time.
    case linkDown(host: UInt16, link: UInt8)
    /// Packets over the link carry so many bytes of data from now on.
    case packetSize(Int, host: UInt16, link: UInt8)
    /// A datagram was not taken.
    case refused(KnetRefusal, from: Endpoint)
}

/// Why a datagram was not taken.
public enum KnetRefusal: Error, Sendable, Equatable {
    /// No key confirms it.
    case unconfirmed
    /// It is no knet packet.
    case malformed(WireError)
    /// It claims to be of a host that is not configured.
    case unknownHost(UInt16)
    /// It comes from elsewhere than the host's links, or names a link that is not there.
    case wrongLink(host: UInt16)
    /// Numbers or sizes of fragments contradict each other.
    case contradictoryFragment(host: UInt16)
    /// It is compressed in a way that is not spoken, or its compressed bytes are damaged.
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
            "node \(host) compresses with \(KnetCompression(rawValue: number).map { "\($0.name)" } ?? "method \(number)"), and it cannot be read: "
                + "set knet_compression_model to zlib, zstd or none there"
        }
    }
}

/// A link as it stands.
public struct KnetLinkStatus: Sendable, Hashable {
    /// Id of the peer.
    public var host: UInt16
    /// Number of the link.
    public var link: UInt8
    /// The peer's end.
    public var endpoint: Endpoint
    /// Whether data goes over it.
    public var isUp: Bool
    /// Average time of a ping and its pong; zero while the link is down.
    public var latency: Interval
    /// The largest IP packet that is known to come through, in bytes.
    public var pathMTU: Int
    /// Bytes of data in one packet.
    public var packetSize: Int
}
