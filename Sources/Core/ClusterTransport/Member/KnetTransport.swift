import Configuration
import EngineKit
import KnetNode
import LinuxRuntime
import Logging
import TotemNode
import WireFormat

/// The knet transport of one Totem processor.
final class KnetTransport: TotemTransport {
    private let host: KnetHost
    private let buffers = KnetPacketBuffers()
    private let id: UInt32
    private var totem: NodeConfiguration.Totem
    private let logger: Logger
    private let report: (NetworkChange) -> Void
    /// The first link of each other host, by which the processor identifies it.
    private var endpoints: [UInt16: Endpoint] = [:]
    private var refusals = RefusalLog()

    private(set) var unconfirmed: UInt64 = 0

    /// Opens the sockets of processor `id` and registers them with the event loop.
    init(
        _ id: UInt32,
        _ totem: NodeConfiguration.Totem,
        _ settings: KnetSettings,
        registry: EventLoop.Registry,
        recorder: PacketRecorder?,
        tokenBase: UInt64,
        logger: Logger,
        report: @escaping (NetworkChange) -> Void
    ) throws {
        let addresses = try totem.own(id, place: settings.place).addresses
        host = try KnetHost(
            id,
            at: zip(addresses, totem.networks).map { Endpoint($0, $1.port) },
            peers: totem.knetPeers(of: id),
            settings,
            totem.security,
            in: buffers,
            recorder: recorder
        )
        self.id = id
        self.totem = totem
        self.logger = logger
        self.report = report
        try host.watch(with: registry) { MemberToken.node(of: $0).moved(by: tokenBase) }
        setPeers(totem.peers)
    }

    var nextDeadline: Instant? { host.nextDeadline }
    var sent: UInt64 { buffers.sent }
    var failed: UInt64 { buffers.failed }

    var networkStates: [NetworkState] { host.status.map(NetworkState.link) }

    func setPeers(_ peers: [NodeConfiguration.Peer]) {
        var new = totem
        new.peers = peers
        let hosts = new.knetPeers(of: id)
        do throws(KnetConfiguration.Failure) {
            try host.setPeers(hosts)
            totem = new
            endpoints = Dictionary(hosts.map { ($0.id, $0.links[0]) }, uniquingKeysWith: { first, _ in first })
        } catch {
            logger.error("cannot update the knet hosts: \(error)")
        }
    }

    // MARK: Receiving

    func receive(_ token: EventLoop.Token, at now: Instant, _ receiver: Receiver) {
        guard let (link, _) = MemberToken.network(of: token) else { return }
        host.receive(link, at: now) { handle($0, $1, at: now, receiver) }
    }

    func advance(to now: Instant, _ receiver: Receiver) {
        host.advance(to: now) { handle($0, $1, at: now, receiver) }
    }

    private func handle(_ event: KnetEvent, _ message: UnsafeRawBufferPointer, at now: Instant, _ receiver: Receiver) {
        switch event {
        case .received(_, let host): if let source = endpoints[host] { receiver(message, source, Arrival()) }
        case .linkUp(let host, let link): linkChanged(host, link, isUp: true)
        case .linkDown(let host, let link): linkChanged(host, link, isUp: false)
        case .packetSize(let size, let host, let link):
            logger.info("packets to node \(host) over link \(link) carry \(size) bytes")
        case .compressed: break
        case .refused(let refusal, let source):
            if refusal == .unconfirmed { unconfirmed += 1 }
            guard let others = refusals.admit(at: now) else { break }
            logger.warning("refused a datagram from \(source): \(refusal) (\(others) more suppressed)")
        }
    }

    private func linkChanged(_ host: UInt16, _ link: UInt8, isUp: Bool) {
        logger.info("link \(link) to node \(host) is \(isUp ? "up" : "down")")
        report(.link(link, host: host, isUp: isUp))
    }

    // MARK: Sending

    func send(_ datagram: UnsafeRawBufferPointer, to destination: TotemDestination, members: [UInt32]?, at now: Instant)
    {
        host.send(datagram, to: destination, at: now)
    }

    func flush() { buffers.flush() }

    // MARK: Redundant ring only

    func membersChanged(to members: [UInt32]) {}

    func reenable(at now: Instant, _ receiver: Receiver) {}
}
