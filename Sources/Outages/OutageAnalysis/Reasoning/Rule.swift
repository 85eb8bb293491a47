/// The rules that adjust the causes, in the order in which they apply. `analyze --explain` prints those that fired.
///
/// An observation starts with the causes of its `Sign`. The code that collects evidence only determines whether a
/// rule's condition holds. The rule's effect is defined here, and nothing else changes an observation's causes.
struct Rule: Sendable, Equatable {
    enum Effect: Sendable, Equatable {
        case adds(Set<Cause>)
        case removes(Set<Cause>)
        /// The observation suggests only these causes.
        case leaves(Set<Cause>)
        /// The observation suggests only these causes, and contradicts all others.
        case decides(Set<Cause>)
        /// The observation does not contradict these.
        case admits(Set<Cause>)
        case rulesOut(Set<Cause>)
        /// The rule decides which events belong to one incident.
        case links
    }

    /// The rules' names, in their order.
    enum Name: Int, CaseIterable, Comparable, Sendable {
        // Readable rings
        case accusationSeenOnSwitch, accuserNeverAnswers, outsiderIsHeard, outsiderWasMember, outsiderProposesOthers
        case outsiderIsAccused, outsiderIsIgnored, newcomersExpectFewerVotes
        // Silences and gatherings
        case leaveMayBeUnreadable, leftRightAfterJoining, gatheringDespiteContact, severalAreAbsent
        case absentWithoutClosedPort, portClosedAfterTimeToBoot
        // Settings and identities in packets
        case unreadableRingsStayApart, ringsTriedToMerge, joinsAreIgnored, multicastIsOpenToAll
        case senderHasNoReadableID
        // Single log lines
        case lateTokenHasNoReason, strangersDisturbMulticast, ownIDLeftTheRing, ringUsesNoMulticast
        case probesFailOnPoorPaths, corosync2WaitsSilently, startedAlone, startedWithOthers, portOrNodelistUnknown
        case packetsWereRejected, rejectedSenderIsNoMember, systemdWouldLogACrash
        // Breaks between hosts
        case linkWasDownBriefly, linkStaysDown, pingsArriveUnanswered, groupIsIgnored, neverHeardAnybody
        case hostsMayShareTheirPower, recorderWasNoMember, tooBriefForARepair, contactCameBackSoon
        case silenceOverMulticast, droppedNodesAreApart, everyNodeEndsUpAlone
        // Reachability according to the logs
        case settingsAgree, sidesKeepReforming, logsShowNoICMPOrARP, knetGivesUpBothEnds, heardAndHearing
        case twoNodesHearEachOther, heardButNotHearing, hearingButNotHeard, hearingSomeNodes, stillGathering
        case neitherSideHears, linkCameBack, loggedLossWasBrief, briefLossOfRunningNode, logsShowOneDirection
        // Cross-checks between observations
        case pairHadWorkedTogether, stuckSinceAStart, breakEndsWithTheLosses, breakAmidLosses, unseenMembers
        case ringWasMarkedFaulty, quorumServerIsSilentToo, rejectionsWouldBeUnseen, captureShowsNoRejection
        // Captures from both ends
        case oneDirectionArrived, sidesShareANode, oneSideIsOneNode, bothSidesAreGroups, breakHasEnded
        // Episodes
        case startIsNoNews, shortPausesAreOverload, oneFaultBeforeTwo
        // Chains
        case fenceEndsTheEvidence, restartMayBeFencing, fenceFollowsTheLoss, schedulerGaveTheReason
        case clientAskedForTheFence, requestsCrossed, failureDuringRecovery, hostTroubleCameFirst

        static func < (left: Name, right: Name) -> Bool { left.rawValue < right.rawValue }
    }

    let effect: Effect
    let reason: String

    private init(_ effect: Effect, _ reason: String) {
        self.effect = effect
        self.reason = reason
    }

    /// Changes the causes that an observation suggests, and those that it does not contradict.
    func apply(to suggests: inout Set<Cause>, _ admits: inout Set<Cause>) {
        switch effect {
        case .adds(let causes): suggests.formUnion(causes)
        case .removes(let causes): suggests.subtract(causes)
        case .leaves(let causes): suggests = causes
        case .decides(let causes):
            suggests = causes
            admits = causes
        case .admits(let causes): admits.formUnion(causes)
        case .rulesOut(let causes): admits.subtract(causes)
        case .links: break
        }
        admits.formUnion(suggests)
    }
}

