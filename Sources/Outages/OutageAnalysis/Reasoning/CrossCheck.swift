import Captures
import ClusterLogs

/// Checks observations against other evidence from the same time, where one cause can be mistaken for another.
struct CrossCheck {
    let analysis: CaptureAnalysis
    let roster: Roster
    let timeouts: Timeouts

    func apply(to evidence: inout Evidence) {
        // Logs also have the starts of the ring in which the capture begins.
        let starts = evidence.observations.filter {
            [.appeared, .saidGoodbye, .restarted].contains($0.sign) && $0.from >= evidence.start.time
        }.map(\.until).sorted()
        clearNodelists(starts, &evidence)
        doubtStuckMessages(starts, &evidence)
        allowForFailingLinks(&evidence)
        allowForLosses(&evidence)
        blameRestartedRecorder(&evidence)
        allowForUnseenMembers(&evidence)
        preferOneWay(&evidence)
        doubtAccusations(&evidence)
        allowForDeadRing(&evidence)
        suspectLoneRecorder(&evidence)
        allowForUnseenRejections(&evidence)
        consultCapture(&evidence)
    }

    /// Logs cannot show a firewall's ICMP errors or a second host's ARP replies, but a capture of that time would.
    private func consultCapture(_ evidence: inout Evidence) {
        guard let first = analysis.recording.first, let last = analysis.recording.last, !analysis.usesMulticast,
            !roster.recorders.isEmpty,
            !evidence.observations.contains(where: { $0.sign == .rejectedByFirewall || $0.sign == .sharedAddress })
        else { return }
        for (index, observation) in evidence.observations.enumerated()
        where observation.isOnlyLogged && observation.suggests.isSuperset(of: Cause.deafness) {
            guard first.time <= observation.from, observation.from + timeouts.token <= last.time else { continue }
            evidence.observations[index].apply(
                .captureShowsNoRejection,
                .removes([.firewallReject, .duplicateAddress]),
                "the capture of that time has no ICMP error of a firewall, and no second host with that address"
            )
        }
    }

    /// Over multicast, most members of an idle ring send nothing that the recorder sees. If there are more members than
    /// hosts were seen, one that falls silent may be one of several.
    private func allowForUnseenMembers(_ evidence: inout Evidence) {
        guard analysis.usesMulticast, analysis.tokens.count == 0 else { return }
        let seen = Set(analysis.traffic.senders.map { roster[$0.address] }).count
        guard let count = analysis.cluster?.nodes.count ?? joinedMembers, count > seen else { return }
        for (index, observation) in evidence.observations.enumerated()
        where [.silent, .groupSilent].contains(observation.sign) {
            guard !observation.isOnlyLogged else { continue }
            evidence.observations[index] = observation.applying(
                .unseenMembers,
                .adds([.partition]),
                "over multicast, the silent node may be one of several members that the recorder never saw"
            ).with { $0.mayBeBystanders = true }
        }
    }

    /// A join of corosync 2 has 44 bytes for each member, and without them it is 24 bytes shorter than a merge detect.
    /// Padding is rounded off.
    private var joinedMembers: Int? {
        let senders = analysis.traffic.senders
        guard let join = senders.compactMap(\.joinLength).min(),
            let beacon = senders.flatMap(\.rhythms).map(\.length).min()
        else {
            return nil
        }
        return (join - beacon + 24 + 22) / 44
    }

    /// A node that receives nothing is dropped and proposed repeatedly, like a node of a blocked pair. It soon falls
    /// silent too, because it gets no ARP replies. But a node of a blocked pair does not repeat ARP requests that were
    /// answered.
    private func preferOneWay(_ evidence: inout Evidence) {
        let deaf = analysis.unheardReplies(roster).filter { !$0.value.isEmpty }
        guard !analysis.usesKnet, !deaf.isEmpty else { return }
        evidence.observations.removeAll { observation in
            [.pairApart, .unsettled].contains(observation.sign)
                && deaf.values.contains {
                    !$0.overlapping(observation.from - Threshold.nearby, observation.until + Threshold.nearby).isEmpty
                }
        }
    }

    /// Over knet, a broken path stays broken. Where links fail and recover, lost packets may be behind any break or
    /// failed list.
    private func doubtAccusations(_ evidence: inout Evidence) {
        guard analysis.usesKnet, roster.members.count > 2 else { return }
        var losses = evidence.breaks.filter {
            $0.manner != .silent && !$0.isOpen && $0.until.time - $0.onset.time <= Threshold.passingLoss
        }
        .map { (time: $0.until.time, pair: Pair($0.asker, $0.target)) }
        // A restart costs some pings too.
        let enough = analysis.network.icmpErrors.keys.contains { $0.failure == .portUnreachable } ? 2 : 1
        for (route, counts) in analysis.usableLinks(roster)
        where counts.number != nil && counts.closedSilences.all.count >= enough {
            losses += counts.closedSilences.all.map {
                ($0.pings.last.time, Pair(roster[route.source], roster[route.destination]))
            }
        }
        losses.sort { $0.time < $1.time }
        for (index, observation) in evidence.observations.enumerated()
        where [.pairApart, .halfConnected].contains(observation.sign) && observation.isInferred {
            let near = losses.from(observation.from - timeouts.pause, by: \.time).prefix(64).filter {
                $0.time < observation.from + timeouts.pause
            }
            guard !near.isEmpty else { continue }
            evidence.observations[index] = observation.with {
                $0.apply(.breakAmidLosses)
                if $0.hosts != roster.common(to: near.map(\.pair)) { $0.mayBeBystanders = true }
            }
        }
    }

