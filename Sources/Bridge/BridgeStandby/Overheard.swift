import Bridging
import EngineKit

/// When a standby last heard each node's address on each side. The packets do not show whether the node or its proxy
/// sent them, so that takes the active bridge's records.
struct Overheard {
    var times = PerSide<[UInt32: Instant]>(both: [:])
    /// The number of members in the last HELLO of each legacy address.
    var memberCounts: [UInt32: Int] = [:]

    /// The hosts of the ring are asked every second.
    private static let ringLifetime = Interval.milliseconds(3500)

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
        return natives.contains { memberCounts[$0, default: 0] > nodes }
    }

    /// When a legacy proxy was last heard. A host answers for a Totem proxy's address even if its bridge is dead.
    func lastProxy(_ records: [UInt32: NodeRecord]) -> Instant? {
        times.legacy.filter { records[$0.key]?.side == .totem }.values.max()
    }
}
