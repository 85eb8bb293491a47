import EngineKit
import TotemWire
import WireFormat

/// A host of knet without I/O: it holds links to other hosts, finds out how large packets may be, splits messages, protects them, and puts
/// together what the others send (docs/protocol/knet.md).
///
/// It takes datagrams, time and messages, and gives datagrams and events. Whoever runs it binds a socket for each link to this host's end
/// of it, and forbids the kernel to split packets, because probes of the path MTU would come through otherwise.
///
/// A host is small, some 5 KB and 16 KB for each peer, so that a process can run many. They may share a `KnetEnvelope` and one `Output`.
public struct KnetNode: NodeEngine {
    /// What its calls want done.
    public typealias Output = Effects<KnetDestination, KnetEvent>

    /// Its id.
    public let hostID: UInt16
    /// How packets are protected. A change counts from the next packet on.
    public var security: KnetSecurity

    /// Which of several links messages take.
    let linkMode: KnetLinkMode
    /// By the number of the link.
    private(set) var links: [KnetLinkSettings]
    var peers: [KnetPeer]
    /// Number of the latest message; 0 before the first, and never again.
    var sequence: UInt16 = 0
    var writer: PacketWriter
    var buffers = BufferPool()
    /// Packets of the message that is being sent.
    var packets: [ByteRange] = []
    /// Room for a packet that is decrypted.
    var opened: [UInt8] = []

    /// A host that begins with the first call of `advance`, which is due at once. `salts` makes the salts of encrypted packets; outside
    /// tests it is the system's random source.
    public init(
        configuration: KnetConfiguration,
        salts: some RandomNumberGenerator & Sendable
    ) throws(KnetConfiguration.Failure) {
        try configuration.validate()
        hostID = configuration.hostID
        security = configuration.security
        linkMode = configuration.linkMode
        links = configuration.links
        peers = configuration.peers.map { KnetPeer($0, configuration.links) }
        writer = PacketWriter(salts: salts)
    }

    /// Begins anew, whoever spoke with this id before: every peer is told to forget what it knows of the host's packets, and messages count
    /// from 1 again.
    ///
    /// Who has spoken for a host that now speaks for itself again calls it once more, carries the effects out, and falls silent: otherwise
    /// the peers take that host's first packets for copies of what they have.
    public mutating func beginAnew(at now: Instant, into effects: inout Output) {
        sequence = 0
        for peer in peers.indices { peers[peer].beginAnew() }
        advance(to: now, into: &effects)
    }

    /// From now on `new` are the other hosts. What is known of those that stay as they are is kept. When it throws, nothing has changed.
    public mutating func setPeers(_ new: [KnetConfiguration.Peer]) throws(KnetConfiguration.Failure) {
        try KnetConfiguration(hostID: hostID, peers: new, links: links).validate()
        peers = new.map { configuration in
            guard var peer = peers.first(where: { $0.id == configuration.id }) else { return KnetPeer(configuration, links) }
            peer.setLinks(configuration.links, links)
            return peer
        }
    }

    /// The interfaces of the links with `number` carry IP packets of `mtu` bytes from now on; packets that are too large are not sent any
    /// more, and the path MTU is searched for again. When it throws, nothing has changed.
    public mutating func setInterfaceMTU(
        _ mtu: Int,
        ofLink number: Int,
        at now: Instant,
        into effects: inout Output
    ) throws(KnetConfiguration.Failure) {
        guard links.indices.contains(number), links[number].interfaceMTU != mtu else { return }
        for peer in peers where peer.links.indices.contains(number) {
            try KnetConfiguration.validate(mtu, peer.links[number].endpoint.address.family)
        }
        links[number].interfaceMTU = mtu
        for peer in peers.indices where peers[peer].links.indices.contains(number) {
            let before = peers[peer][number].discovery.mtu
            peers[peer][number].setInterfaceMTU(mtu, at: now)
            reportPacketSize(peer, number, ifOtherThan: before, into: &effects)
        }
        advance(to: now, into: &effects)
    }

    /// Every link as it stands.
    public var status: [KnetLinkStatus] {
        peers.flatMap { peer in
            peer.links.enumerated().map { number, link in
                KnetLinkStatus(
                    host: peer.id,
                    link: UInt8(number),
                    endpoint: link.endpoint,
                    isUp: link.isUp,
                    latency: link.latency,
                    pathMTU: link.discovery.mtu,
                    packetSize: dataSize(of: link)
                )
            }
        }
    }

    public var nextDeadline: Instant? {
        var next: Instant?
        for peer in peers.indices {
            for link in peers[peer].links.indices {
                let deadline = peers[peer].links[link].deadline
                next = min(deadline, next ?? deadline)
            }
        }
        return next
    }

    public mutating func advance(to now: Instant, into effects: inout Output) {
        var isPingDue = false
        for peer in peers.indices {
            for link in peers[peer].links.indices {
                if peers[peer][link].expire(at: now) {
                    effects.report(.linkDown(host: peers[peer].id, link: UInt8(link)))
                    if !peers[peer].isReachable { peers[peer].forget(to: &buffers) }
                }
                if peers[peer][link].takeDuePing(at: now) {
                    ping(peer, link, at: now, into: &effects)
                    isPingDue = true
                }
                search(peer, link, at: now, into: &effects) { $0.takeDue(at: now, interval: $1) }
            }
        }
        if isPingDue { buffers.releaseUnused() }
    }
}
