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
                $0.apply(.sidesKeepReforming)
                if $0.hosts.count > 2 { $0.hosts = [] }
            }
        }
        guard observation.sign == .silent || observation.sign == .hearsNobody, let host = observation.hosts.first
        else { return observation }
        let pause = states[host]?.pauses.from(observation.from, by: \.time).first
        let isHarmless = !states.values.contains { state in
            state.views.from(observation.from, by: \.moment.time).first?.moment.time ?? .max <= observation.until
        }
        let isBrief =
            (!observation.isOpen || isHarmless) && observation.until - observation.from < Threshold.briefLoss
            && pause?.time ?? .max > observation.until + Episode.slack
        let observation = observation.with { if isBrief { $0.apply(.loggedLossWasBrief) } }
        if observation.sign == .hearsNobody { return observation.applying(.logsShowNoICMPOrARP) }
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
            result.apply(.knetGivesUpBothEnds)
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
            result.isInferred = true
            switch (isHeard, hearsSome) {
            case (true, true) where roster.members.count > 2:
                result.hosts = brokenHop(of: host, since: observation.from)
                result.apply(.heardAndHearing)
            case (true, true):
                result.apply(.twoNodesHearEachOther)
                result.mayBeBystanders = true
            case (true, false): result.apply(.heardButNotHearing)
            case (false, true) where roster.members.count == 2:
                result.hosts = others.map(\.host)
                result.apply(.heardButNotHearing)
            case (false, true) where hearsAll: result.apply(.hearingButNotHeard)
            case (false, true):
                result.apply(.hearingSomeNodes)
                result.mayBeBystanders = true
            case (false, false) where state.tokenLost != nil && !others.isEmpty:
                result.apply(.stillGathering)
                result.mayBeBystanders = true
            case (false, false):
                result.apply(.neitherSideHears)
                result.isInferred = false
            }
        }
        let cameBack = states.values.contains {
            $0.recoveries.from(observation.from - timeouts.pause, by: \.time).first?.time ?? .max <= observation.until
        }
        if !observation.isOpen || cameBack { result.apply(.linkCameBack) }
        if isBrief { result.apply(.briefLossOfRunningNode) }
        return result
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
