import EngineKit
import WireFormat

/// Hosts, the links between them, and a clock that jumps from one event to the next.
///
/// Everything random is drawn from one seed and everything happens in one thread, so that a run can be repeated
/// exactly.
public final class VirtualNetwork {
    /// How many datagrams a paused host's sockets keep; a kernel's default buffer holds about as many small ones.
    public static let pausedBacklogLimit = 256

    /// The delay from a host to itself, which no fault affects.
    private static let loopbackDelay = Interval.microseconds(10)

    /// How often a host may be woken at one and the same time before it counts as stuck.
    private static let wakesPerInstant = 1000

    private struct Station {
        var host: any SimulatedHost
        var isUp = true
        var isPaused = false
        var backlog: [PacketPool.Slot] = []
        var wake: Instant?
        var lastWake: Instant?
        var wakesAtThatTime = 0
    }

    /// The present time.
    public private(set) var now: Instant
    /// A hash of everything that hosts received, in order.
    public private(set) var digest = Digest()
    /// Datagrams that reached a host.
    public private(set) var deliveries = 0
    /// Set when virtual time stalled because this host kept asking to be woken without making progress.
    public private(set) var stalledHost: Int?
    /// Called with every datagram that a host sends, before any loss.
    public var tap: Tap?

    /// Decides whether a datagram passes from one host to another; nil for no rule. Called once for each receiver,
    /// before loss and delay are drawn.
    public var rule: Rule?

    /// Receives a datagram's time, source, destination and bytes.
    public typealias Tap = (Instant, Endpoint, Endpoint, UnsafeRawBufferPointer) -> Void

    /// Judges a datagram: the host it comes from, the host it goes to, bytes.
    public typealias Rule = (_ from: Int, _ to: Int, _ datagram: UnsafeRawBufferPointer) -> Bool

    private var random: RandomSource
    private var queue = EventQueue()
    private var packets = PacketPool()
    private var stations: [Station] = []
    private var holders: [Endpoint: Int] = [:]
    private var groups: [Endpoint: [GroupMember]] = [:]
    private var profile = LinkProfile.local
    private var linkProfiles: [Link: LinkProfile] = [:]
    private var blocked: Set<Link> = []
    /// Which of several networks an address or group is on; those that are not named are on network 0.
    private var networks: [Endpoint: Int] = [:]
    private var cut: Set<Int> = []
    private var networkProfiles: [Int: LinkProfile] = [:]
    /// Which hosts have no connection to a network.
    private var disconnected: [Int: Set<Int>] = [:]

    /// A member of a group. Members are kept in the order in which they joined.
    private struct GroupMember {
        var host: Int
        /// Whether it hears itself.
        var loopback: Bool
    }

    /// One direction between two hosts.
    private struct Link: Hashable {
        var from: Int
        var to: Int
    }

    /// A network without hosts, whose clock reads `start`.
    public init(seed: UInt64, start: Instant = Instant(nanoseconds: 1_000_000_000)) {
        random = RandomSource(seed: seed)
        now = start
    }

    // MARK: Hosts

    /// Number of hosts that were attached.
    public var hostCount: Int { stations.count }

    /// Attaches a host and returns its number.
    public func attach(_ host: any SimulatedHost) -> Int {
        stations.append(Station(host: host))
        return stations.count - 1
    }

    /// Assigns `endpoint`, on one of several networks, to `host`, replacing any previous holder.
    public func bind(_ endpoint: Endpoint, to host: Int, network: Int = 0) {
        holders[endpoint] = host
        networks[endpoint] = network
    }

    /// Releases `endpoint` if `host` holds it.
    public func release(_ endpoint: Endpoint, of host: Int) {
        if holders[endpoint] == host { holders[endpoint] = nil }
    }

    /// The host that has `endpoint`.
    public func holder(of endpoint: Endpoint) -> Int? { holders[endpoint] }

    /// Which of several networks an address or a group is on.
    public func number(ofNetworkWith endpoint: Endpoint) -> Int { networks[endpoint] ?? 0 }

    /// Joins `host` to `group` on one of several networks. With `loopback` it also receives its own datagrams.
    public func join(_ group: Endpoint, host: Int, network: Int = 0, loopback: Bool = false) {
        networks[group] = network
        guard groups[group]?.contains(where: { $0.host == host }) != true else { return }
        groups[group, default: []].append(GroupMember(host: host, loopback: loopback))
    }

    /// Whether `host` runs, paused or not.
    public func isUp(_ host: Int) -> Bool { stations[host].isUp }

