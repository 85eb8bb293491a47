import BridgeStandby
import ClusterTransport
import EngineKit
import LinuxRuntime
import WireFormat

/// The sockets over which two bridges exchange heartbeats.
final class PairLink {
    static let token = BridgeToken.pairLink.token

    /// When a datagram from the other host last failed authentication.
    private(set) var lastRefusal: Instant?
    private let codec: PairCodec
    private var paths: [(socket: DatagramSocket, peer: Endpoint)] = []
    private var incoming = ReceiveBatch(capacity: 4)
    private var outgoing = SendBatch()

    init(from local: Endpoint, to peer: Endpoint, codec: PairCodec, registry: EventLoop.Registry) throws {
        self.codec = codec
        try addPath(from: local, to: peer, registry: registry)
    }

    /// Each heartbeat takes every path, and the receiver ignores the copies.
    func addPath(from local: Endpoint, to peer: Endpoint, registry: EventLoop.Registry) throws {
        let socket = try DatagramSocket(bindingTo: local, role: .node)
        try registry.watch(socket.descriptor, as: Self.token)
        paths.append((socket, peer))
    }

    func send(_ heartbeat: PairHeartbeat) throws {
        let datagram = try codec.seal(heartbeat)
        for (socket, peer) in paths {
            datagram.withUnsafeBytes { _ = outgoing.add($0, to: peer, through: socket) }
            outgoing.flush(through: socket)
        }
    }

    func receive(at now: Instant) -> [PairHeartbeat] {
        var heartbeats: [PairHeartbeat] = []
        for (socket, peer) in paths {
            incoming.receive(from: socket)
            for index in 0..<incoming.count where incoming.source(index) == peer {
                if let heartbeat = codec.open(incoming.bytes(index)) {
                    heartbeats.append(heartbeat)
                } else {
                    lastRefusal = now
                }
            }
        }
        return heartbeats
    }
}