extension Rule {
    init(_ name: Name) {
        switch name {
        // MARK: Readable rings
        case .accusationSeenOnSwitch:
            self.init(
                .removes([.oneWay]),
                "a switch shows packets before it drops them, so a node that is heard there may still be cut "
                    + "off"
            )
        case .accuserNeverAnswers:
            self.init(
                .adds([.oneWay]),
                "the accuser never answers the recorder again, so it may not hear the recorder either"
            )
        case .outsiderIsHeard:
            self.init(
                .leaves([.configMismatch, .oneWay]),
                "the packets of a node outside the ring arrive at the recorder, so it is not cut off"
            )
        case .outsiderWasMember:
            self.init(
                .removes([.configMismatch]),
                "the node was a member and has not been restarted, so its configuration fits"
            )
        case .outsiderProposesOthers:
            self.init(
                .adds([.pairBlocked]),
                "a deaf node comes to rest alone, but this one keeps proposing other nodes"
            )
        case .outsiderIsAccused:
            self.init(.removes([.configMismatch]), "the ring lists the node as failed, so it accepts its packets")
        case .outsiderIsIgnored:
            self.init(
                .removes([.oneWay]),
                "corosync answers a node that it accepts with joins, and the recorder sent none"
            )
        case .newcomersExpectFewerVotes:
            self.init(
                .leaves([.foreignCluster, .configMismatch]),
                "nodes that expect fewer votes than the ring has come with another nodelist"
            )

        // MARK: Silences and gatherings
        case .leaveMayBeUnreadable:
            self.init(.leaves([.plannedLeave]), "without the key, a leave message can go unnoticed")
        case .leftRightAfterJoining:
            self.init(.adds([.configMismatch]), "a node with an old config_version joins, learns that, and leaves")
        case .gatheringDespiteContact:
            self.init(
                .leaves([.pairBlocked, .configMismatch]),
                "the ring keeps gathering for a node that some nodes hear, so two of them ignore each other"
            )
        case .severalAreAbsent:
            self.init(
                .leaves([.partition, .hostDown]),
                "several daemons seldom fail at once, but a switch or a power supply takes several hosts"
            )
        case .absentWithoutClosedPort:
            self.init(
                .removes([.daemonDied, .plannedLeave]),
                "packets to a running host without corosync would have drawn an ICMP error"
            )
        case .portClosedAfterTimeToBoot:
            self.init(
                .admits([.hostDown]),
                "the token drew no ICMP error, and the host had time to boot before its port was found closed"
            )

        // MARK: Settings and identities in packets
        case .unreadableRingsStayApart:
            self.init(.leaves([.configMismatch]), "rings that hear each other merge, unless they reject the packets")
        case .ringsTriedToMerge:
            self.init(.adds([.oneWay]), "one of the rings may have heard the other and tried to merge")
        case .joinsAreIgnored:
            self.init(.adds([.configMismatch]), "corosync ignores the joins of nodes that its nodelist lacks")
        case .multicastIsOpenToAll:
            self.init(
                .adds([.foreignCluster]),
                "any host can send to a multicast address, so the sender may belong to another cluster"
            )
        case .senderHasNoReadableID:
            self.init(
                .adds([.duplicateNodeID]),
                "the node id of the unknown sender is encrypted, and may be that of a member"
            )

        // MARK: Single log lines
        case .lateTokenHasNoReason:
            self.init(
                .leaves(Cause.poorService.union([.nodePaused, .configMismatch])),
                "corosync logs that the token is late, but not why"
            )
        case .strangersDisturbMulticast:
            self.init(
                .adds([.foreignCluster, .duplicateNodeID]),
                "over multicast, the joins of any host can break up the ring"
            )
        case .ownIDLeftTheRing:
            self.init(.adds([.duplicateNodeID]), "a node never leaves its own ring, so another host has its id")
        case .ringUsesNoMulticast:
            self.init(.removes([.multicastBlocked]), "the ring does not use multicast")
        case .probesFailOnPoorPaths:
            self.init(
                .adds(Cause.poorService),
                "knet's probes of the path MTU also fail on a slow or lossy path, and no message was stuck"
            )
        case .corosync2WaitsSilently:
            self.init(.admits([.oneWay]), "corosync 2 logs nothing while it waits for nodes that do not hear it")
        case .startedAlone:
            self.init(
                .leaves([.nodeIsolated, .oneWay, .firewallReject]),
                "the node met no other node, and none logged rejected packets"
            )
        case .startedWithOthers:
            self.init(.leaves([.partition]), "the node met some of the nodes, but never the largest ring")
        case .portOrNodelistUnknown:
            self.init(
                .adds([.configMismatch]),
                "another port or nodelist leaves no log line, and these settings could not be compared"
            )
        case .packetsWereRejected:
            self.init(.leaves([.configMismatch]), "packets arrive, and corosync rejects them")
        case .rejectedSenderIsNoMember:
            self.init(
                .decides([.foreignCluster]),
                "every node is a member, so the rejected packets come from elsewhere"
            )
        case .systemdWouldLogACrash:
            self.init(.rulesOut([.daemonDied]), "the log has systemd's lines, and none says that corosync died")

        // MARK: Breaks between hosts
        case .linkWasDownBriefly:
            self.init(.adds(Cause.poorService), "a few late or lost pongs make one end give up a link for a moment")
        case .linkStaysDown:
            self.init(.rulesOut([.nodeJoined]), "after a start, all links come up within seconds")
        case .pingsArriveUnanswered:
            self.init(
                .leaves([.configMismatch]),
                "pings that were recorded on a node have arrived there, so corosync rejects them"
            )
        case .groupIsIgnored:
            self.init(
                .leaves([.partition]),
                "several nodes get no answers, and a switch shows their pings before it drops them"
            )
        case .neverHeardAnybody:
            self.init(.adds([.configMismatch]), "nodes ignore a host that their nodelist lacks")
        case .hostsMayShareTheirPower:
            self.init(.adds([.hostDown]), "hosts that share a power supply fall silent together")
        case .recorderWasNoMember:
            self.init(.adds([.plannedLeave]), "corosync may have been stopped before the capture began")
        case .tooBriefForARepair:
            self.init(
                .leaves([.packetLoss]),
                "no host boots and nobody repairs a cable or a firewall within so few seconds"
            )
        case .contactCameBackSoon:
            self.init(.adds([.packetLoss]), "contact that comes back by itself may only have lost packets")
        case .silenceOverMulticast:
            self.init(.admits([.multicastBlocked]), "a node whose multicasts are dropped seems silent")
        case .droppedNodesAreApart:
            self.init(.adds([.pairBlocked]), "the nodes on one side of a split reach each other, and these do not")
        case .everyNodeEndsUpAlone:
            self.init(.adds(Cause.deafness), "one node that hears nobody can break up a whole ring")

        // MARK: Reachability according to the logs
        case .settingsAgree:
            self.init(.removes([.configMismatch]), "all nodes have the same values for the settings in question")
        case .sidesKeepReforming:
            self.init(
                .leaves([.pairBlocked]),
                "the sides of a split network leave each other in peace, and these keep forming rings"
            )
        case .logsShowNoICMPOrARP:
            self.init(.adds(Cause.deafness), "corosync logs neither ICMP errors nor ARP")
        case .knetGivesUpBothEnds:
            self.init(
                .leaves(Cause.deafness.union([.nodeIsolated])),
                "the node kept running, and knet takes a link down at both ends if either direction fails"
            )
        case .heardAndHearing:
            self.init(.leaves([.pairBlocked]), "the node hears the ring and is heard by it, so only one hop is broken")
        case .twoNodesHearEachOther:
            self.init(
                .leaves(Cause.deafness.union([.packetLoss])),
                "each of the two nodes heard something of the other"
            )
        case .heardButNotHearing:
            self.init(.leaves(Cause.deafness), "the other nodes tried to merge with the node, and it did not react")
        case .hearingButNotHeard:
            self.init(.leaves([.oneWay]), "the node tried to merge with the other nodes, and they did not react")
        case .hearingSomeNodes:
            self.init(
                .leaves([.oneWay, .pairBlocked]),
                "the node heard joins, and the other nodes may not have tried to merge with it yet"
            )
        case .stillGathering:
            self.init(
                .leaves(Cause.deafness.union([.nodeIsolated, .pairBlocked])),
                "the node was still gathering at the end, so it may hear the other nodes"
            )
        case .neitherSideHears:
            self.init(
                .leaves(Cause.deafness.union([.nodeIsolated])),
                "a break in one direction ends the other direction too, as soon as ARP fails"
            )
        case .linkCameBack:
            self.init(.adds([.packetLoss]), "a link came back by itself")
        case .loggedLossWasBrief:
            self.init(
                .adds(Cause.poorService),
                "knet gives up a link after two or three pongs that are lost or late, and takes it back soon"
            )
        case .briefLossOfRunningNode:
            self.init(.adds([.nodePaused]), "corosync does not log a pause that is shorter than its threshold")
        case .logsShowOneDirection:
            self.init(.removes([.nodeIsolated]), "the logs show that one side still heard the other")

        // MARK: Cross-checks between observations
        case .pairHadWorkedTogether:
            self.init(
                .removes([.configMismatch]),
                "a configuration changes at a start, and these nodes had worked together since theirs"
            )
        case .stuckSinceAStart:
            self.init(
                .adds([.configMismatch]),
                "a node with a short nodelist drops the messages of the node that it lacks, whatever their "
                    + "size"
            )
        case .breakEndsWithTheLosses:
            self.init(.leaves([.packetLoss]), "a lasting break does not let packets through now and then")
        case .breakAmidLosses:
            self.init(.adds([.packetLoss]), "heavy loss imitates every break")
        case .unseenMembers:
            self.init(
                .adds([.partition]),
                "over multicast, the silent node may be one of several members that the recorder never saw"
            )
        case .ringWasMarkedFaulty:
            self.init(
                .adds([.linkDown]),
                "corosync 2 can mark the wrong ring as faulty, and then loses the node whose other ring is "
                    + "dead"
            )
        case .quorumServerIsSilentToo:
            self.init(.adds([.qdeviceLost]), "the recorder reaches neither its peer nor the quorum server")
        case .rejectionsWouldBeUnseen:
            self.init(
                .adds([.firewallReject]),
                "a firewall answers only unicast with ICMP errors, and the recorder sent the node none"
            )
        case .captureShowsNoRejection:
            self.init(
                .removes([.firewallReject, .duplicateAddress]),
                "the capture of that time has no ICMP error of a firewall, and no second host with that address"
            )

        // MARK: Captures from both ends
        case .oneDirectionArrived:
            self.init(.leaves([.oneWay]), "the captures show packets that arrive in one direction only")
        case .sidesShareANode:
            self.init(.leaves([.pairBlocked]), "neither recorder hears the other, and both hear a third node")
        case .oneSideIsOneNode:
            self.init(.leaves([.nodeIsolated]), "neither recorder hears the other, and one hears nobody")
        case .bothSidesAreGroups:
            self.init(.leaves([.partition]), "neither recorder hears the other, and each hears nodes of its own")
        case .breakHasEnded:
            self.init(
                .adds([.nodeIsolated, .partition, .pairBlocked]),
                "only the last packets of the captures are compared, so an earlier break may have been mutual"
            )

        // MARK: Episodes
        case .startIsNoNews:
            self.init(.removes([.nodeJoined]), "a start explains nothing if a fault came before it")
        case .shortPausesAreOverload:
            self.init(.leaves([.nodeOverloaded]), "pauses that are short and keep coming are an overload")
        case .oneFaultBeforeTwo:
            self.init(
                .links,
                "one fault that was misread is more common than two at once, so a guess yields to another "
                    + "loss of its time"
            )

        // MARK: Chains
        case .fenceEndsTheEvidence:
            self.init(
                .links,
                "the silence and the boot of a fenced node follow from the fencing, so only what came before "
                    + "it counts"
            )
        case .restartMayBeFencing:
            self.init(
                .links,
                "the host was reset after the ring had dropped it, as fencing does, so only what came before "
                    + "counts"
            )
        case .fenceFollowsTheLoss:
            self.init(.links, "the node was lost before Pacemaker fenced it")
        case .schedulerGaveTheReason:
            self.init(.links, "Pacemaker logged why it fenced the node")
        case .clientAskedForTheFence:
            self.init(.links, "the node was a member, and the request did not come from Pacemaker's controller")
        case .requestsCrossed:
            self.init(.links, "each node asked for the fencing of the other, and neither request failed")
        case .failureDuringRecovery:
            self.init(.links, "the failure came while the cluster was recovering from this fault")
        case .hostTroubleCameFirst:
            self.init(.links, "the host reported trouble shortly before")
        }
    }
}
