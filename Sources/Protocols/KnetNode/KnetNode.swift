import EngineKit
import TotemWire
import WireFormat

/// A knet host without I/O. It maintains links to its peers, discovers path MTUs, and fragments, encrypts and
/// reassembles messages (docs/protocol/knet.md).
///
/// Its inputs are datagrams, time and messages; its outputs are datagrams and events. The caller binds one socket per
/// link to this host's end, and disables IP fragmentation, which would let every path MTU probe through.
///
/// A host needs about 5 KB, plus 16 KB per peer, so a process can run many. They may share a `KnetEnvelope` and one
/// `Output`.
public struct KnetNode: NodeEngine {
    public typealias Output = Effects<KnetDestination, KnetEvent>

    public let hostID: UInt16
    /// How packets are protected. A change applies from the next packet.
    public var security: KnetSecurity

    let linkMode: KnetLinkMode
    /// Indexed by link number.
    private(set) var links: [KnetLinkSettings]
    var peers: [KnetPeer]
    /// The sequence number of the latest message; 0 only before the first.
    var sequence: UInt16 = 0
    /// See `hastenLinks`.
    var endOfHaste = Instant.zero
    var writer: PacketWriter
    var buffers = BufferPool()
    /// Packets of the message that is being sent.
    var packets: [ByteRange] = []
    /// The buffer for a decrypted packet.
    var opened: [UInt8] = []

    /// The host starts with the first call of `advance`, which is due immediately. `salts` generates the salts of
    /// encrypted packets; outside tests it is the system's random source.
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

    /// Restarts the host: every peer is made to reset its receive window for this id, and sequence numbers start from 1
    /// again.
    ///
    /// To hand the id back to the real host, call this once more, carry out the effects and stop sending. Otherwise the
    /// peers drop that host's first packets as duplicates.
    public mutating func beginAnew(at now: Instant, into effects: inout Output) {
        sequence = 0
        for peer in peers.indices { peers[peer].announceRestart() }
        advance(to: now, into: &effects)
    }

    /// Replaces the peers, keeping the state of unchanged ones. If it throws, nothing has changed.
    public mutating func setPeers(_ new: [KnetConfiguration.Peer]) throws(KnetConfiguration.Failure) {
        try KnetConfiguration(hostID: hostID, peers: new, links: links).validate()
        peers = new.map { configuration in
            guard var peer = peers.first(where: { $0.id == configuration.id }) else {
                return KnetPeer(configuration, links)
            }
            peer.setLinks(configuration.links, links)
            return peer
        }
    }

    /// Sets the interface MTU of the links with `number`. Larger packets are no longer sent, and path MTU discovery
    /// restarts. If it throws, nothing has changed.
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

    /// The current state of every link.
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
