import EngineKit
import WireFormat

/// One link to a peer: whether it works, how long a packet takes over it and how large it may be (docs/protocol/knet.md#links).
struct KnetLink: Sendable {
    /// The peer's end.
    let endpoint: Endpoint
    /// What it has in common with the other links of its number.
    private(set) var settings: KnetLinkSettings
    /// Whether enough pongs came, and the latest in time.
    private(set) var isUp = false
    /// How large packets may be.
    var discovery: PathDiscovery
    /// Average time of a ping and its pong.
    private(set) var latency = Interval.zero

    private var samples = 0
    /// Pongs since the link was last down.
    private var pongs = 0
    /// When the peer last showed that it hears this host: by a pong, or by data, which it sends only while it gets pongs. Under load pongs
    /// wait behind data.
    private var lastSign: Instant?
    private var nextPing = Instant.zero

    /// A link to `endpoint` over which nothing has come.
    init(to endpoint: Endpoint, _ settings: KnetLinkSettings) {
        self.endpoint = endpoint
        self.settings = settings
        discovery = PathDiscovery(smallest: PacketSizes.smallestMTU(endpoint.address.family), largest: settings.interfaceMTU)
    }

    /// When `takeDuePing`, `expire` or the search for the path MTU have something to do.
    var deadline: Instant {
        var next = nextPing
        if let end { next = min(next, end) }
        if let search = discovery.deadline { next = min(next, search) }
        return next
    }

    /// When the link is down unless the peer gives a sign. A slow way gets more time (`threads_heartbeat.c:194@kn125`).
    private var end: Instant? { lastSign.map { $0 + settings.timers.pingTimeout + latency * 2 } }

    /// Sends the next ping at once.
    mutating func pingAtOnce() { nextPing = .zero }

    /// The interfaces of the link's network carry IP packets of `mtu` bytes from now on.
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

    /// A pong came, `roundTrip` after its ping; `isKnown` tells whether the peer knows this host. Says whether the link has come up by it.
    mutating func pongCame(roundTrip: Interval, isKnown: Bool, at now: Instant) -> Bool {
        lastSign = now
        // Too late is as good as never. A time from before the first ping is none of this host.
        guard .zero...settings.timers.pingTimeout ~= roundTrip else { return false }
        samples = min(samples + 1, max(1, settings.timers.pingPrecision))
        latency = (latency * Int64(samples - 1) + roundTrip) / Int64(samples)
        guard !isUp else { return false }
        pongs += 1
        return pongs > settings.timers.pongCount && isKnown ? raise(at: now) : false
    }

    /// Data came. Where pongs come, too, the peer has found already that the link works (`threads_rx.c:330@kn`). Says whether the link has
    /// come up by it.
    mutating func dataCame(isKnown: Bool, at now: Instant) -> Bool {
        guard isUp || pongs > 0 && isKnown else { return false }
        lastSign = now
        return !isUp && raise(at: now)
    }

    private mutating func raise(at now: Instant) -> Bool {
        isUp = true
        discovery.linkIsUp(at: now)
        return true
    }

    /// Whether the link went down because the peer's time for a sign is over.
    mutating func expire(at now: Instant) -> Bool {
        guard let end, end <= now else { return false }
        lastSign = nil
        pongs = 0
        guard isUp else { return false }
        isUp = false
        samples = 0
        latency = .zero
        discovery.linkIsDown()
        return true
    }
}
