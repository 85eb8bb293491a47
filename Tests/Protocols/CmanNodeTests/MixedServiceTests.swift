import CmanNode
import CmanWire
import EngineKit
import Testing
import WireFormat

/// Application requests in a cluster that mixes our nodes with the originals: reconfigurations, barriers, listeners,
/// leaves and kills, issued by either kind.
@Suite struct MixedServices {
    /// Four members with the ids 1 to 4, alternating between ours and `others`.
    private func cluster(_ others: CmanConfiguration.Profile) throws -> TestNetwork {
        let network = TestNetwork(4) { index, configuration in
            configuration.profile = index % 2 == 0 ? .ringbridge : others
            configuration.wantedNodeID = UInt32(index + 1)
            if index > 0 { configuration.timers.joinWait = .seconds(100) }
        }
        for index in 0..<4 {
            network.join(index)
            try #require(
                network.run(until: { $0.agree(Array(0...index)) }, atMost: .seconds(100)),
                "\(network.description)"
            )
        }
        return network
    }

    /// All three kinds of RECONFIG, from an original and from ours (`sender`).
    @Test(arguments: CmanConfiguration.Profile.allCases, [0, 1])
    func reconfigurationsReachEverybody(_ others: CmanConfiguration.Profile, _ sender: Int) throws {
        let network = try cluster(others)
        let change = { (parameter: CmanParameter, value: UInt32) in
            network.with(sender) { node, now, effects in
                #expect(node.reconfigure(parameter, value: value, at: now, into: &effects))
            }
            network.run(.seconds(2))
        }
        change(.nodeVotes, 3)
        #expect(
            network.nodes.allSatisfy { $0.quorum.totalVotes == 6 && $0.quorum.quorum == 4 },
            "\(network.description)"
        )
        #expect(network.nodes.allSatisfy { node in node.members.first { $0.id == UInt32(sender + 1) }?.votes == 3 })
        change(.expectedVotes, 2)
        #expect(
            network.nodes.allSatisfy { $0.quorum.expectedVotes == 2 && $0.quorum.quorum == 4 },
            "\(network.description)"
        )
        change(.configVersion, 5)
        // The version decides which node may rejoin, whichever member it asks. The view vote still succeeds.
        for version in [UInt32(1), 5] {
            network.with(3) { node, now, effects in node.leave(removed: false, at: now, into: &effects) }
            network.run(.seconds(12))
            var configuration = network.nodes[3].configuration
            configuration.configVersion = version
            network.replace(3, with: CmanNode(configuration: configuration, seed: 9))
            network.join(3)
            let state: CmanState = version == 5 ? .member : .rejected
            #expect(network.run(until: { $0.nodes[3].state == state }, atMost: .seconds(40)), "\(network.description)")
        }
        #expect(network.run(until: { $0.agree([0, 1, 2, 3]) }, atMost: .seconds(10)), "\(network.description)")
    }

    /// Quorum decreases only if a node leaves as removed, whichever node is master.
    @Test(arguments: CmanConfiguration.Profile.allCases, [2, 3])
    func whoIsRemovedIsNotExpected(_ others: CmanConfiguration.Profile, _ leaver: Int) throws {
        for isRemoved in [false, true] {
            let network = try cluster(others)
            #expect(network.nodes.allSatisfy { $0.quorum.quorum == 3 })
            network.with(leaver) { node, now, effects in node.leave(removed: isRemoved, at: now, into: &effects) }
            let rest = (0..<4).filter { $0 != leaver }
            #expect(network.run(until: { $0.agree(rest) }, atMost: .seconds(30)), "\(network.description)")
            #expect(
                rest.allSatisfy { network.nodes[$0].quorum.quorum == (isRemoved ? 2 : 3) },
                "\(network.description)"
            )
        }
    }

    /// The killed node leaves, and the others quickly agree on a membership without it.
    @Test(arguments: CmanConfiguration.Profile.allCases, [(0, 3), (1, 2), (0, 2), (1, 3)])
    func whoIsKilledLeaves(_ others: CmanConfiguration.Profile, _ pair: (killer: Int, victim: Int)) throws {
        let network = try cluster(others)
        network.with(pair.killer) { node, now, effects in
            node.kill(node: UInt32(pair.victim + 1), at: now, into: &effects)
        }
        let rest = (0..<4).filter { $0 != pair.victim }
        #expect(network.run(until: { $0.agree(rest) }, atMost: .seconds(40)), "\(network.description)")
        #expect(network.nodes[pair.victim].state == .left)
    }

    /// A barrier for all members, one that a node never reaches, and another one after that failure.
    @Test(arguments: CmanConfiguration.Profile.allCases) func barriers(_ others: CmanConfiguration.Profile) throws {
        let network = try cluster(others)
        let enter = { (name: String, nodes: [Int], count: Int) in
            for index in nodes {
                network.with(index) { node, now, effects in
                    node.enterBarrier(name: name, count: count, timeout: .seconds(4), at: now, into: &effects)
                }
                network.run(.milliseconds(300))
            }
        }
        let results = { (name: String) in
            network.events.map { events in
                events.compactMap { if case .barrier(name, let result) = $0 { result } else { nil } }
            }
        }
        // An original node that arrives late must already have registered the barrier, as its applications do.
        for index in 0..<4 {
            network.with(index) { node, _, _ in
                for name in ["all", "late"] { node.registerBarrier(name: name, count: 4) }
            }
        }
        enter("all", [0, 1, 2, 3], 4)
        #expect(results("all") == Array(repeating: [.completed], count: 4))
        enter("late", [0, 1, 2], 4)
        network.run(.seconds(6))
        #expect(results("late") == [[.timedOut], [.timedOut], [.timedOut], []])
        let longest = String(repeating: "b", count: 32)
        for index in 0..<4 { network.with(index) { node, _, _ in node.registerBarrier(name: longest, count: 4) } }
        enter(longest, [3, 2, 1, 0], 4)
        #expect(results(longest) == Array(repeating: [.completed], count: 4))
        #expect(network.agree([0, 1, 2, 3]))
    }

    /// A transition ends a barrier that waits for a fixed number.
    @Test func aBarrierDoesNotOutliveATransition() throws {
        let network = try cluster(.kernel)
        for index in 0..<3 {
            network.with(index) { node, now, effects in
                node.enterBarrier(name: "four", count: 4, timeout: nil, at: now, into: &effects)
            }
        }
        network.with(3) { node, now, effects in node.leave(removed: false, at: now, into: &effects) }
        try #require(network.run(until: { $0.agree([0, 1, 2]) }, atMost: .seconds(30)), "\(network.description)")
        for index in 0..<3 {
            #expect(network.events[index].contains { if case .barrier("four", .aborted) = $0 { true } else { false } })
        }
    }

    /// If the queried node dies before it replies, the requester is notified and can continue to send.
    @Test(arguments: CmanConfiguration.Profile.allCases) func aNodeVanishesBeforeItAnswers(
        _ others: CmanConfiguration.Profile
    ) throws {
        let network = try cluster(others)
        network.stop(3)
        network.with(0) { node, now, effects in node.probeListener(node: 4, port: 11, at: now, into: &effects) }
        let tag = try network.send("after", from: 0)
        #expect(network.run(until: { $0.agree([0, 1, 2]) }, atMost: .seconds(40)), "\(network.description)")
        let answers = network.events[0].filter { if case .listener = $0 { true } else { false } }
        #expect(answers.count == 1)
        #expect(answers.contains { if case .listener(4, 11, nil) = $0 { true } else { false } })
        #expect(
            network.run(
                until: { $0.events[0].contains { if case .sent(tag) = $0 { true } else { false } } },
                atMost: .seconds(10)
            )
        )
    }

    /// A node that is in no service group also receives their barriers and messages, and only acknowledges them.
    @Test func trafficOfServiceGroupsPasses() throws {
        let network = try cluster(.kernel)
        let events = network.events.map(\.count)
        for name in ["sm.16777218.2.3.3", "sm.16777218.0.RECOV.2"] {
            for index in [1, 3] {
                network.with(index) { node, now, effects in
                    node.enterBarrier(name: name, count: 2, timeout: .seconds(10), at: now, into: &effects)
                }
            }
        }
        network.run(.seconds(3))
        for index in [1, 3] {
            let completed = network.events[index].filter {
                if case .barrier(_, .completed) = $0 { true } else { false }
            }
            #expect(completed.count == 2)
        }
        #expect([0, 2].allSatisfy { network.events[$0].count == events[$0] })
        #expect(network.agree([0, 1, 2, 3]))
    }

    /// CONFACK is lost repeatedly: the node is admitted with the master's last attempt, or soon after the master has
    /// given up.
    @Test(arguments: CmanConfiguration.Profile.allCases, [1, 2, 3])
    func lostConfirmations(_ others: CmanConfiguration.Profile, _ count: Int) throws {
        let network = TestNetwork(3) { index, configuration in
            configuration.profile = index == 2 ? .ringbridge : others
            if index > 0 { configuration.timers.joinWait = .seconds(100) }
        }
        for index in 0..<2 {
            network.join(index)
            try #require(
                network.run(until: { $0.agree(Array(0...index)) }, atMost: .seconds(100)),
                "\(network.description)"
            )
        }
        var lost = 0
        network.isLost = { from, to, packet in
            guard from == 2, lost < count, case .confAck = packet.body else { return false }
            lost += 1
            return true
        }
        network.join(2)
        #expect(
            network.run(until: { $0.agree([0, 1, 2]) }, atMost: .seconds(count < 3 ? 25 : 100)),
            "\(network.description)"
        )
        #expect(lost == count)
    }
}
