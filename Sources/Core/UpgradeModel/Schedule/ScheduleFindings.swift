import Reporting

/// The verdict on a schedule, which `check` and `rehearse` share.
extension UpgradeSchedule {
    /// Everything that follows from the quorum settings.
    package var findings: [Finding] {
        // Both files usually have the same mistake. It is shown in the new one.
        var seen: Set<String> = []
        let settings = sides.reversed().flatMap(findings(of:)).filter { seen.insert($0.summary).inserted }
        return settings + (nodes.count > 1 ? [margin] : []) + pairFindings
    }

    /// The first step that costs quorum, or else the first at which one more loss would.
    package var margin: Finding {
        if let finding = steps.indices.lazy.compactMap(shortage(in:)).first { return finding }
        guard !sides.isEmpty else {
            return .ok("there is no quorum provider, so no step depends on votes", about: "margin")
        }
        guard let step = steps.first(where: { !$0.indispensable.isEmpty }) else {
            return .ok("every step keeps quorum, even if one more node fails", about: "margin")
        }
        let names = Phrase.commaList(step.indispensable.map { nodes[$0].name })
        return .ok(
            "every step keeps quorum; while \(nodes[step.node].name) is offline, \(names) must stay up",
            about: "margin"
        )
    }

    /// Why the step at `index` costs quorum; nil if it does not.
    package func shortage(in index: Int) -> Finding? {
        let node = nodes[steps[index].node]
        for side in sides {
            guard let shortage = side.whole.shortage(without: node.id, called: node.name) else { continue }
            return Finding(
                ignoresQuorum ? .warning : .critical,
                about: "margin",
                at: side.place(shortage.key),
                """
                step \(index + 1) loses \
                quorum\(ignoresQuorum ? ", which Pacemaker ignores (no-quorum-policy=ignore)" : ""): \(shortage.cause)
                """,
                remedy: kind == .bridge && nodes.count == 2 ? Self.bridgedPairRemedy : shortage.remedy
            )
        }
        return nil
    }

    /// With a bridge, no step of two nodes is safe (docs/upgrade/cman-to-corosync.md#two-nodes).
    package static let bridgedPairRemedy = "add a third node first, or stop both nodes and start both with corosync"

    private func findings(of side: Side) -> [Finding] {
        let rules = side.whole.rules
        var findings: [Finding] = []
        func fail(_ subject: String, _ key: String, _ summary: String, _ remedy: String) {
            findings.append(Finding(.critical, about: subject, at: side.place(key), summary, remedy: remedy))
        }
        if let refusal = rules.refusal {
            fail("quorum", refusal.key, "corosync does not start: \(refusal.problem)", refusal.remedy)
        }
        if let refusal = rules.device?.refusal {
            fail("quorum device", refusal.key, "corosync-qdevice does not start: \(refusal.problem)", refusal.remedy)
        } else if let device = rules.device, kind == .relay {
            let remedy =
                "install it on each upgraded node, copy /etc/corosync/qdevice there, and start it after corosync"
            findings.append(
                Finding(
                    .notice,
                    about: "quorum device",
                    "corosync-qdevice has \(device.votes) of the \(side.whole.margin.expected) votes",
                    remedy: remedy
                )
            )
        }
        if rules.twoNode, nodes.count > 2 {
            let summary =
                """
                two_node is set with \(nodes.count) nodes, so a single node has quorum on its own: \
                a partition is a split brain
                """
            fail(
                "two_node",
                "two_node",
                summary,
                "remove two_node from both files, and run `corosync-cfgtool -R` before the upgrade"
            )
        }
        return findings
    }

    private var pairFindings: [Finding] {
        guard kind == .relay, nodes.count == 2 else { return [] }
        let first = nodes[steps[0].node]
        let last = nodes[steps[1].node]
        var findings: [Finding] = []
        if let side = sides.last, let favoured = side.whole.rules.device?.tieBreaker.node(among: side.whole.members) {
            findings.append(
                favoured == last.id
                    ? .ok("the quorum device favours \(last.name), which stays old longer")
                    : .warn(
                        side.place("device.net.tie_breaker"),
                        """
                        in a partition the quorum device favours \(first.name), which is upgraded first, \
                        and the old node is lost
                        """,
                        remedy: "upgrade \(last.name) first (--first \(last.name)), or set tie_breaker: \(last.id)"
                    )
            )
        }
        let order =
            """
            \(first.name), then \(last.name). Plan both for one window: beside a newer Pacemaker, \
            \(last.name) cannot rejoin after a restart
            """
        return findings.map { $0.about("two nodes: tie-breaker") } + [.ok(order, about: "two nodes: order")]
    }
}
