import Reporting
import TestSupport
import Testing
import UpgradeModel

@testable import Rehearsal

/// Large clusters get a sample of the faults, and the report says so.
@Suite struct FaultSampleTests {
    private func plan(_ count: Int, votesOfFirst: Int = 1) throws -> UpgradeSchedule {
        try RingFile(nodes: RingFile.nodes(count, votesOfFirst: votesOfFirst)).rehearsal().plan
    }

    /// A rehearsal that is small enough for a test, with faults only at its second step.
    private func sampled(_ file: RingFile) throws -> RehearsalReport {
        try file.rehearsal().run(FaultSample(seedCount: 1, steps: [1]), command: "ringbridge rehearse") { _, _ in }
    }

    @Test(arguments: 2...8) func aSmallClusterIsNotSampled(count: Int) throws {
        let small = try plan(count)
        #expect(FaultSample(small) == nil)
    }

    @Test(arguments: 9...32) func aSampleIsCheapAndHasTheRiskiestSteps(count: Int) throws {
        for votes in [1, 3] {
            let plan = try self.plan(count, votesOfFirst: votes)
            let sample = try #require(FaultSample(plan))
            let heaviest = try #require(plan.steps.firstIndex { plan.votes(of: $0.node) == UInt64(votes) })
            #expect(Set(sample.steps).isSuperset(of: [0, heaviest, count - 1]))
            #expect(sample.steps == Set(sample.steps).sorted())
            #expect(sample.seedCount >= 1)
            let affordable: Int = max(4, 2048 / (count * count))
            #expect(sample.seedCount * sample.steps.count <= affordable)
            if votes == 1 { #expect(sample.steps.contains((count - 1) / 2)) }
        }
    }

    @Test func theStepsAreSpreadAndNamed() throws {
        let sixteen = try plan(16)
        let sample = try #require(FaultSample(sixteen))
        #expect(sample.text(sixteen).contains("1 seed instead of 4, only at steps 1, 4, 6, 8, 10, 12, 14 and 16;"))
        let nine = try plan(9)
        #expect(FaultSample(nine)?.text(nine).contains("2 seeds instead of 4, at every step.") == true)
    }

    @Test(.slow) func everyStepRunsAndEveryFormNamesTheSample() throws {
        let report = try sampled(RingFile())
        #expect(report.hasPassed, "\(report.text)")
        #expect(Set(report.outcomes.filter { $0.fault != nil }.map(\.step)) == [1])
        #expect(Set(report.outcomes.compactMap(\.fault)) == Set(InjectedFault.allCases))
        #expect(Set(report.outcomes.compactMap(\.step)) == [0, 1, 2])
        #expect(report.text.contains("only at steps 2;"))
        #expect(report.page.contains("only at steps 2;"))
        #expect(report.page.contains("<td>not sampled</td>"))
        #expect(try report.json().contains("\"sampledSteps\":[2]"))
    }

    @Test(.slow) func chosenSeedsAreNoSample() throws {
        let report = try RingFile().report(seeds: [])
        for form in [report.text, report.page, try report.json()] { #expect(!form.lowercased().contains("sampled")) }
    }

    /// `--seed` would inject other faults.
    @Test(.slow) func thePlainCommandRepeatsAFindingOfTheSample() throws {
        let report = try sampled(
            RingFile(totem: "secauth: off\ncluster_name: shop\ntransport: udpu\ntoken: 215\ntoken_coefficient: 0")
        )
        #expect(!report.hasPassed)
        #expect(report.text.contains("  repeat: ringbridge rehearse\n"), "\(report.text)")
    }
}
