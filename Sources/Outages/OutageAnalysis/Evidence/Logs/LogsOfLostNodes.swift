import ClusterLogs

/// What a node's own log shows about the time in which its peers had lost it.
struct LogsOfLostNodes {
    let log: ClusterLog
    let roster: Roster
    let wording: Wording
    let timeouts: Timeouts
    let writers: [Host: LogHost]
    let states: [Host: NodeLogState]
    let eventsOfHost: [Host: [LogEvent]]
    let breaks: [Break]

    /// Several nodes log the loss of one peer within this time.
    private static let sameLoss = 2 * Span.second

    /// A node that a peer has lost, with its own log.
    private struct Loss {
        let gap: Break
        let name: String
        let writer: LogHost
        let state: NodeLogState

        var duration: Int64 { gap.until.time - gap.onset.time }

        /// When its corosync next logged. What it logs after its next start does not show that it ran meanwhile.
        var activity: Int64? {
            guard let line = state.activity.from(gap.onset.time - ClockTime.resolution, by: \.time).first else {
                return nil
            }
            let restart = state.ends.from(gap.onset.time, by: \.time).first
            return restart.map { $0.time <= line.time } == true ? nil : line.time
        }

        func observation(_ sign: Sign, _ text: String) -> Observation {
            Observation(sign, [gap.target], from: gap.onset, until: gap.until, text)
        }
    }

    /// What is known of the whole cluster.
    private struct Background {
        /// The lasting losses that were logged, by the node that logged them.
        let lasting: [Host: [Break]]
        let lastContacts: [Host: Int64]
        let mayBeCorosync2: Bool
    }

    var observations: [Observation] {
        let lasting = breaks.filter { $0.manner == .logged && $0.isOpen && $0.link == nil }
        let background = Background(
            lasting: Dictionary(grouping: lasting, by: \.asker),
            lastContacts: lastContacts,
            mayBeCorosync2: mayBeCorosync2
        )
        let givenUp = Dictionary(grouping: lasting) { Pair($0.asker, $0.target) }.mapValues { $0.map(\.asker) }
        var found: [Observation] = []
        for loss in losses {
            let gap = loss.gap
            if let outlived = hostOutlivedCorosync(loss) { found.append(outlived) }
            if let ranOn = corosyncRanOn(loss) {
                found.append(ranOn)
            } else if gap.isOpen, gap.manner == .logged, loss.state.isRunning != false,
                loss.writer.first <= gap.onset.time
            {
                // A node that has already dropped its peer has nothing more to log about it.
                if givenUp[Pair(gap.asker, gap.target)]?.contains(gap.target) == true {
                    let text = "\(loss.name) had logged the loss of \(wording.host(gap.asker)) too"
                    found.append(loss.observation(.ranOn, text))
                } else {
                    found += corosyncFellSilent(loss, background)
                }
            }
        }
        return found
    }

    /// Each loss once, however many peers have noticed it.
    private var losses: [Loss] {
        // Logs are compared with each other where possible, because a capture may have another clock.
        let missed = Set(breaks.filter { $0.manner == .logged }.map(\.target))
        var seen: [Host: Set<Int64>] = [:]
        var losses: [Loss] = []
        for gap in breaks where gap.link == nil && (gap.manner == .logged || !missed.contains(gap.target)) {
            guard let writer = writers[gap.target],
                seen[gap.target, default: []].insert(gap.onset.time / Self.sameLoss).inserted
            else { continue }
            let state = states[gap.target] ?? NodeLogState(host: gap.target, usesKnet: false)
            losses.append(Loss(gap: gap, name: wording.host(gap.target), writer: writer, state: state))
        }
        return losses
    }

    /// Only corosync 3 warns of a late token.
    private var mayBeCorosync2: Bool {
        !states.values.contains { $0.usesKnet || $0.settings[.version] == "3" }
            && !log.events.contains { if case .tokenLate = $0.kind { true } else { false } }
    }

    /// When another node last logged that a host had joined its ring, or that a link to the host had come up.
    private var lastContacts: [Host: Int64] {
        var times: [Host: Int64] = [:]
        for event in log.events {
            var peers: [UInt32] = []
            if case .link(let peer, _, true) = event.kind { peers = [peer] }
            if case .membership(_, _, let joined, _) = event.kind { peers = joined }
            for peer in peers.map(Host.node) where writers[peer]?.clock == writers[roster[event]]?.clock {
                times[peer] = event.time
            }
        }
        return times
    }

    // MARK: Rules

