import BridgeStandby
import ClusterTransport
import EngineKit
import LinuxRuntime
import WireFormat

/// The socket over which two bridges exchange heartbeats.
final class PairLink {
    static let token = BridgeToken.pairLink.token

    /// When a datagram from the other host last failed authentication.
    private(set) var lastRefusal: Instant?
    private let codec: PairCodec
    private let socket: DatagramSocket
    private let peer: Endpoint
    private var incoming = ReceiveBatch(capacity: 4)
    private var outgoing = SendBatch()

    init(from local: Endpoint, to peer: Endpoint, codec: PairCodec, registry: EventLoop.Registry) throws {
        self.codec = codec
        self.peer = peer
        socket = try DatagramSocket(bindingTo: local, role: .node)
        try registry.watch(socket.descriptor, as: Self.token)
    }

    func send(_ heartbeat: PairHeartbeat) throws {
        try codec.seal(heartbeat).withUnsafeBytes { _ = outgoing.add($0, to: peer, through: socket) }
        outgoing.flush(through: socket)
    }

    func receive(at now: Instant) -> [PairHeartbeat] {
        var heartbeats: [PairHeartbeat] = []
        incoming.receive(from: socket)
        for index in 0..<incoming.count where incoming.source(index) == peer {
            if let heartbeat = codec.open(incoming.bytes(index)) {
                heartbeats.append(heartbeat)
            } else {
                lastRefusal = now
            }
        }
        return heartbeats
    }
}