    /// Whether `host` is stopped for the moment.
    public func isPaused(_ host: Int) -> Bool { stations[host].isPaused }

    /// Takes `host` down. Datagrams in flight to it are lost.
    public func takeDown(_ host: Int) {
        stations[host].isUp = false
        stations[host].isPaused = false
        dropBacklog(of: host)
    }

    /// Lets `host` run again after `takeDown`.
    public func bringUp(_ host: Int) {
        stations[host].isUp = true
        stations[host].wake = nil
    }

    /// Pauses `host` as SIGSTOP does: its timers stop and its sockets fill.
    public func pause(_ host: Int) {
        if stations[host].isUp { stations[host].isPaused = true }
    }

    /// Resumes a paused host at the current time. Whether it handles its overdue timers or its queued datagrams first
    /// is random.
    public func resume(_ host: Int) {
        guard stations[host].isPaused else { return }
        stations[host].isPaused = false
        stations[host].wake = nil
        let timersFirst = random.chance(0.5)
        if timersFirst { rearm(host) }
        for slot in stations[host].backlog { queue.schedule(.arrival(packet: slot, host: host), at: now) }
        stations[host].backlog.removeAll(keepingCapacity: true)
        if !timersFirst { rearm(host) }
    }

    private func dropBacklog(of host: Int) {
        for slot in stations[host].backlog { packets.release(slot) }
        stations[host].backlog.removeAll(keepingCapacity: true)
    }

    // MARK: Links

    /// Makes every link behave like `profile`, except those set one by one.
    public func setProfile(_ profile: LinkProfile) {
        self.profile = profile
    }

    /// Makes the direction from one host to another behave like `profile`; nil for like every other link.
    public func setProfile(_ profile: LinkProfile?, from: Int, to: Int) {
        linkProfiles[Link(from: from, to: to)] = profile
    }

    /// Makes every link on one of several networks behave like `profile`, except those set one by one; nil for like
    /// those of the others.
    public func setProfile(_ profile: LinkProfile?, network: Int) {
        networkProfiles[network] = profile
    }

    /// Blocks or unblocks the traffic from one host to another.
    public func setBlocked(_ isBlocked: Bool, from: Int, to: Int) {
        if isBlocked {
            blocked.insert(Link(from: from, to: to))
        } else {
            blocked.remove(Link(from: from, to: to))
        }
    }

    /// Blocks all traffic between `hosts` and the other hosts.
    public func isolate(_ hosts: Set<Int>) {
        for one in stations.indices {
            for other in stations.indices where hosts.contains(one) != hosts.contains(other) {
                setBlocked(true, from: one, to: other)
            }
        }
    }

    /// Blocks all traffic on one of several networks.
    public func cut(network: Int) {
        cut.insert(network)
    }

    /// Pulls the cables by which `hosts` are connected to one of several networks.
    public func disconnect(_ hosts: Set<Int>, from network: Int) {
        disconnected[network, default: []].formUnion(hosts)
    }

    /// Removes all partitions and loss; only `rule` stays.
    public func heal() {
        blocked.removeAll()
        cut.removeAll()
        disconnected.removeAll()
        linkProfiles.removeAll()
        networkProfiles.removeAll()
        profile = .local
    }

    // MARK: Datagrams

    /// Sends a datagram from `host` to an endpoint, or to a group: then every other host of the group gets a copy.
    public func transmit(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, host: Int, to destination: Endpoint)
    {
        tap?(now, source, destination, datagram)
        guard cut.isEmpty || !cut.contains(networks[destination] ?? 0) else { return }
        if let members = groups[destination] {
            let slot = packets.store(datagram, from: source, to: destination, viaGroup: true)
            for member in members where member.host != host || member.loopback {
                pass(slot, from: host, to: member.host)
            }
            packets.recycle(slot)
        } else if let target = holders[destination] {
            let slot = packets.store(datagram, from: source, to: destination, viaGroup: false)
            pass(slot, from: host, to: target)
            packets.recycle(slot)
        }
    }

    private func pass(_ slot: PacketPool.Slot, from: Int, to: Int) {
        guard from != to else {
            packets.retain(slot)
            return queue.schedule(.arrival(packet: slot, host: to), at: now + Self.loopbackDelay)
        }
        let link = Link(from: from, to: to)
        guard blocked.isEmpty || !blocked.contains(link), isConnected(link, for: slot) else { return }
        if let rule, !packets[slot].bytes.withUnsafeBytes({ rule(from, to, $0) }) { return }
        let profile = profile(of: link, for: slot)
        guard !random.chance(profile.loss) else { return }
        for _ in 0..<(random.chance(profile.duplication) ? 2 : 1) {
            let copy = random.chance(profile.damage) ? packets.damage(slot, random: &random) : slot
            packets.retain(copy)
            queue.schedule(
                .arrival(packet: copy, host: to),
                at: now + profile.delay + random.interval(upTo: profile.jitter)
            )
        }
    }

