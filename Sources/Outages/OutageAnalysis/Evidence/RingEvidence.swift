import Dissection
import TotemWire

/// Evidence that the nodes state in readable packets: rings, leaves, failed lists, kills and fencing.
struct RingEvidence {
    let analysis: CaptureAnalysis
    let roster: Roster
    let wording: Wording
    let timeouts: Timeouts

    func add(to evidence: inout Evidence) {
        addChanges(to: &evidence)
        addAccusations(to: &evidence)
        addOutsiders(to: &evidence)
        addMergedNonMembers(to: &evidence)
        addStalls(to: &evidence)
        for (node, moment) in analysis.membership.leaves.all {
            let leave = Observation(
                .saidGoodbye,
                [.node(node)],
                from: moment,
                "\(wording.node(node)) sent a leave message"
            )
            evidence.observations.append(leave.with { $0.until += Threshold.leaveToRing })
        }
        for kill in analysis.quorum.kills.all {
            let text = "\(wording.node(kill.by)) told \(wording.node(kill.node)) to exit"
            evidence.observations.append(Observation(.toldToExit, [.node(kill.node)], from: kill.moment, text))
        }
        for commit in analysis.membership.interruptedCommits.all
        where roster.recorders.isEmpty || roster.recorders.contains(.node(commit.node)) {
            let text =
                "\(wording.node(commit.node)) kept the commit token for "
                + "\(Wording.duration(commit.to.time - commit.from.time)), at the step "
                + "where it writes the ring id to disk"
            evidence.observations.append(
                Observation(.waitedForDisk, [.node(commit.node)], from: commit.from, until: commit.to, text)
            )
        }
    }

    private func addChanges(to evidence: inout Evidence) {
        for change in analysis.membership.changes.all {
            let members = change.members.map(Host.node)
            let joined = change.joined.map(Host.node)
            let ring = wording.ring(change.ring)
            var view = View(
                moment: change.moment,
                ring: ring,
                members: members,
                joined: joined,
                left: change.departures.map { .node($0.node) }
            )
            view.isBrief =
                analysis.membership.rings[change.ring].map { $0.packets.duration < Threshold.briefRing } ?? false
            evidence.views.append(view)
            let failed = change.departures.filter { $0.leave == nil }.map { Host.node($0.node) }
            if !failed.isEmpty {
                let text = "ring \(ring) was formed without \(wording.hosts(failed))"
                evidence.observations.append(
                    Observation(.excluded, failed, from: change.gathering ?? change.moment, until: change.moment, text)
                )
            }
            if change.previous != nil, !joined.isEmpty, failed.isEmpty {
                let text = "\(wording.hosts(joined)) joined ring \(ring)"
                for host in joined {
                    evidence.observations.append(Observation(.appeared, [host], from: change.moment, text))
                }
            }
        }
    }

