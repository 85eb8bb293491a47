import Testing
import UpgradeModel

/// How `ringbridge status` assesses the daemons' answers.
@Suite struct AssessmentTests {
    /// A healthy cluster with Pacemaker, whose nodes are `o`ld, `u`pgraded or not heard (`-`).
    private struct Cluster {
        var relay: RelayState
        var corosync = CorosyncState()
        var pacemaker = PacemakerState()
        var sbd = Observed<Int32>.absent
        var dlm = Observed<[Lockspace]>.absent

        init(_ kinds: String, _ progress: RelayState.Progress = .mixed, options: [String: String] = [:]) {
            let ids = Array(1...UInt32(kinds.count))
            let standings = kinds.map { kind -> RelayState.NodeState in
                kind == "o" ? .old : kind == "u" ? .upgraded : .silent
            }
            relay = RelayState(
                nodes: zip(ids, standings).map { .init(id: $0, name: "node\($0)", standing: $1) },
                progress: progress
            )
            let whole = Partition(
                QuorumRules(votes: Dictionary(uniqueKeysWithValues: ids.map { ($0, 1) }), section: options)
            )
            corosync.nodes = ids.map { .init(id: $0, name: "node\($0)", address: "", votes: 1) }
            corosync.members = ids.map { .init(id: $0, votes: 1, device: whole.hasDevice ? .voting : nil) }
            (corosync.quorum, corosync.quorumOptions, corosync.pacemakerNodes, corosync.token) = (
                whole.margin, options, ids, 30_000
            )
            (pacemaker.dc, pacemaker.isIdle, pacemaker.nodes) = (
                "node1", true, ids.map { .init(id: $0, name: "node\($0)", state: .online) }
            )
        }

        var observation: ClusterObservation {
            .init(corosync: .running(corosync), pacemaker: .running(pacemaker), sbd: sbd, dlm: dlm)
        }
        var assessment: Assessment { Assessment(observation, relay: relay) }
    }

    private static let device = ["device.model": "net", "device.net.host": "10.0.0.9", "device.votes": "1"]

    @Test(arguments: [
        ("uooo", "upgrade node4"), ("uuoo", "upgrade node4; do not pause"),
        ("uuuo", "upgrade node4, the last old node; this is the point"),
    ])
    func namesTheNextNode(_ nodes: String, _ step: String) {
        let assessment = Cluster(nodes).assessment
        #expect(assessment.problems.isEmpty && assessment.nextStep.hasPrefix(step))
        #expect(assessment.next.action == .upgrade && assessment.next.node == 4)
    }

    @Test func thereIsNoPointOfNoReturnWithOneFeatureSet() {
        var cluster = Cluster("uuo")
        cluster.pacemaker.isMixed = false
        #expect(cluster.assessment.nextStep == "upgrade node3, the last old node")
    }

    @Test(arguments: [([:], false), (["two_node": "1"], true), (device, true), (["auto_tie_breaker": "1"], false)])
    func oneOfTwoNodesLeavesOnlyIfTheOtherKeepsQuorum(_ options: [String: String], _ isSafe: Bool) {
        #expect(Cluster("ou", options: options).assessment.problems.map(\.kind) == (isSafe ? [] : [.noMargin]))
    }

