import Testing

@testable import Compat

@Suite struct DrawnCaseTests {
    private let cases = (1...300).map(DrawnCase.init)

    /// A seed in a bug report must draw the same case later.
    @Test func aSeedKeepsItsCase() {
        #expect(
            DrawnCase(seed: 1).description
                == "seed 1: 5 nodes, auto_tie_breaker: 1, netmtu: 1500, window_size: 10, max_messages: 3, "
                + "miss_count_const: 1, token_retransmits_before_loss_const: 6"
        )
        #expect(DrawnCase(seed: 1).steps.first?.description == "stop node 1")
    }

    @Test func everyStepIsPossibleAndTheClusterEndsWhole() {
        for drawn in cases {
            var running = Set(1...drawn.nodes)
            var paused: Set<Int> = []
            var isPartitioned = false
            var problems: [String] = []
            func require(_ holds: Bool, _ step: ClusterStep) { if !holds { problems.append(step.description) } }
            for step in drawn.steps.flatMap(\.parts) {
                switch step {
                case .start(let node): require(running.insert(node).inserted && paused.isEmpty, step)
                case .kill(let node), .leave(let node):
                    require(running.remove(node) != nil && !running.isEmpty && !paused.contains(node), step)
                case .restartQuickly(let node), .request(_, let node): require(running.contains(node), step)
                case .freeze(let node): require(running.contains(node) && paused.insert(node).inserted, step)
                case .thaw(let node): require(paused.remove(node) != nil, step)
                case .part: isPartitioned = true
                case .heal: isPartitioned = false
                case .reload, .setLoss: require(!isPartitioned, step)
                default: break
                }
            }
            #expect(problems == [], "\(drawn)")
            #expect(running.count == drawn.nodes && paused.isEmpty && !isPartitioned, "\(drawn)")
            #expect(ClusterStep.initialNodes(of: drawn.steps, nodes: drawn.nodes).count == drawn.nodes)
        }
    }

    @Test func theSeedsReachEveryRuleAndCallCPGLeave() {
        #expect(Set(cases.map(\.rule)) == Set([nil] + QuorumRule.allCases))
        #expect(cases.contains { $0.steps.contains(.request(.callLeave, on: 1)) })
        #expect(cases.contains { $0.steps.contains { $0.parts.count > 2 } })
    }

    @Test func aMinorityNeverHasQuorumAndAllNodesAlwaysDo() throws {
        for drawn in cases where drawn.nodes >= 3 {
            var report = QuorumReport()
            report.quorum = RingQuorum(expectedVotes: drawn.nodes, isQuorate: true)
            #expect(drawn.problem(in: report, part: [2]) != nil)
            #expect(drawn.problem(in: report, part: Array(1...drawn.nodes)) == nil)
            report.quorum.isQuorate = false
            #expect(drawn.problem(in: report, part: [2]) == nil)
            #expect(drawn.problem(in: report, part: Array(1...drawn.nodes)) != nil)
        }
    }

    @Test func aFailurePrintsItsSeed() throws {
        var selection = CellSelection()
        selection.seeds = [16, 17]
        selection.representative = .old
        var schedule = Schedule(repetitions: 1)
        let results = schedule.results(of: try selection.cells(of: ["a", "b"].map(Samples.build))) { tasks in
            tasks.map { RunRecord(failure: $0.trial.drawn?.seed == 17 && $0.has("b") ? RunFailure(.failed, "x") : nil) }
        }
        let text = try Samples.report(results).text
        #expect(results.map(\.verdict) == [.pass, .defect(of: ["b"])])
        #expect(text.contains("a+b/seed-17/encrypted/old: defect of b"))
        #expect(text.contains("repeat: ringbridge compat --seeds 17 --build a=ours"))
    }
}
