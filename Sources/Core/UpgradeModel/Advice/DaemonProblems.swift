import Reporting

extension CorosyncState {
    /// The ring's problems. `name` returns a node's name, and `expected` are the ring's nodes in case corosync has no
    /// nodelist.
    func problems(expecting expected: [UInt32], name: (UInt32) -> String) -> [Problem] {
        var problems: [Problem] = []
        // An idle ring holds the token for a fifth of the timeout.
        if let token, let tokenWait, tokenWait > token / 2 {
            let text =
                """
                corosync has not had the token for \(tokenWait) ms (timeout \(token) ms): a node is about to be lost, \
                or hangs
                """
            problems.append(Problem(.noProgress, "\(text); wait for the new membership"))
        } else if isGathering {
            problems.append(
                Problem(
                    .noProgress,
                    "the nodes cannot agree on a membership: check the network and the firewalls between them"
                )
            )
        } else if lacksVotes {
            let text =
                """
                a node has joined or left, but corosync has not finished counting the votes: wait, \
                and check the network if that persists
                """
            problems.append(Problem(.noProgress, text))
        } else if isRetransmitting {
            let text = "the ring is stalled: this node keeps retransmitting a packet that does not reach a member"
            problems.append(Problem(.noProgress, "\(text); check the MTU, and that the network passes IP fragments"))
        }
        // corosync rebuilds its process groups after a membership change, so a stalled ring may list only some.
        let hasCurrentGroups = problems.isEmpty
        let present = Set(members.map(\.id))
        let missing = Set(nodes.map(\.id) + expected).subtracting(present).sorted().map(name)
        var others = unidentified.isEmpty ? [] : ["at least one of \(Phrase.commaList(unidentified))"]
        if !hasNodelist, missing.isEmpty, let quorum, quorum.total < quorum.expected {
            others = ["nodes with \(quorum.expected - quorum.total) of the \(quorum.expected) expected votes"]
        }
        if !(missing + others).isEmpty { problems.append(.missing(missing + others)) }
        if let quorum, !quorum.isQuorate {
            let cause =
                quorum.total >= quorum.needed
                ? "wait_for_all needs all \(quorum.expected)" : "\(quorum.needed) are needed"
            let text =
                """
                this node has no quorum: \(quorum.total) \(quorum.total == 1 ? "vote is" : "votes are") present, \
                and \(cause); bring back the missing votes
                """
            problems.append(Problem(.noQuorum, text))
        }
        let remedies: [(Device, String, String)] = [
            (
                .notRunning, "corosync-qdevice does not run on",
                "start it, or that node counts fewer votes than the others"
            ),
            (.notVoting, "the quorum device does not vote on", "check corosync-qnetd with `corosync-qdevice-tool -s`"),
        ]
        for (state, text, remedy) in remedies {
            let names = members.filter { $0.device == state }.map { name($0.id) }
            if !names.isEmpty {
                problems.append(Problem(.quorumDevice, "\(text) \(Phrase.commaList(names)): \(remedy)"))
            }
        }
        if hasCurrentGroups, let running = pacemakerNodes.map(Set.init), !running.isEmpty,
            !present.isSubset(of: running)
        {
            let names = Phrase.commaList(present.subtracting(running).sorted().map(name))
            problems.append(Problem(.pacemakerStopped, "Pacemaker does not run on \(names): start it"))
        }
        return problems
    }
}

