import EngineKit
import WireFormat

/// One link to a peer: its state, latency and path MTU (docs/protocol/knet.md#links).
struct KnetLink: Sendable {
    /// The peer's end.
    let endpoint: Endpoint
    /// Shared by all links with the same number.
    private(set) var settings: KnetLinkSettings
    /// Whether enough pongs have arrived, and the link has not timed out since.
    private(set) var isUp = false
    var discovery: PathDiscovery
    /// The average round-trip time of pings.
    private(set) var latency = Interval.zero

    private var samples = 0
    /// Pongs since the link was last down.
    private var pongs = 0
    /// When the peer last showed that it hears this host: by a pong, or by data, which it sends only while it gets
    /// pongs. Under load pongs wait behind data.
    private var lastHeard: Instant?
    private var nextPing = Instant.zero

    init(to endpoint: Endpoint, _ settings: KnetLinkSettings) {
        self.endpoint = endpoint
        self.settings = settings
        discovery = PathDiscovery(
            smallest: PacketSizes.smallestMTU(endpoint.address.family),
            largest: settings.interfaceMTU
        )
    }

    /// The next deadline of `takeDuePing`, `expire` or path MTU discovery.
    var deadline: Instant {
        var next = nextPing
        if let end { next = min(next, end) }
        if let search = discovery.deadline { next = min(next, search) }
        return next
    }

    /// When the link times out. A link with high latency gets more time (`threads_heartbeat.c:194@kn125`).
    private var end: Instant? { lastHeard.map { $0 + settings.timers.pingTimeout + latency * 2 } }

    /// Sends the next ping at once.
    mutating func pingAtOnce() { nextPing = .zero }

    mutating func setInterfaceMTU(_ mtu: Int, at now: Instant) {
        settings.interfaceMTU = mtu
        discovery.setLargest(mtu, at: now)
    }

    /// Whether a ping is due at `now`; it counts as sent.
    mutating func takeDuePing(at now: Instant) -> Bool {
        guard nextPing <= now else { return false }
        nextPing = now + settings.timers.pingInterval
        return true
    }

    /// Whether the link is up, and a ping is due by `limit` and within half an interval from `now`; it counts as sent.
    mutating func takePing(dueBy limit: Instant, at now: Instant) -> Bool {
        guard isUp, nextPing <= min(limit, now + settings.timers.pingInterval / 2) else { return false }
        pingAtOnce()
        return takeDuePing(at: now)
    }

    /// Handles a pong; `isKnown` is whether the peer has registered this host's restart. Returns whether the link came
    /// up.
    mutating func receivePong(roundTrip: Interval, isKnown: Bool, at now: Instant) -> Bool {
        lastHeard = now
        // Ignore a late pong, and a timestamp that cannot be this host's.
        guard .zero...settings.timers.pingTimeout ~= roundTrip else { return false }
        samples = min(samples + 1, max(1, settings.timers.pingPrecision))
        latency = (latency * Int64(samples - 1) + roundTrip) / Int64(samples)
        guard !isUp else { return false }
        pongs += 1
        return pongs > settings.timers.pongCount && isKnown ? raise(at: now) : false
    }

    /// Handles received data. If pongs arrive too, the peer has already found the link working (`threads_rx.c:330@kn`).
    /// Returns whether the link came up.
    mutating func receiveData(isKnown: Bool, at now: Instant) -> Bool {
        guard isUp || pongs > 0 && isKnown else { return false }
        lastHeard = now
        return !isUp && raise(at: now)
    }

    private mutating func raise(at now: Instant) -> Bool {
        isUp = true
        discovery.linkIsUp(at: now)
        return true
    }

    /// Takes the link down if it has timed out, and returns whether it did.
    mutating func expire(at now: Instant) -> Bool {
        guard let end, end <= now else { return false }
        lastHeard = nil
        pongs = 0
        guard isUp else { return false }
        isUp = false
        samples = 0
        latency = .zero
        discovery.linkIsDown()
        return true
    }
}
