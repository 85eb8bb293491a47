import Bridging
import EngineKit

/// When a standby last heard each node's address on each side. The packets do not show whether the node or its proxy
/// sent them, so that takes the active bridge's records.
struct Overheard {
    var times = PerSide<[UInt32: Instant]>(both: [:])
    /// The last HELLO of each legacy address, with its count of the members.
    var hellos: [UInt32: (members: Int, time: Instant)] = [:]
    /// The number of the last reliable message of each legacy address, and when it was first sent.
    private var messages: [UInt32: (sequence: UInt16, time: Instant)] = [:]
    private(set) var lastRetransmission: Instant?

    /// The hosts of the ring are asked every second.
    private static let ringLifetime = Interval.milliseconds(3500)

    mutating func noteMessage(_ sequence: UInt16, from node: UInt32, at now: Instant) {
        guard let last = messages[node], last.sequence == sequence else { return messages[node] = (sequence, now) }
        // A copy that the network has made follows at once.
        if now - last.time >= StandbyMachine.period { lastRetransmission = now }
    }

    /// The senders of HELLO that are no proxies, even if the active bridge reports them as failed or does not know
    /// them. A kernel that is still starting sends none.
    func legacyMembers(_ records: [UInt32: NodeRecord], helloPeriod: Interval, at now: Instant) -> Set<UInt32> {
        Set(hellos.filter { now - $0.value.time <= helloPeriod * 5 / 4 && records[$0.key]?.side != .totem }.keys)
    }

    /// The same for the hosts that answer at an address of the ring.
    func ringHosts(_ records: [UInt32: NodeRecord], at now: Instant) -> Set<UInt32> {
        Set(times.totem.filter { now - $0.value <= Self.ringLifetime && records[$0.key]?.side != .legacy }.keys)
    }

    /// The native members of `side` that are alive. Whatever was heard after `proxiesEnded` is native.
    func natives(
        on side: SideID,
        _ records: [UInt32: NodeRecord],
        proxiesEnded: Instant?,
        helloPeriod: Interval,
        at now: Instant
    ) -> Set<UInt32> {
        // One HELLO may be lost.
        let lifetime = side == .legacy ? helloPeriod * 9 / 4 : Self.ringLifetime
        let heard = times[side].filter { node, time in
            let isMember = records[node] == NodeRecord(side: side, standing: .member)
            return now - time <= lifetime && (isMember || proxiesEnded.map { time > $0 } == true)
        }
        return Set(heard.keys)
    }

    /// Whether one of `natives` counts more members than there are legacy nodes, and so still hears a proxy.
    func countsProxies(_ natives: Set<UInt32>, _ records: [UInt32: NodeRecord], helloPeriod: Interval, at now: Instant)
        -> Bool
    {
        let recorded = records.filter { $0.value == NodeRecord(side: .legacy, standing: .member) }.keys
        let newcomers = times.legacy.filter { records[$0.key]?.side != .totem && now - $0.value <= helloPeriod * 2 }
            .keys
        let nodes = Set(recorded).union(newcomers).count
        return natives.contains { hellos[$0]?.members ?? 0 > nodes }
    }

    /// When a legacy proxy was last heard. A host answers for a Totem proxy's address even if its bridge is dead.
    func lastProxy(_ records: [UInt32: NodeRecord]) -> Instant? {
        times.legacy.filter { records[$0.key]?.side == .totem }.values.max()
    }
}
