import CmanWire
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

/// The tables for captures of kernel cman.
extension ChainRules {
    static let applications: [ChainRule<LegacyWatch.Application>] = [
        .init("joinWasRefused", .warning, [.joinRefused], "the cluster refused to let {peer} join") {
            $0.refusal != nil
        },
        .init(
            "joinWasIgnored",
            .warning,
            [.joinRefused],
            "{count} join requests of {peer} had no answer",
            advice: "check that the nodes that it asks are running members, and receive its packets"
        ) { $0.isIgnored },
    ]

    static let transitions: [ChainRule<(duration: Int64, hasEnded: Bool)>] = [
        .init("transitionWasSlow", .critical, [.transitionStuck], "a transition that {node} began took {duration}") {
            $0.duration >= longTransition && $0.hasEnded
        },
        .init(
            "transitionNeverEnded",
            .critical,
            [.transitionStuck],
            "a transition that {node} began had not ended after {duration}"
        ) { $0.duration >= longTransition },
    ]

    static let repetitions: [ChainRule<(count: Int, departures: [LegacyWatch.Departure])>] = [
        // A node that has died or was killed acknowledges nothing, and its departure is reported already.
        .init("resendsAreExpected", .notice, [.packetLoss], resent, kind: "unacknowledged") {
            $0.count < manyResends || $0.departures.contains { $0.killer != nil || $0.isLoss }
        },
        .init("resendsRepeat", .warning, [.packetLoss], resent, kind: "unacknowledged") { _ in true },
    ]

    static let strayVotes: [ChainRule<StrayVotesWatch.Crash>] = [
        .init(
            "votesOfANonMember",
            .critical,
            [.cmanCrashed],
            "a RECONFIG of votes from {peer}, which had been dropped, reached {node}; that crashes kernel cman"
        ) { _ in true }
    ]

    static let dissents: [ChainRule<UInt32>] = [
        .init(
            "viewsDiffer",
            .critical,
            [.transitionStuck],
            "{node} did not see the members as the master did (VIEWACK)",
            kind: "dissent",
            advice: "restart cman on that node: the views do not converge by themselves"
        ) { _ in true }
    ]

    static let elections: [ChainRule<LegacyWatch.Election>] = [
        .init(
            "masterWasReplaced",
            .notice,
            [.transitionStuck],
            "the master of a transition changed {count} times; the last one is {peer}",
            kind: "election",
            advice: "nothing: this is how cman goes on when a master dies or gives up"
        ) { [.newMaster, .deadMaster].contains(CmanTransitionReason(rawValue: $0.reason)) }
    ]

    private static let resent = "{count} messages were sent again because an acknowledgement was missing"
    private static let manyResends = 3
    /// cman gives up a transition step after 15 s and starts over, so one that lasts for twice that long is stuck.
    private static let longTransition = 30 * Span.second
}
