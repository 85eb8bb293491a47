import EngineKit
import TotemSecurity
import TotemWire
import WireFormat

/// Link maintenance: pings and path MTU probes (docs/protocol/knet.md#links).
extension KnetNode {
    /// Announces the current sequence number on every link after each 8191 messages, so that a peer that received none
    /// of them stays in step (docs/protocol/knet.md#duplicates).
    mutating func announceSequenceIfDue(at now: Instant, into effects: inout Output) {
        guard sequence.isMultiple(of: 8191) else { return }
        for peer in peers.indices where peers[peer].hasSeenRestart {
            for link in peers[peer].links.indices {
                transmit(
                    .ping(KnetPing(link: link, sequence: sequence, isTimed: false, at: now)),
                    to: peer,
                    link,
                    into: &effects
                )
            }
        }
    }

    /// Sends a link's periodic ping. A peer that has not registered this host's restart gets the two pings that reset
    /// its window (`KnetPeer`).
    mutating func ping(_ peer: Int, _ link: Int, at now: Instant, into effects: inout Output) {
        let isKnown = peers[peer].hasSeenRestart
        if !isKnown {
            transmit(.ping(KnetPing(link: link, sequence: 1, isTimed: true, at: now)), to: peer, link, into: &effects)
        }
        let number = isKnown ? sequence : 0
        transmit(.ping(KnetPing(link: link, sequence: number, isTimed: true, at: now)), to: peer, link, into: &effects)
    }

    mutating func answer(_ ping: KnetPing, of peer: Int, _ link: Int, at now: Instant, into effects: inout Output) {
        let repetitions = now < endOfHaste ? peers[peer][link].settings.timers.pongCount : 0
        for _ in 0...max(0, repetitions) { transmit(.pong(ping), to: peer, link, into: &effects) }
    }

    /// For some seconds, lets each peer raise a link with one ping, instead of three. That wait guards against a link
    /// that flaps, which says nothing about a host that has just started.
    package mutating func hastenLinks(at now: Instant) { endOfHaste = now + Self.haste }

    /// It outlasts the peers' ARP requests from before the start, whose failure takes a link down once more.
    private static let haste = Interval.seconds(10)

    /// Sends early the pings that would be due by `limit` on links that are up, which saves a wakeup. This at most
    /// doubles the ping rate.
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

    /// Brings every link up at both ends within a round trip, after this host was away: one lost ping takes a link
    /// down, and regular pings need half the token timeout to raise it.
    ///
    /// Peers get unsolicited pongs, with `now` as the time of the ping (`threads_rx.c:699-739@kn125`). Use it only with
    /// peers that read the same clock, as the daemon beside a relay does.
    public mutating func resume(at now: Instant, into effects: inout Output) {
        for peer in peers.indices {
            for link in peers[peer].links.indices {
                for _ in 0...max(0, peers[peer].links[link].settings.timers.pongCount) {
                    transmit(
                        .pong(KnetPing(link: link, sequence: 0, isTimed: true, at: now)),
                        to: peer,
                        link,
                        into: &effects
                    )
                    ping(peer, link, at: now, into: &effects)
                }
            }
        }
    }

    /// Sends a path MTU probe that fills an IP packet of `mtu` bytes as closely as encryption allows. Returns the size
    /// stated in the probe.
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

    /// Advances a link's path MTU discovery with `step`, and sends the resulting probe.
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

    /// Reports a link's payload size if its path MTU is no longer `mtu`.
    func reportPacketSize(_ peer: Int, _ link: Int, ifOtherThan mtu: Int, into effects: inout Output) {
        guard peers[peer].links[link].discovery.mtu != mtu else { return }
        effects.report(.packetSize(dataSize(of: peers[peer].links[link]), host: peers[peer].id, link: UInt8(link)))
    }
}
