import ClusterLogs

/// Narrows down why a node was lost although its own log continued, from which nodes still heard which. Packets, if
/// available, show that better.
struct LoggedBreaks {
    let roster: Roster
    let states: [Host: NodeLogState]
    let timeouts: Timeouts

    func refined(_ observation: Observation) -> Observation {
        if observation.sign == .groupSilent, keepsReforming(since: observation.from) {
            return observation.inferred.with {
                $0.apply(
                    .sidesKeepReforming,
                    .leaves([.pairBlocked]),
                    "the sides of a split network leave each other in peace, and these keep forming rings"
                )
                if $0.hosts.count > 2 { $0.hosts = [] }
            }
        }
        guard observation.sign == .silent || observation.sign == .hearsNobody, let host = observation.hosts.first
        else { return observation }
        let pause = states[host]?.pauses.from(observation.from, by: \.time).first
        let isHarmless = !states.values.contains { state in
            state.views.from(observation.from, by: \.moment.time).first?.moment.time ?? .max <= observation.until
                || state.removals.from(observation.from, by: \.time).first?.time ?? .max <= observation.until
        }
        let isBrief =
            (!observation.isOpen || isHarmless) && observation.until - observation.from < Threshold.briefLoss
            && pause?.time ?? .max > observation.until + Episode.slack
        let observation = observation.with {
            $0.apply(
                .loggedLossWasBrief,
                when: isBrief,
                .adds(Cause.poorService),
                "knet gives up a link after two or three pongs that are lost or late, and takes it back soon"
            )
        }
        if observation.sign == .hearsNobody {
            return observation.applying(
                .logsShowNoICMPOrARP,
                .adds(Cause.deafness),
                "corosync logs neither ICMP errors nor ARP"
            )
        }
        guard let state = states[host] else { return observation }
        func has(_ moments: [Moment], before: Int64 = 0) -> Bool {
            guard let moment = moments.from(observation.from - before, by: \.time).first else { return false }
            return observation.isOpen || moment.time < observation.until - ClockTime.resolution
        }
        guard has(state.activity, before: ClockTime.resolution),
            pause?.time ?? .max > observation.until + Episode.slack
        else {
            return observation
        }
        var result = observation
        if state.usesKnet {
            result.apply(
                .knetGivesUpBothEnds,
                .leaves(Cause.deafness.union([.nodeIsolated])),
                "the node kept running, and knet takes a link down at both ends if either direction fails"
            )
            result.apply(
                .pingsOutlastedTheToken,
                when: has(state.lateLinkLosses),
                .adds([.packetLoss]),
                "pings were still answered after the token had been lost, which a broken path does not allow"
            )
            // The logs of two nodes mirror each other, whichever is at fault.
            if roster.members.count == 2, states.count == 2 { result.hosts = roster.members.sorted() }
        } else {
            // A ring that hears an outsider tries to merge with it, and forms again without it. It skips a number if
            // all had agreed.
            let others = states.values.filter { $0.host != host && $0.isRunning != false }
            let isHeard =
                !others.isEmpty && others.allSatisfy { has($0.reformations) }
                || others.contains { has($0.skippedRings) }
            let hearsAll = has(state.reformations) || has(state.skippedRings)
            let hearsSome = hearsAll || has(state.promptedRings)
            let isGathering = state.tokenLost != nil && !others.isEmpty
            let rules = rules(isHeard: isHeard, hearsSome: hearsSome, hearsAll: hearsAll, isGathering: isGathering)
            if let rule = rules.first(where: \.holds) { result.apply(rule) }
            result.isInferred = !result.has(.neitherSideHears)
            if result.has(.twoNodesHearEachOther, .hearingSomeNodes, .stillGathering) { result.mayBeBystanders = true }
            if result.has(.heardAndHearing) { result.hosts = brokenHop(of: host, since: observation.from) }
            if result.has(.heardButNotHearing), !isHeard { result.hosts = others.map(\.host) }
        }
        let cameBack = states.values.contains {
            $0.recoveries.from(observation.from - timeouts.pause, by: \.time).first?.time ?? .max <= observation.until
        }
        result.apply(
            .linkCameBack,
            when: !observation.isOpen || cameBack,
            .adds([.packetLoss]),
            "a link came back by itself"
        )
        result.apply(
            .briefLossOfRunningNode,
            when: isBrief,
            .adds([.nodePaused]),
            "corosync does not log a pause that is shorter than its threshold"
        )
        return result
    }

    /// Without knet. The first that holds decides.
    private func rules(isHeard: Bool, hearsSome: Bool, hearsAll: Bool, isGathering: Bool) -> [Rule] {
        [
            Rule(
                .heardAndHearing,
                when: isHeard && hearsSome && roster.members.count > 2,
                .leaves([.pairBlocked]),
                "the node hears the ring and is heard by it, so only one hop is broken"
            ),
            Rule(
                .twoNodesHearEachOther,
                when: isHeard && hearsSome,
                .leaves(Cause.deafness.union([.packetLoss])),
                "each of the two nodes heard something of the other"
            ),
            Rule(
                .heardButNotHearing,
                when: isHeard || hearsSome && roster.members.count == 2,
                .leaves(Cause.deafness),
                "the other nodes tried to merge with the node, and it did not react"
            ),
            Rule(
                .hearingButNotHeard,
                when: hearsAll,
                .leaves([.oneWay]),
                "the node tried to merge with the other nodes, and they did not react"
            ),
            Rule(
                .hearingSomeNodes,
                when: hearsSome,
                .leaves([.oneWay, .pairBlocked]),
                "the node heard joins, and the other nodes may not have tried to merge with it yet"
            ),
            Rule(
                .stillGathering,
                when: isGathering,
                .leaves(Cause.deafness.union([.nodeIsolated, .pairBlocked])),
                "the node was still gathering at the end, so it may hear the other nodes"
            ),
            Rule(
                .neitherSideHears,
                .leaves(Cause.deafness.union([.nodeIsolated])),
                "a break in one direction ends the other direction too, as soon as ARP fails"
            ),
        ]
    }

    private func keepsReforming(since start: Int64) -> Bool {
        states.values.allSatisfy { state in
            state.reformations.from(start, by: \.time).first.map { $0.time < start + timeouts.pause } ?? false
        }
    }

    /// The first node to time out is the one that the token did not reach, and the node before it in the ring had sent
    /// it. Empty if the logs do not show one such node, or if `host` is neither of the two.
    private func brokenHop(of host: Host, since start: Int64) -> [Host] {
        func timeout(_ state: NodeLogState) -> Int64 {
            state.timeouts.from(start - ClockTime.resolution, by: \.time).first?.time ?? .max
        }
        // corosync 3 dates the break from its token warning, so the timeouts follow a whole token timeout later.
        guard let first = states.values.map(timeout).min(), first < start + timeouts.gathering else { return [] }
        let waiting = states.values.filter { timeout($0) < first + Threshold.sameTimeout }
        let order = roster.members.sorted()
        guard waiting.count == 1, let place = order.firstIndex(of: waiting[0].host) else { return [] }
        let hop = [order[place], order[(place + order.count - 1) % order.count]]
        return hop.contains(host) ? hop.sorted() : []
    }
}

private enum Threshold {
    /// knet takes a link back within this time if only some pongs were lost or late.
    static let briefLoss = 10 * Span.second
    /// Token timeouts that are logged within this time of each other show no order.
    static let sameTimeout = 3 * Span.second
}