    /// A node is listed as failed although it is heard here. The first failed list of a gather phase shows which node
    /// does not hear which; later lists only copy it or respond to it.
    private func addAccusations(to evidence: inout Evidence) {
        let accusations = analysis.membership.accusations.all
        for round in accusations.runs({ $1.moment.time - $0[0].moment.time < DaemonTime.reaction }) {
            // The recorder accuses a node that it does not hear, and is accused in return by one that still does.
            let counterAccusation = round.first { next in
                next.unheard.count == 1 && round[0].failed == next.unheard && next.failed == [round[0].by]
                    && next.gathering == next.failed
            }
            // A node whose very first failed list has all other nodes has heard none of them, regardless of which node
            // timed out first.
            let deaf = accusations.from(round[0].moment.time, by: \.moment.time).prefix(64).first {
                $0.moment.time < round[0].moment.time + Threshold.firstLists && $0.isOfAll && $0.failed.count > 1
                    && round[0].failed == [$0.by]
            }
            let isAnswered =
                (round[0].gathering + round[0].notGathering).isEmpty && roster.recorders.contains(.node(round[0].by))
            let first = (roster.recorders.isEmpty ? nil : deaf) ?? (isAnswered ? counterAccusation : nil) ?? round[0]
            let heard = (first.gathering + first.notGathering).map(Host.node)
            guard !heard.isEmpty,
                !([first.by] + first.failed).contains(where: { hasJustResumed($0, at: first.moment.time) })
            else {
                continue
            }
            let accuser = Host.node(first.by)
            let text =
                "\(wording.host(accuser)) listed \(wording.hosts(heard)) as failed, "
                + "although the capture has packets from \(heard.count == 1 ? "it" : "them")"
            func note(_ sign: Sign, _ hosts: [Host], _ change: (inout Observation) -> Void = { _ in }) {
                var observation = Observation(sign, hosts, from: first.moment, text).with(change)
                observation.from = max(evidence.start.time, observation.from - Threshold.accusationLead)
                observation.until += Threshold.accusationTail
                evidence.observations.append(observation)
            }
            // On a switch, packets are seen before they are dropped. Then both sides time out at once.
            let isolatedAccuser = round.first { $0.isOfAll && !$0.gathering.isEmpty }
            let onSwitch = Rule(
                .accusationSeenOnSwitch,
                when: roster.recorders.isEmpty && roster.members.count > 2 && first.notGathering.isEmpty
                    && !isRetaliation(round),
                .removes([.oneWay]),
                "a switch shows packets before it drops them, so a node heard there may still be cut off"
            )
            if onSwitch.holds {
                let side = isolatedAccuser.map { [Host.node($0.by)] } ?? heard
                note(side.count > 1 ? .groupSilent : .hearsNobody, side) { $0.apply(onSwitch) }
            } else if !first.notGathering.isEmpty, !first.isOfAll || first.failed.count == 1 {
                note(.halfConnected, first.notGathering.map(Host.node))
            } else if first.isOfAll {
                note(.halfConnected, [accuser])
            } else if heard.count == 1, roster.recorders.contains(heard[0]), first.unheard.count == 1 {
                // Either the accuser repeats the list of a node that the recorder does not hear, or it does not hear
                // the recorder itself, and then never answers the recorder again. Over knet, its pings would show that.
                let answers =
                    analysis.usesKnet
                    || isInTouch(first.by, with: heard[0], after: first.moment.time + Threshold.joinsUnderWay)
                note(.pairApart, [heard[0], .node(first.unheard[0])].sorted()) {
                    $0.apply(
                        .accuserNeverAnswers,
                        when: !answers,
                        .adds([.oneWay]),
                        "the accuser never answers the recorder again, so it may not hear the recorder either",
                        also: .bystanders()
                    )
                }
            } else if heard.contains(where: roster.recorders.contains) {
                note(.halfConnected, heard)
            } else {
                // The list may be a copy of one that was sent while the accused node was waiting for the commit token.
                let source = accusations.from(first.moment.time - timeouts.commitWait, by: \.moment.time).prefix(64)
                    .first {
                        $0.failed == first.failed
                    }
                // The origin of a list that predates the capture is unknown.
                let origin = source.flatMap {
                    $0.moment.time > evidence.start.time + ClockTime.captureStart ? Host.node($0.by) : nil
                }
                note(.pairApart, (heard + [origin ?? accuser]).sorted())
            }
        }
    }

    /// Whether a node has sent joins since `time`, or ends up in one ring with `host`.
    private func isInTouch(_ node: UInt32, with host: Host, after time: Int64) -> Bool {
        let nodeStates = analysis.membership.nodeStates
        return nodeStates[node]?.ring == host.node.flatMap { nodeStates[$0]?.ring }
            || (roster.addresses[.node(node)] ?? []).contains {
                analysis.traffic[$0]?.gatherings.all.last?.last.time ?? 0 > time
            }
    }

    /// A node that was frozen reads the joins that queued up for it, and lists the nodes that dropped it as failed.
    /// They then list it in return.
    private func hasJustResumed(_ node: UInt32, at time: Int64) -> Bool {
        (roster.addresses[.node(node)] ?? []).contains { address in
            guard
                let gap = analysis.traffic[address]?.closedGaps.all.from(
                    time - DaemonTime.reaction,
                    by: { $0.after?.time ?? 0 }
                ).first,
                gap.after?.time ?? 0 <= time
            else { return false }
            return analysis.membership.accusations.all.from(gap.before?.time ?? 0, by: \.moment.time).prefix(64)
                .contains {
                    $0.moment.time < time - DaemonTime.reaction && $0.failed.contains(node)
                }
        }
    }

    /// Whether only one node detected failures independently.
    private func isRetaliation(_ round: [MembershipWatch.Accusation]) -> Bool {
        round.count == 1 || !round.contains(where: \.isOfAll) && Set(round.flatMap(\.failed)).count <= 2
    }