    /// The line before a boot shows whether the host outlived its corosync.
    private func hostOutlivedCorosync(_ loss: Loss) -> Observation? {
        let (gap, state) = (loss.gap, loss.state)
        guard gap.manner == .logged, loss.writer.clock == writers[gap.asker]?.clock,
            let last = state.lastLines.from(gap.onset.time + timeouts.onset, by: \.time).first,
            last.time < min(gap.until.time, loss.activity ?? .max),
            state.ends.from(gap.onset.time - timeouts.onset, by: \.time).first?.time ?? .max >= last.time
        else { return nil }
        let text = "other programs on \(loss.name) kept logging until its reboot (\(Citation(last).text))"
        var outlived = loss.observation(.outlived, text)
        outlived.apply(
            .hostLoggedNoCrash,
            when: loss.writer.hasSystemdLines,
            .decides([.nodePaused]),
            "systemd went on logging, and did not say that corosync died"
        )
        return outlived
    }

    private func corosyncRanOn(_ loss: Loss) -> Observation? {
        let gap = loss.gap
        // A log can continue long after a capture has ended. Those later lines are no evidence about a silence in the
        // capture.
        guard let time = loss.activity, time < gap.until.time + (gap.isOpen ? timeouts.pause : -ClockTime.resolution)
        else { return nil }
        let line = eventsOfHost[gap.target]?.from(time, by: \.time).first(where: \.kind.showsActivity)
        let citation = line.map { " (\(Citation($0).text))" } ?? ""
        var ranOn = loss.observation(.ranOn, "corosync on \(loss.name) kept logging meanwhile\(citation)")
        ranOn.apply(
            .briefLossOfRunningNode,
            when: !gap.isOpen && loss.duration < timeouts.token,
            .admits([.nodePaused]),
            "corosync does not log a pause that is shorter than its threshold"
        )
        return ranOn
    }

    /// A healthy corosync logs nothing either, so this counts only if another node has logged the loss.
    private func corosyncFellSilent(_ loss: Loss, _ background: Background) -> [Observation] {
        let (gap, state, writer) = (loss.gap, loss.state, loss.writer)
        let goesOn = writer.last > max(gap.onset.time, state.last?.time ?? 0) + timeouts.together
        // A log that continues without any corosync line may be one that corosync does not write to.
        guard state.last != nil || !goesOn else { return [] }
        // A node that misses messages gives up its ring, whatever is wrong with the network.
        guard state.last?.kind != .failedToReceive else { return [] }
        // A node that made contact after its last line would have logged that, so its log was cut short.
        guard background.lastContacts[gap.target] ?? .min <= writer.last + Episode.slack else { return [] }
        // That the logs of a whole side were cut short is no less likely than that its hosts failed together.
        let isOneOfSeveral = background.lasting.values.contains { lost in
            let near = lost.filter { abs($0.onset.time - gap.onset.time) <= timeouts.together }.map(\.target)
            return near.contains(gap.target) && near.contains { $0 != gap.target }
        }
        var found = isOneOfSeveral ? [] : [logEnds(loss, goesOn: goesOn, background)]
        if goesOn { found.append(loss.observation(.hostAnswers, "other programs on \(loss.name) kept logging")) }
        return found
    }

    /// `goesOn` is whether other programs kept logging.
    private func logEnds(_ loss: Loss, goesOn: Bool, _ background: Background) -> Observation {
        let writer = loss.writer
        let since = loss.state.last.map { " after \(Citation($0).text)" } ?? ""
        var end = loss.observation(.logEnds, "\(loss.name) logged nothing about the ring\(since)")
        end.apply(
            .corosync2WaitsSilently,
            when: background.mayBeCorosync2 && roster.members.count > 2
                && loss.duration < timeouts.detection + timeouts.consensus,
            .admits([.oneWay]),
            "corosync 2 logs nothing until it has given up waiting for nodes that do not hear it"
        )
        end.apply(.droppedAfterRetries(end, states.values, roster, .admits([.oneWay, .pairBlocked])))
        end.apply(
            .systemdWouldLogACrash,
            when: writer.hasSystemdLines,
            .rulesOut([.daemonDied]),
            "the log has systemd's lines, and none says that corosync died"
        )
        // That the log of a whole system ends just as its node is lost is hardly chance.
        let fallsSilentThen = writer.hasSystemdLines && writer.last >= loss.gap.onset.time - timeouts.onset
        end.apply(
            .logMayBeCutShort,
            when: !goesOn && !fallsSilentThen,
            .admits(Cause.network),
            "a log that merely ends may have been cut short"
        )
        return end
    }
}

extension LogEvent.Kind {
    fileprivate var showsActivity: Bool {
        switch self {
        case .tokenLate, .tokenLost, .link, .membership, .peerLeft, .pacemaker(.peer): true
        default: false
        }
    }
}
