import Configuration
import Reporting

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
                        + "before the token timeout (\(plan.old.ring.token) ms)"
                )
            ]
        },
        UpgradeCheck(subject: "two nodes: delay") { plan in
            guard let pair = plan.pair, let cib = plan.pacemaker, cib.fences else { return [] }
            return [FencingDelay.result(cib, first: pair.first, last: pair.last)]
        },
        UpgradeCheck(subject: "two nodes: tie-breaker") { plan in
            guard let pair = plan.pair, let quorum = plan.tieBreaker else { return [] }
            let favoured = quorum.isHighest ? max(pair.first.id, pair.last.id) : quorum.id ?? min(pair.first.id, pair.last.id)
            guard favoured == pair.first.id else { return [.ok("the quorum device favours \(pair.last.label), which stays old longer")] }
            return [
                .warn(
                    quorum.place,
                    "the quorum device favours \(pair.first.label), which is upgraded first",
                    remedy: "Upgrade \(pair.last.label) first, or set tie_breaker to the id of \(pair.last.label) (\(pair.last.id))."
                )
            ]
        },
        UpgradeCheck(subject: "two nodes: order") { plan in
            guard let pair = plan.pair else { return [] }
            return [
                .ok(
                    "\(pair.first.label), then \(pair.last.label). From the first upgrade on, \(pair.last.label) can no longer restart with its "
                        + "old system. Plan both moves for one window."
                )
            ]
        },
    ]
}

extension UpgradePlan {
    /// The nodes in the order of their upgrade, where there are two. The higher id goes first, unless the operator says otherwise: quorum
    /// devices favour the lower one.
    var pair: (first: RingNode, last: RingNode)? {
        guard old.nodes.count == 2 else { return nil }
        let nodes = old.nodes.sorted { $0.id > $1.id }
        return nodes[1].name != nil && nodes[1].name == first ? (nodes[1], nodes[0]) : (nodes[0], nodes[1])
    }

    /// Whom the quorum device lets go on when the nodes lose each other: a node by its id, the highest, or else the lowest. Nil without a device.
    fileprivate var tieBreaker: (id: UInt32?, isHighest: Bool, place: ConfigurationPlace)? {
        guard let model = new.settings["quorum.device.model"], model.value == "net" else { return nil }
        guard let entry = new.settings["quorum.device.net.tie_breaker"] else { return (nil, false, model.place) }
        return (UInt32(entry.value), entry.value == "highest", entry.place)
    }
}