    /// A recorder that reaches neither its only peer nor the quorum server may have lost its own network.
    private func suspectLoneRecorder(_ evidence: inout Evidence) {
        guard !roster.onlyPeer.isEmpty, let absence = evidence.observations.firstIndex(where: { $0.sign == .absent }),
            !evidence.observations.contains(where: { [.portClosed, .hostAnswers].contains($0.sign) }),
            let server = evidence.observations.first(where: {
                $0.sign == .quorumServerSilent && $0.from < evidence.start.time + Threshold.serverNoticed
            })
        else { return }
        let peer = evidence.observations[absence]
        evidence.observations[absence] = Observation(
            .hearsNobody,
            server.hosts,
            from: evidence.start,
            until: evidence.end,
            peer.text
        ).with {
            $0.isOpen = peer.isOpen
            $0.apply(
                .quorumServerIsSilentToo,
                .adds([.qdeviceLost]),
                "the recorder reaches neither its peer nor the quorum server"
            )
        }
    }

    /// corosync 2 can mark the wrong one of two rings as faulty. It then loses the node whose other ring is dead.
    private func allowForDeadRing(_ evidence: inout Evidence) {
        guard !analysis.usesKnet else { return }
        let faults: [Int64] = analysis.log.events.compactMap { event in
            guard case .ringFaulty(_, true) = event.kind else { return nil }
            return event.time
        }
        for (index, observation) in evidence.observations.enumerated()
        where observation.sign == .silent && observation.isOnlyLogged {
            let from = observation.from - Threshold.nearby
            let until = observation.from + Threshold.faultyMark
            guard let fault = faults.from(from, by: \.self).first, fault < until else { continue }
            evidence.observations[index] = observation.applying(
                .ringWasMarkedFaulty,
                .adds([.linkDown]),
                "corosync 2 can mark the wrong ring as faulty, and then loses the node whose other ring is dead"
            )
        }
    }

    /// A firewall sends its ICMP errors only in answer to unicast. With multicast, most nodes send none to the host
    /// behind it.
    private func allowForUnseenRejections(_ evidence: inout Evidence) {
        guard analysis.usesMulticast, !roster.recorders.isEmpty else { return }
        let deaf = analysis.unheardReplies(roster)
        for (index, observation) in evidence.observations.enumerated()
        where observation.suggests.contains(.oneWay) && [.halfConnected, .staysApart].contains(observation.sign) {
            let wouldShow = observation.hosts.contains { host in
                roster.recorders.contains(host) || deaf[host]?.isEmpty == false
                    || analysis.traffic.routes.contains {
                        roster[$0.key.destination] == host && roster.recorders.contains(roster[$0.key.source])
                            && analysis.traffic.flows[$0.value].packets.last.time
                                > max(evidence.start.time, observation.from - Threshold.rejectionLead)
                    }
            }
            if !wouldShow {
                evidence.observations[index] = observation.applying(
                    .rejectionsWouldBeUnseen,
                    .adds([.firewallReject]),
                    "a firewall answers only unicast with ICMP errors, and the recorder sent the node none"
                )
            }
        }
    }

    /// Without the key, pings that happen to cross look like answers. So a recorder that has just restarted with other
    /// settings can seem to work with some of its peers.
    private func blameRestartedRecorder(_ evidence: inout Evidence) {
        let returns = evidence.observations.filter {
            ($0.sign == .recorderSilent || $0.sign == .appeared && roster.recorders.isSuperset(of: $0.hosts))
                && !$0.isOpen
        }.sorted { $0.until < $1.until }
        for (index, observation) in evidence.observations.enumerated() where observation.sign == .ignored {
            guard let restart = returns.from(observation.from - Threshold.nearby, by: \.until).first,
                restart.until <= observation.from
            else { continue }
            evidence.observations[index] = observation.with {
                $0.hosts = restart.hosts
                $0.from = restart.until
            }
        }
    }

    /// A configuration changes at a start. Nodes that had been working together until they fell apart have no mismatch.
    private func clearNodelists(_ starts: [Int64], _ evidence: inout Evidence) {
        guard analysis.recording.encrypted == 0, analysis.rotations.firstRingSize ?? .max >= roster.members.count else {
            return
        }
        let firstApart = evidence.observations.filter { $0.sign == .pairApart }.map(\.from).min() ?? 0
        let firstTrouble =
            evidence.observations.filter { ![.appeared, .pairApart, .halfConnected].contains($0.sign) }.map(\.from)
            .min() ?? firstApart
        let start = starts.from(firstApart - Threshold.nearby) { $0 }.first
        guard firstTrouble > evidence.start.time + ClockTime.captureStart,
            start.map({ $0 > firstApart + Threshold.nearby }) ?? true
        else { return }
        for index in evidence.observations.indices where evidence.observations[index].sign == .pairApart {
            evidence.observations[index].apply(
                .pairHadWorkedTogether,
                .removes([.configMismatch]),
                "a configuration changes at a start, and these nodes had worked together since theirs"
            )
        }
    }

