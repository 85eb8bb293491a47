import EngineKit
import TotemSecurity
import TotemWire
import WireFormat

/// What goes over links besides messages: pings, and probes of the path MTU (docs/protocol/knet.md#links).
extension KnetNode {
    /// After every 8191 messages tells the current number over every link, so that nobody falls out of step who got none of them
    /// (docs/protocol/knet.md#duplicates).
    mutating func tellNumberIfDue(at now: Instant, into effects: inout Output) {
        guard sequence.isMultiple(of: 8191) else { return }
        for peer in peers.indices where peers[peer].knowsBeginning {
            for link in peers[peer].links.indices {
                transmit(.ping(KnetPing(link: link, sequence: sequence, isTimed: false, at: now)), to: peer, link, into: &effects)
            }
        }
    }

    /// Sends the regular ping of a link; a peer that takes this host for another one gets two that change its mind (`KnetPeer`).
    mutating func ping(_ peer: Int, _ link: Int, at now: Instant, into effects: inout Output) {
        let isKnown = peers[peer].knowsBeginning
        if !isKnown { transmit(.ping(KnetPing(link: link, sequence: 1, isTimed: true, at: now)), to: peer, link, into: &effects) }
        let number = isKnown ? sequence : 0
        transmit(.ping(KnetPing(link: link, sequence: number, isTimed: true, at: now)), to: peer, link, into: &effects)
    }

    /// Sends the pings of links that are up which would be due by `limit`, so that this host need not wake up for them. They come at most
    /// twice as often by that.
    package mutating func pingAhead(until limit: Instant, at now: Instant, into effects: inout Output) {
        var hasPinged = false
        for peer in peers.indices {
            for link in peers[peer].links.indices where peers[peer][link].takePing(dueBy: limit, at: now) {
                ping(peer, link, at: now, into: &effects)
                hasPinged = true
            }
        }
        if hasPinged { buffers.releaseUnused() }
    }

    /// Brings every link up at both ends within a round trip, after this host was away: one lost ping takes a link down, and regular pings
    /// need half the token timeout to raise it.
    ///
    /// Peers get pongs that they have not asked for, with `now` as the time of the ping (`threads_rx.c:699-739@kn125`). So it is only for peers
    /// that read the same clock, as the daemon beside a relay does.
    public mutating func resume(at now: Instant, into effects: inout Output) {
        for peer in peers.indices {
            for link in peers[peer].links.indices {
                for _ in 0...max(0, peers[peer].links[link].settings.timers.pongCount) {
                    transmit(.pong(KnetPing(link: link, sequence: 0, isTimed: true, at: now)), to: peer, link, into: &effects)
                    ping(peer, link, at: now, into: &effects)
                }
            }
        }
    }

    /// Sends a path MTU probe that fills an IP packet of `mtu` bytes, as far as encryption lets it. Gives the size that it names.
    private mutating func probe(_ peer: Int, _ link: Int, mtu: Int, into effects: inout Output) -> UInt16 {
        let family = peers[peer].links[link].endpoint.address.family
        let count = PacketSizes.probeSize(mtu: mtu, family, security.active)
        let datagram = security.active?.sealedSize(count) ?? count
        var probe = KnetPMTUD()
        probe.link = UInt8(link)
        probe.size = UInt16(clamping: datagram + PacketSizes.networkHeaders(family))
        withUnsafeTemporaryAllocation(byteCount: count - PacketSizes.probeHeader, alignment: 1) { filling in
            filling.initializeMemory(as: UInt8.self, repeating: 0)
            transmit(.pmtud(probe), UnsafeRawBufferPointer(filling), to: peer, link, into: &effects)
        }
        return probe.size
    }

    /// Lets `step` go on with a link's search for the path MTU, and sends the probe that it wants.
    mutating func search(
        _ peer: Int,
        _ link: Int,
        at now: Instant,
        into effects: inout Output,
        _ step: (inout PathDiscovery, Interval) -> Int?
    ) {
        let before = peers[peer].links[link].discovery.mtu
        let timers = peers[peer].links[link].settings.timers
        let wanted = step(&peers[peer][link].discovery, timers.pathMTUInterval)
        reportPacketSize(peer, link, ifOtherThan: before, into: &effects)
        guard let mtu = wanted else { return }
        let named = probe(peer, link, mtu: mtu, into: &effects)
        peers[peer][link].discovery.sent(mtu, announced: named, at: now, timeout: timers.pingTimeout)
    }

    /// Tells how much data packets over a link carry, if its path MTU is not `mtu` any more.
    func reportPacketSize(_ peer: Int, _ link: Int, ifOtherThan mtu: Int, into effects: inout Output) {
        guard peers[peer].links[link].discovery.mtu != mtu else { return }
        effects.report(.packetSize(dataSize(of: peers[peer].links[link]), host: peers[peer].id, link: UInt8(link)))
    }
}