    /// Nodes that send to the end of the recording, but are not in the recorder's ring or the largest one.
    private func addOutsiders(to evidence: inout Evidence) {
        let nodeStates = analysis.membership.nodeStates
        let rings = analysis.membership.rings
        let end = evidence.end
        let current = Set(nodeStates.values.compactMap(\.ring)).compactMap { rings[$0] }.filter {
            end.time - $0.packets.last.time < timeouts.nextRound
        }
        let own = roster.recorders.compactMap { $0.node.flatMap { nodeStates[$0]?.ring } }
        func weight(_ ring: MembershipWatch.Ring) -> (Int, Int, UInt32) {
            (ring.members.count, own.contains(ring.id) ? 1 : 0, ~ring.id.representative)
        }
        guard let main = current.max(by: { weight($0) < weight($1) }) else { return }
        var everMembers =
            analysis.membership.first.flatMap { $0.members.isDisjoint(with: main.members) ? nil : $0.members } ?? []
        for change in analysis.membership.changes.all where !main.members.isDisjoint(with: change.members) {
            everMembers.formUnion(change.members)
        }
        var outsiders: [(node: UInt32, packets: Period)] = []
        for (node, nodeState) in nodeStates.sorted(by: { $0.key < $1.key }) where !main.members.contains(node) {
            guard let packets = nodeState.joins ?? nodeState.ring.flatMap({ rings[$0]?.packets }),
                packets.duration >= Threshold.lastingOutsider,
                packets.count >= 5, end.time - (analysis.nodes.activities[node]?.last.time ?? 0) < DaemonTime.beaconGap,
                nodeState.joins == nil || main.packets.last.time > packets.first.time + DaemonTime.steadyTraffic
                    || !everMembers.contains(node)
            else { continue }
            outsiders.append((node, packets))
        }
        // Nodes that gather together are no outsiders of one that is alone.
        if main.members.count == 1, outsiders.count(where: { nodeStates[$0.node]?.joins != nil }) > 1 { return }
        let listed = analysis.cluster.map { Set($0.nodes.map(\.id)) }
        let nonMembers = outsiders.filter { !everMembers.contains($0.node) && listed?.contains($0.node) != true }
        if analysis.usesMulticast, nonMembers.count > 1 || (listed?.isEmpty == false && !nonMembers.isEmpty) {
            let hosts = nonMembers.map { Host.node($0.node) }
            let text =
                "\(wording.hosts(hosts)) sent to the cluster's multicast address, "
                + "and never became part of ring \(wording.ring(main.id))"
            let first =
                nonMembers.compactMap { analysis.nodes.activities[$0.node]?.first }.min { $0.frame < $1.frame } ?? end
            return evidence.observations.append(Observation(.foreignRing, hosts, from: first, until: end, text))
        }
        let stopped = Set(analysis.membership.leaves.all.map { $0.node })
        let hasLead = evidence.observations.contains { $0.sign == .pairApart || $0.sign == .halfConnected }
        let accused = Set(analysis.membership.accusations.all.flatMap(\.notGathering))
        let lastJoin =
            analysis.traffic.senders.filter { roster.recorders.contains(roster[$0.address]) }.compactMap(
                \.gatherings.all.last?.last.time
            )
            .max() ?? 0
        for (node, packets) in outsiders {
            let text =
                "\(wording.node(node)) kept sending for \(Wording.duration(packets.duration)) without joining ring "
                + "\(wording.ring(main.id))"
            evidence.observations.append(
                Observation(.staysApart, [.node(node)], from: packets.first, until: end, text).with {
                    $0.isOpen = true
                    $0.settings = [.nodelist]
                    $0.apply(
                        .outsiderIsHeard,
                        when: !roster.recorders.isEmpty,
                        .leaves([.configMismatch, .oneWay]),
                        "the packets of a node outside the ring arrive at the recorder, so it is not cut off"
                    )
                    $0.apply(
                        .outsiderWasMember,
                        when: everMembers.contains(node) && !stopped.contains(node),
                        .removes([.configMismatch]),
                        "the node was a member and has not been restarted, so its configuration fits"
                    )
                    let isProposing = nodeStates[node]?.joins != nil && nodeStates[node]?.proposal.count ?? 0 > 1
                    $0.apply(
                        .outsiderProposesOthers,
                        when: isProposing && roster.members.count > 2 && !analysis.usesMulticast && !hasLead,
                        .adds([.pairBlocked]),
                        "a deaf node comes to rest alone, but this one keeps proposing other nodes",
                        also: .bystanders()
                    )
                    let isOwnRing = main.members.count > 1 && own.contains(main.id)
                    $0.apply(
                        .outsiderIsAccused,
                        when: isOwnRing && accused.contains(node),
                        .removes([.configMismatch]),
                        "the ring lists the node as failed, so it accepts its packets"
                    )
                    $0.apply(
                        .outsiderIsIgnored,
                        when: isOwnRing && lastJoin < packets.first.time && $0.suggests.contains(.configMismatch),
                        .removes([.oneWay]),
                        "corosync answers a node that it accepts with joins, and the recorder sent none"
                    )
                }
            )
        }
    }