extension PacemakerState {
    /// The resources' problems. `running` are the ring members that run Pacemaker; the other nodes are already reported
    /// from corosync's state.
    func problems(running: Set<UInt32>) -> [Problem] {
        guard let dc else { return [Problem(.pacemakerBusy, "Pacemaker has no DC: wait for the election")] }
        var problems: [Problem] = []
        let remedies: [(NodeState, String)] = [
            (.unclean, "wait until it is fenced"), (.pending, "wait until it has joined"),
            (.offline, "wait until it has joined"),
            (.shutdown, "wait until Pacemaker has stopped there, then start it"),
            (.maintenance, "take it out of maintenance"),
        ]
        for (state, remedy) in remedies {
            let names = nodes.filter { $0.state == state && (state == .unclean || $0.id.map(running.contains) == true) }
                .map(\.name)
            if !names.isEmpty {
                problems.append(
                    Problem(.pacemakerNode, "Pacemaker reports \(Phrase.commaList(names)) as \(state): \(remedy)")
                )
            }
        }
        if isInMaintenance {
            let text =
                "Pacemaker is in maintenance-mode, and would not move resources off a node: set maintenance-mode=false"
            problems.append(Problem(.maintenance, text))
        }
        if !failures.isEmpty {
            let text =
                """
                Pacemaker reports failures (\(Phrase.commaList(failures))): fix their cause, \
                then run `crm_resource --cleanup`
                """
            problems.append(Problem(.pacemakerFailure, text))
        }
        if !failedFencing.isEmpty {
            let text =
                """
                the last fencing of \(Phrase.commaList(failedFencing)) has failed: fix the fence device, \
                then run `stonith_admin --cleanup --broadcast --history '*'`
                """
            problems.append(Problem(.pacemakerFailure, text))
        }
        if !pending.isEmpty || isIdle == false {
            let what = pending.isEmpty ? "" : " (\(Phrase.commaList(pending)))"
            problems.append(
                Problem(.pacemakerBusy, "Pacemaker has actions pending\(what): wait with `crm_resource --wait`")
            )
        } else if isIdle == nil {
            problems.append(.unknown("whether Pacemaker has actions pending", "its DC \(dc) did not answer"))
        }
        return problems + (replicaProblems ?? []).map { Problem(.replica, $0) }
    }

    /// Why resources would suffer if member `id` left. `remaining` are the other members.
    func problem(without id: UInt32, remaining: Set<UInt32>) -> Problem? {
        let name = nodes.first { $0.id == id }?.name ?? "node \(id)"
        let others = nodes.filter { $0.id.map(remaining.contains) == true }
        guard others.contains(where: { $0.state == .online }) else {
            let states = Phrase.commaList(others.map { "\($0.name): \($0.state)" })
            return Problem(
                .pacemakerNode,
                "no node but \(name) can run resources (\(states)): bring another node online"
            )
        }
        guard let reason = pins.first(where: { $0.node == name })?.reason else { return nil }
        let names = Phrase.commaList(pins.filter { $0.node == name && $0.reason == reason }.map(\.resource))
        switch reason {
        case .unmanaged:
            return Problem(
                .maintenance,
                "\(name) is next, but Pacemaker would not move unmanaged resources (\(names)): manage or stop them"
            )
        case .onlyInstance:
            return Problem(
                .pacemakerFailure,
                "\(name) is next, but runs the only active instance of \(names): start a replica first"
            )
        }
    }
}

extension ClusterObservation {
    /// Whether resources keep running without quorum. The DLM needs quorum regardless of Pacemaker's policy.
    var ignoresQuorum: Bool { pacemaker.value?.ignoresQuorum == true && dlm == .absent }

    /// Why the other nodes cannot spare the node `id`; nil if they can, or if it has left.
    package func problem(without id: UInt32, called name: String) -> Problem? {
        guard let corosync = corosync.value else {
            return .unknown("the state of corosync", self.corosync.reason ?? "it does not run")
        }
        let members = Set(corosync.members.map(\.id))
        guard members.contains(id) else { return nil }
        if !ignoresQuorum, let shortage = corosync.partition?.shortage(without: id, called: name) {
            return Problem(.noMargin, "\(shortage.cause); \(shortage.remedy)")
        }
        return pacemaker.value?.problem(without: id, remaining: members.subtracting([id]))
    }

    /// The problems of Pacemaker, SBD and the DLM, given a running corosync.
    func problems(above corosync: CorosyncState) -> [Problem] {
        var problems =
            pacemaker.value?.problems(running: Set(corosync.pacemakerNodes ?? corosync.members.map(\.id))) ?? []
        if let reason = pacemaker.reason { problems.append(.unknown("the state of Pacemaker", reason)) }
        if let reason = sbd.reason { problems.append(.unknown("the state of SBD", reason)) }
        if sbd == .absent, pacemaker.value?.hasWatchdog == true {
            let text = "the cluster uses SBD (have-watchdog=true), but sbd does not run on this node"
            problems.append(Problem(.sbd, "\(text): enable sbd.service, then restart Pacemaker and corosync here"))
        }
        if let reason = dlm.reason { problems.append(.unknown("the state of the DLM", reason)) }
        if let names = dlm.value?.filter(\.isRecovering).map(\.name), !names.isEmpty {
            problems.append(
                Problem(
                    .dlm,
                    "the DLM is recovering \(Phrase.commaList(names)): wait, or see `dlm_tool ls` for what it needs"
                )
            )
        }
        return problems
    }
}
