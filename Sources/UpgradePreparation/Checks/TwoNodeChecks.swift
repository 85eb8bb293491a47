import Configuration
import EngineKit
import Reporting
import TotemNode

extension UpgradeCheck {
    /// With two nodes each of them can be alone, and then it may fence the other one.
    static let twoNodeChecks = [
        UpgradeCheck(subject: "two nodes: fencing") { plan in
            guard plan.pair != nil, let cib = plan.pacemaker else { return [] }
            guard !cib.fences else { return [.ok("\(cib.workingFencingDevices.count) devices")] }
            return [.fail(cib.place, cib.whyItFencesNobody, remedy: "Two nodes need fencing that works. Test it on both nodes first.")]
        },
        UpgradeCheck(subject: "two nodes: guard") { plan in
            guard plan.pair != nil else { return [] }
            return [
                .warn(
                    nil,
                    "whether the guard runs shows only on the upgraded node. Without it, a dead relay makes both nodes fence each other.",
                    remedy: "install corosync's drop-in from /usr/share/ringbridge there: it starts the guard, which replaces a dead relay "
                        + "before the token timeout (\(plan.old.timers.token.milliseconds) ms)"
                )
            ]
        },
        UpgradeCheck(subject: "two nodes: delay") { plan in
            guard let pair = plan.pair, let cib = plan.pacemaker, cib.fences else { return [] }
            return [FencingDelay.result(cib, first: pair.first, last: pair.last)]
        },
    ]
}

extension UpgradePlan {
    /// The nodes in the order of their upgrade, where there are two. The higher id goes first, unless the operator says otherwise: quorum
    /// devices favour the lower one.
    var pair: (first: CorosyncConf.Node, last: CorosyncConf.Node)? {
        guard old.nodes.count == 2 else { return nil }
        let nodes = nodes.sorted { $0.id > $1.id }
        return first != nil && nodes[1].pacemakerName == first ? (nodes[1], nodes[0]) : (nodes[0], nodes[1])
    }
}