    /// Whether both ends of a link have a connection to the network that a datagram is on.
    private func isConnected(_ link: Link, for slot: PacketPool.Slot) -> Bool {
        guard !disconnected.isEmpty, let hosts = disconnected[number(ofNetworkWith: packets[slot].destination)] else {
            return true
        }
        return !hosts.contains(link.from) && !hosts.contains(link.to)
    }

    private func profile(of link: Link, for slot: PacketPool.Slot) -> LinkProfile {
        if !linkProfiles.isEmpty, let profile = linkProfiles[link] { return profile }
        guard !networkProfiles.isEmpty else { return profile }
        return networkProfiles[number(ofNetworkWith: packets[slot].destination)] ?? profile
    }

    // MARK: Time

    /// Makes step `number` happen at `time`.
    public func schedule(step number: Int, at time: Instant) {
        queue.schedule(.step(number), at: max(time, now))
    }

    /// Makes sure that `host` is called when its next timer is due. To be called after everything that may have set a
    /// timer.
    public func rearm(_ host: Int) {
        guard stations[host].isUp, let deadline = stations[host].host.nextDeadline else { return }
        if let wake = stations[host].wake, wake <= deadline { return }
        let wake = max(deadline, now)
        stations[host].wake = wake
        queue.schedule(.wake(host: host), at: wake)
    }

    /// Processes all events that are due by `end`, and sets the clock to `end`.
    public func run(until end: Instant, perform: (Int) -> Void) {
        while processNextEvent(until: end, perform: perform) {}
        now = max(now, end)
    }

    /// Processes events one at a time until `condition` holds, for at most `limit`. Returns whether it holds.
    public func run(atMost limit: Interval, until condition: () -> Bool, perform: (Int) -> Void = { _ in }) -> Bool {
        let end = now + limit
        while !condition() {
            guard processNextEvent(until: end, perform: perform) else {
                now = max(now, end)
                return condition()
            }
        }
        return true
    }

    /// Processes the next event. Returns false if none is due by `end`.
    private func processNextEvent(until end: Instant, perform: (Int) -> Void) -> Bool {
        guard stalledHost == nil, let time = queue.nextTime, time <= end, let (_, event) = queue.takeNext() else {
            return false
        }
        now = time
        switch event {
        case .arrival(let slot, let host): arrive(slot, at: host)
        case .wake(let host): wake(host)
        case .step(let number): perform(number)
        }
        return true
    }

    private func arrive(_ slot: PacketPool.Slot, at host: Int) {
        guard stations[host].isUp, isAddressed(slot, host) else { return packets.release(slot) }
        if stations[host].isPaused {
            guard stations[host].backlog.count < Self.pausedBacklogLimit else { return packets.release(slot) }
            stations[host].backlog.append(slot)
            return
        }
        let packet = packets[slot]
        deliveries += 1
        digest.add(now.nanoseconds)
        digest.add(host)
        packet.bytes.withUnsafeBytes { bytes in
            digest.add(bytes)
            stations[host].host.receive(
                bytes,
                from: packet.source,
                to: packet.destination,
                viaGroup: packet.viaGroup,
                on: self
            )
        }
        packets.release(slot)
        rearm(host)
    }

    /// An address may have moved while the datagram was under way.
    private func isAddressed(_ slot: PacketPool.Slot, _ host: Int) -> Bool {
        packets[slot].viaGroup || holders[packets[slot].destination] == host
    }

    private func wake(_ host: Int) {
        // Wakeups that an earlier one has superseded, or that predate a crash, are recognised by their time.
        guard stations[host].wake == now else { return }
        stations[host].wake = nil
        guard stations[host].isUp, !stations[host].isPaused, let deadline = stations[host].host.nextDeadline else {
            return
        }
        if deadline <= now {
            stations[host].wakesAtThatTime = stations[host].lastWake == now ? stations[host].wakesAtThatTime + 1 : 0
            stations[host].lastWake = now
            if stations[host].wakesAtThatTime > Self.wakesPerInstant { stalledHost = host }
            stations[host].host.advance(on: self)
        }
        rearm(host)
    }
}
