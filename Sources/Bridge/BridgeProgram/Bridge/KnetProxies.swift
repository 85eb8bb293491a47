import ClusterTransport
import Configuration
import EngineKit
import KnetNode
import LinuxRuntime
import Logging
import TotemNode
import TotemWire
import WireFormat

/// A bridge's Totem proxies as knet hosts, each with one or two links to every native member. Packets between proxies
/// bypass knet (`HandOver`).
final class KnetProxies {
    private let settings: KnetSettings
    private let security: RingSecurity?
    private let logger: Logger
    private let recorder: PacketRecorder?
    private let buffers = KnetPacketBuffers()
    private var hosts: [UInt32: KnetHost] = [:]
    /// The ends of the links of every node of the ring, proxies included. The processors know a node by its first.
    private var links: [UInt32: [Endpoint]] = [:]
    private var owners: [IPAddress: UInt32] = [:]
    /// When the last datagram of each node arrived. A node that does not hear the bridge sends only pings.
    private(set) var lastDatagrams: [UInt32: Instant] = [:]
    private var refusals = RefusalLog()

    init(_ settings: KnetSettings, _ security: RingSecurity?, recorder: PacketRecorder?, logger: Logger) {
        self.settings = settings
        self.security = security
        self.recorder = recorder
        self.logger = logger
    }

    /// Datagrams received.
    var received: UInt64 { buffers.received }
    /// Datagrams that the kernel accepted.
    var sent: UInt64 { buffers.sent }
    /// Datagrams that the kernel refused.
    var failed: UInt64 { buffers.failed }
    /// Without the probes of the path MTU, which are meant to be too large at times.
    var sendFailures: BridgeSockets.SendFailures { (buffers.failed - buffers.tooLarge, buffers.lastError) }

    /// The nodes that have a proxy.
    var proxies: some Collection<UInt32> { hosts.keys }

    /// Whether `node` has a proxy.
    func has(_ node: UInt32) -> Bool { hosts[node] != nil }

    /// When `advance` must be called next.
    var nextDeadline: Instant? {
        var next: Instant?
        for host in hosts.values {
            guard let deadline = host.nextDeadline else { continue }
            next = min(deadline, next ?? deadline)
        }
        return next
    }

    /// Replaces the links of the ring's nodes.
    func setLinks(_ links: [UInt32: [Endpoint]]) {
        self.links = links
        owners = Dictionary(links.flatMap { node, ends in ends.map { ($0.address, node) } }, uniquingKeysWith: min)
        setPeers()
    }

    private func peers(besides proxies: some Collection<UInt32>) -> [KnetConfiguration.Peer] {
        links.filter { !proxies.contains($0.key) }.sorted { $0.key < $1.key }
            .map { KnetConfiguration.Peer(id: UInt16(truncatingIfNeeded: $0.key), links: $0.value) }
    }

    private func setPeers() {
        let natives = peers(besides: hosts.keys)
        for (node, host) in hosts {
            do throws(KnetConfiguration.Failure) {
                try host.setPeers(natives)
            } catch {
                logger.error("cannot update the knet hosts of the proxy of node \(node): \(error)")
            }
        }
    }

    /// Opens the sockets of the proxy of `node`, and watches each under the token for its link's number.
    func open(_ node: UInt32, with registry: EventLoop.Registry, as token: (Int) -> EventLoop.Token) throws {
        guard let ends = links[node] else { return }
        let natives = peers(besides: Array(hosts.keys) + [node])
        let host = try KnetHost(
            node,
            at: ends,
            peers: natives,
            settings,
            security,
            in: buffers,
            recorder: recorder
        )
        try host.watch(with: registry, as: token)
        // After a takeover, the ring has no quorum until the links are up.
        host.hastenLinks(at: MonotonicClock.now())
        hosts[node] = host
        setPeers()
    }

    /// Closes the sockets of the proxy of `node`, so that the real node can take over its identity.
    func close(_ node: UInt32) {
        hosts[node]?.handOver(at: MonotonicClock.now())
        hosts[node] = nil
        setPeers()
    }

    /// Reads the pending datagrams of the proxy of `node`, and calls `body` with each Totem packet and its sender.
    func receive(_ node: UInt32, link: Int, at now: Instant, _ body: (UnsafeRawBufferPointer, Endpoint) -> Void) {
        func heard(_ source: Endpoint) {
            if let sender = owners[source.address] { lastDatagrams[sender] = now }
        }
        hosts[node]?.receive(link, at: now, heard: heard) { handle($0, $1, of: node, at: now, body) }
    }

    /// Runs the timers that are due.
    func advance(to now: Instant) {
        for (node, host) in hosts where host.nextDeadline.map({ $0 <= now }) ?? false {
            // Timers never deliver messages.
            host.advance(to: now) { handle($0, $1, of: node, at: now) { _, _ in } }
        }
    }

    private func handle(
        _ event: KnetEvent,
        _ packet: UnsafeRawBufferPointer,
        of node: UInt32,
        at now: Instant,
        _ body: (UnsafeRawBufferPointer, Endpoint) -> Void
    ) {
        switch event {
        case .received(_, let sender): if let source = links[UInt32(sender)]?.first { body(packet, source) }
        case .linkUp(let peer, let link):
            logger.info("knet: link \(link) from the proxy of node \(node) to node \(peer) is up")
        case .linkDown(let peer, let link):
            logger.info("knet: link \(link) from the proxy of node \(node) to node \(peer) is down")
        case .packetSize(let size, let peer, _):
            logger.debug("knet: packets from the proxy of node \(node) to node \(peer) carry \(size) bytes")
        case .compressed: break
        // The packet of another proxy may have been under way when that was removed from the peers.
        case .refused(.unknownHost(let sender), _) where hosts[UInt32(sender)] != nil: break
        case .refused(let refusal, let source):
            guard let others = refusals.admit(at: now) else { return }
            logger.warning(
                """
                knet: the proxy of node \(node) refused a datagram from \(source): \
                \(refusal) (\(others) more suppressed)
                """
            )
        }
    }

    /// Sends a packet of the proxy of `node`. A multicast goes to every native member.
    func send(_ packet: UnsafeRawBufferPointer, _ node: UInt32, to destination: TotemDestination) {
        hosts[node]?.send(packet, to: destination, at: MonotonicClock.now())
    }

    /// Sends the queued packets.
    func flush() { buffers.flush() }
}
