import EngineKit
import LinuxRuntime
import Sides

/// Stores an unfinished join in the state file as one number per member, which holds the time of the join and the
/// member's role in it.
extension StateFile {
    private static let isUnanswered: UInt64 = 1
    private static let joins: UInt64 = 2
    private static let partBits: UInt64 = 2

    /// Stores `join` in place of the last one.
    func store(_ join: UnfinishedJoin) {
        let moment = UInt64(max(0, join.confirmed.nanoseconds)) << Self.partBits
        for node in join.members {
            let part = (join.unanswered.contains(node) ? Self.isUnanswered : 0) | (node == join.joiner ? Self.joins : 0)
            store(moment | part, .partInJoin, of: node)
        }
    }

    /// The last join that was stored since this host started.
    func unfinishedJoin(at now: Instant) -> UnfinishedJoin? {
        // A time in the future belongs to an earlier boot of the host.
        let parts = all(.partInJoin).filter { $0.value >> Self.partBits <= UInt64(max(0, now.nanoseconds)) }
        guard let moment = parts.values.map({ $0 >> Self.partBits }).max() else { return nil }
        let members = parts.filter { $0.value >> Self.partBits == moment }
        guard let joiner = members.first(where: { $0.value & Self.joins != 0 })?.key else { return nil }
        return UnfinishedJoin(
            joiner: joiner,
            members: members.keys.sorted(),
            unanswered: Set(members.filter { $0.value & Self.isUnanswered != 0 }.keys),
            confirmed: Instant(nanoseconds: Int64(moment))
        )
    }
}