    /// A node that joins with a short nodelist drops the messages of the node that it lacks, whatever their size. So
    /// stuck messages show an MTU only in a ring whose messages had passed before.
    private func doubtStuckMessages(_ starts: [Int64], _ evidence: inout Evidence) {
        guard roster.members.count > 2, !analysis.usesMulticast, !roster.vantages.isEmpty else { return }
        let closed = analysis.network.icmpErrors.filter { $0.key.failure == .portUnreachable }.flatMap {
            $0.value.all.map(\.last.time)
        }
        let times = (starts + closed).sorted()
        for (index, observation) in evidence.observations.enumerated()
        where [.largeMessagesStuck, .messagesStuck].contains(observation.sign) {
            let start = times.from(observation.from - Threshold.nearby) { $0 }.first ?? .max
            guard
                start <= observation.from + Episode.slack
                    || observation.from < evidence.start.time + ClockTime.captureStart
            else { continue }
            evidence.observations[index] = observation.with {
                $0.apply(
                    .stuckSinceAStart,
                    .adds([.configMismatch]),
                    "a node with a short nodelist drops the messages of the node that it lacks, whatever their size"
                )
                $0.settings = [.nodelist]
            }
        }
    }

    /// knet goes on using a link until it has marked it down, and its probes of the path MTU fail there.
    private func allowForFailingLinks(_ evidence: inout Evidence) {
        let failures = evidence.observations.filter { $0.sign == .linkSilent }.sorted { $0.from < $1.from }
        for (index, observation) in evidence.observations.enumerated()
        where analysis.usesKnet || observation.frames.isEmpty {
            guard [.tooBig, .largeMessagesStuck, .messagesStuck].contains(observation.sign),
                let link = failures.from(observation.from - timeouts.onset, by: \.from).first,
                link.from <= observation.from + timeouts.onset
            else { continue }
            evidence.observations[index] = observation.applying(
                .stuckAsALinkFails,
                .leaves([.linkDown]),
                "messages of any size are lost on a failing link until knet gives it up"
            ).with {
                $0.hosts = link.hosts
                $0.links = link.links
            }
        }
    }

    /// Heavy loss imitates every break. A lasting break does not let packets through now and then.
    private func allowForLosses(_ evidence: inout Evidence) {
        let losses = evidence.observations.filter { $0.sign == .pingsLost || $0.sign == .tokensLost }.sorted {
            $0.until < $1.until
        }
        let breaks: Set<Sign> = [
            .pairApart, .halfConnected, .hearsNobody, .groupSilent, .silent, .unsettled, .staysApart,
        ]
        for (index, observation) in evidence.observations.enumerated() where breaks.contains(observation.sign) {
            let near = losses.from(observation.from - Threshold.nearby, by: \.until).prefix(16).filter { loss in
                loss.from <= observation.until
                    && (loss.hosts.isEmpty || loss.hosts.contains(where: observation.hosts.contains))
            }
            guard let loss = near.first(where: { $0.sign == .pingsLost }) ?? near.first else { continue }
            let endsWithLoss = observation.until - loss.until <= Threshold.nearby
            let endsWithLostPings = loss.sign == .pingsLost && endsWithLoss
            let wasHalfConnected = !observation.isOpen && observation.sign == .halfConnected
            evidence.observations[index] = observation.with {
                if endsWithLostPings || wasHalfConnected {
                    $0.apply(
                        .breakEndsWithTheLosses,
                        .leaves([.packetLoss]),
                        "a lasting break does not let packets through now and then"
                    )
                    if loss.hosts.count == 1 { $0.hosts = loss.hosts }
                } else {
                    $0.apply(.breakAmidLosses)
                    if observation.hosts.count > 1, roster.members.count > 2 { $0.mayBeBystanders = true }
                }
            }
        }
    }
}

private enum Threshold {
    /// Observations with no more than this between them can stem from one fault, or from one start.
    static let nearby = 10 * Span.second
    /// A link that is back within this time has only lost packets.
    static let passingLoss = 8 * Span.second
    /// A capture shows within this time that the quorum server does not answer.
    static let serverNoticed = 10 * Span.second
    /// corosync 2 can mark a ring as faulty this long after it has lost a node.
    static let faultyMark = 4 * Span.second
    /// A packet that was sent this long before a break was noticed would have drawn an ICMP error.
    static let rejectionLead = 4 * Span.second
}

extension Rule {
    fileprivate static let breakAmidLosses = Rule(
        .breakAmidLosses,
        .adds([.packetLoss]),
        "heavy loss imitates every break"
    )
}