    @Test func quorumMayBeLostIfPacemakerIgnoresItAndNoLockspaceNeedsIt() {
        var cluster = Cluster("ou")
        cluster.pacemaker.ignoresQuorum = true
        #expect(
            cluster.assessment.problems.isEmpty && cluster.assessment.nextStep.hasSuffix("(no-quorum-policy=ignore)")
        )
        cluster.dlm = .running([Lockspace(name: "shared", isRecovering: false)])
        #expect(cluster.assessment.problems.map(\.kind) == [.noMargin])
    }

    @Test func everyFaultIsAProblemOfItsKind() {
        let faults: [(Problem.Kind, (inout Cluster) -> Void)] = [
            (.guard, { $0.relay.hasGuard = false }), (.relay, { $0.relay.problems = ["blocked"] }),
            (.relay, { $0.relay.nodes[1].standing = .silent }), (.noProgress, { $0.corosync.tokenWait = 15_001 }),
            (.noProgress, { $0.corosync.isGathering = true }), (.noProgress, { $0.corosync.isRetransmitting = true }),
            (.noProgress, { $0.corosync.quorum?.total = 2 }),
            (.noQuorum, { $0.corosync.quorum?.isQuorate = false }),
            (.nodeMissing, { $0.corosync.members.removeLast() }),
            (.nodeMissing, { $0.corosync.unidentified = ["a", "b"] }),
            (.quorumDevice, { $0.corosync.members[1].device = .notRunning }),
            (.quorumDevice, { $0.corosync.members[0].device = .notVoting }),
            (.pacemakerStopped, { $0.corosync.pacemakerNodes = [1, 2] }),
            (.pacemakerBusy, { $0.pacemaker.dc = nil }), (.pacemakerBusy, { $0.pacemaker.isIdle = false }),
            (.pacemakerBusy, { $0.pacemaker.pending = ["Starting db"] }), (.unknown, { $0.pacemaker.isIdle = nil }),
            (.pacemakerNode, { $0.pacemaker.nodes[1].state = .pending }),
            (.pacemakerNode, { $0.pacemaker.nodes.append(.init(id: nil, name: "remote", state: .unclean)) }),
            (.pacemakerNode, { for index in 0...1 { $0.pacemaker.nodes[index].state = .standby } }),
            (.pacemakerFailure, { $0.pacemaker.failures = ["db"] }),
            (.maintenance, { $0.pacemaker.isInMaintenance = true }),
            (.sbd, { $0.pacemaker.hasWatchdog = true }), (.unknown, { $0.dlm = .unknown("") }),
            (.dlm, { $0.dlm = .running([Lockspace(name: "shared", isRecovering: true)]) }),
        ]
        for (index, (kind, fault)) in faults.enumerated() {
            var cluster = Cluster("uoo")
            fault(&cluster)
            let assessment = cluster.assessment
            #expect(assessment.problems.map(\.kind) == [kind] && assessment.next.action == .fix, "fault \(index)")
        }
    }

    /// As in campaign seed 47249, where a node had rejoined a ring that could not synchronise.
    @Test func aStalledRingDoesNotShowWherePacemakerRuns() {
        var cluster = Cluster("uoo")
        cluster.corosync.quorum?.total = 2
        cluster.corosync.pacemakerNodes = [1]
        #expect(cluster.assessment.problems.map(\.kind) == [.noProgress])
    }

    @Test func whatIsNormalDuringAnUpgradeIsNoProblem() {
        var cluster = Cluster("uoo")
        cluster.corosync.tokenWait = 6000
        cluster.pacemaker.nodes[2].state = .standby
        cluster.pacemaker.nodes.append(.init(id: nil, name: "remote", state: .offline))
        (cluster.pacemaker.hasWatchdog, cluster.sbd, cluster.dlm) = (
            true, .running(7), .running([Lockspace(name: "a", isRecovering: false)])
        )
        #expect(cluster.assessment.nextStep == "upgrade node3")
    }

    @Test func unknownIsNeverHealthy() {
        let cluster = Cluster("uuu", .aside)
        for corosync in [Observed<CorosyncState>.absent, .unknown("hangs")] {
            #expect(
                Assessment(ClusterObservation(corosync: corosync), relay: cluster.relay).problems.map(\.kind) == [
                    .unknown
                ]
            )
        }
        let observation = ClusterObservation(corosync: .running(cluster.corosync), pacemaker: .unknown("hangs"))
        #expect(Assessment(observation, relay: cluster.relay).problems.map(\.kind) == [.unknown])
    }

    @Test func theRelaysAreStoppedOnlyWhenTheRingIsWholeAndAllHaveRecordedTheEnd() {
        var cluster = Cluster("uuu", .aside)
        #expect(cluster.assessment.next.action == .stopRelays)
        cluster.relay.unrecorded = ["node2"]
        #expect(cluster.assessment.next.action == .wait)
        cluster.corosync.members.removeLast()
        #expect(cluster.assessment.nextStep == "fix this first: not in the ring: node3")
    }

    @Test func withoutARelayItNamesANodeThatCanLeave() {
        let assessment = Assessment(Cluster("ooo").observation)
        #expect(assessment.next.action == .leave && assessment.next.node == 3)
        #expect(Assessment(ClusterObservation(corosync: .absent)).problems.map(\.kind) == [.corosyncStopped])
    }
}