    /// Over multicast, corosync admits any host that has its key. Newcomers that expect fewer votes than the ring has
    /// belong to another cluster.
    private func addMergedNonMembers(to evidence: inout Evidence) {
        guard let first = analysis.membership.first, let last = analysis.membership.changes.all.last
        else { return }
        let states = Dictionary(analysis.quorum.changes.all.map { ($0.node, $0) }) { earlier, _ in earlier }
        let nonMembers = last.members.filter { !first.members.contains($0) }.compactMap { states[$0] }.filter {
            $0.state.votes > 0 && $0.state.expected > 0 && $0.state.expected < last.members.count
        }
        guard let since = nonMembers.map(\.moment).min(by: { $0.frame < $1.frame }) else { return }
        let hosts = nonMembers.map { Host.node($0.node) }
        let text =
            "\(wording.hosts(hosts)) expected \(nonMembers[0].state.expected) votes, "
            + "but joined a ring of \(last.members.count) nodes"
        let merged = Observation(.foreignRing, hosts, from: since, until: evidence.end, text).inferred
        evidence.add(
            merged,
            by: Rule(
                .newcomersExpectFewerVotes,
                when: analysis.usesMulticast && nonMembers.count > 1,
                .leaves([.foreignCluster, .configMismatch]),
                "nodes that expect fewer votes than the ring has come with another nodelist",
                also: [.settings([.nodelist])]
            )
        )
    }

    private func addStalls(to evidence: inout Evidence) {
        var stalls = analysis.rotations.stalls
        if analysis.tokens.count == 0 {
            let gatherings = analysis.traffic.senders.flatMap(\.gatherings.all).filter {
                $0.duration >= TrafficWatch.longGathering
            }
            stalls = gatherings.sorted { $0.first.frame < $1.first.frame }.runs {
                $1.first.time <= $0[$0.count - 1].last.time
            }.map { run in
                (run[0].first, run.map(\.last).max { $0.time < $1.time } ?? run[0].last)
            }
        }
        for (from, to) in stalls where to.time - from.time >= DaemonTime.longStall {
            let text =
                "the ring stalled for "
                + "\(analysis.tokens.count == 0 ? "at least " : "")\(Wording.duration(to.time - from.time))"
            evidence.consequences.append(Consequence(kind: .ringStalled, moment: from, text: text))
            let changes = analysis.membership.changes.all.from(to.time - DaemonTime.reaction, by: \.moment.time).prefix
            {
                $0.moment.time <= to.time + DaemonTime.reaction
            }
            let holder =
                changes.isEmpty && to.time < evidence.end.time - DaemonTime.reaction
                ? analysis.tokenHolder(from: from, until: to, roster) : []
            let isJoin = changes.contains { !$0.joined.isEmpty } && changes.allSatisfy(\.departures.isEmpty)
            evidence.observations.append(
                Observation(
                    isJoin || analysis.tokens.count == 0 ? .gathered : .stalled,
                    holder,
                    from: from,
                    until: to,
                    text
                )
            )
        }
    }
}

private enum Threshold {
    /// The ring is formed without a node within this time of its leave message.
    static let leaveToRing = 2 * Span.second
    /// A ring that ends sooner than this may not have counted its votes.
    static let briefRing = 200 * Span.millisecond
    /// The consensus timeouts of the nodes in one gathering expire within this time of each other.
    static let firstLists = 2500 * Span.millisecond
    /// A fault is assumed to begin this long before a node is listed as failed.
    static let accusationLead = 5 * Span.second
    /// The fault is assumed to last this long after the list, until the ring has formed.
    static let accusationTail = 4 * Span.second
    /// Joins within this time of a failed list still belong to its gathering, and answer nothing.
    static let joinsUnderWay = 2 * Span.second
    /// A node that is accepted has joined the ring before it has sent for this long.
    static let lastingOutsider = 4 * Span.second
}
