import Bridging
import EngineKit

/// When a standby last heard each node's address on each side. The packets do not show whether the node or its proxy
/// sent them, so that takes the active bridge's records.
struct Overheard {
    var times = PerSide<[UInt32: Instant]>(both: [:])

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

    /// When a legacy proxy was last heard. A host answers for a Totem proxy's address even if its bridge is dead.
    func lastProxy(_ records: [UInt32: NodeRecord]) -> Instant? {
        times.legacy.filter { records[$0.key]?.side == .totem }.values.max()
    }
}
