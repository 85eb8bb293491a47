import Reporting
import UpgradeModel

/// What `plan` says about the shift, in sentences. `order` has the nodes' names.
extension VotePlan {
    /// Nil if the side of these services has quorum without the bridge in every visit and every hold.
    package func dependence(of handover: CmanPlan.Handover, order: [String]) -> String? {
        let visits = exposure(ofHandoverAt: handover.position).map { order[$0] }
        let holds = exposureInHolds(ofHandoverAt: handover.position).map { order[$0] }
        let times =
            (visits.isEmpty ? [] : ["during the upgrade of \(Phrase.list(visits))"])
            + (holds.isEmpty ? [] : ["after that of \(Phrase.list(holds))"])
        guard !times.isEmpty else { return nil }
        let when = visits.isEmpty ? "after the upgrade of \(Phrase.list(holds))" : Phrase.list(times)
        return "\(Phrase.list(handover.services.map(\.name))): quorum only through the bridge \(when), "
            + "because the other side has the majority"
    }

    /// The faults that cost more than they would without the shift.
    package func costs(for handovers: [CmanPlan.Handover], order: [String]) -> [String] {
        guard let first = shifts.first else { return [] }
        let ids = configured.indices.map(UInt32.init)
        var account = PresentVotes(configured: Dictionary(uniqueKeysWithValues: zip(ids, configured.map(UInt32.init))))
        let indispensable = shifts.flatMap { shift in
            // The last node has its extra votes only after the others have given theirs up.
            [shift.votes, zip(shift.votes, configured).map(min)].flatMap { votes in
                [Set(ids), Set(ids).subtracting([ids[shift.position]])].flatMap { members in
                    account.seen = Dictionary(uniqueKeysWithValues: ids.map { ($0, 0) })
                    for id in members { account.seen[id] = UInt32(votes[Int(id)]) }
                    return account.shift(among: members) { order[Int($0)] }?.quorumDependsOn ?? []
                }
            }
        }
        let names = order.filter(indispensable.contains)
        let last = order[order.count - 1]
        var costs = [
            "from the stop of \(order[first.position]) until the handovers after \(order[turn - 1]) have ended, "
                + "\(last) has extra votes, and a partition without it may have no quorum"
                + (names.isEmpty ? "" : "; quorum then depends on \(Phrase.list(names)) at times")
        ]
        let early = handovers.filter { $0.position <= turn }.flatMap(\.services).map(\.name)
        if !early.isEmpty {
            costs.append(
                "\(Phrase.list(early)): until those handovers have ended, Pacemaker needs the bridge to recover a "
                    + "service that it has got"
            )
        }
        return costs
    }
}
