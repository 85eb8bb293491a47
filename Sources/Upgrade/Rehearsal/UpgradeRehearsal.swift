import Configuration
import Dispatch
import EngineKit
import Preflight
import Reporting
import Simulation
import Synchronization
import UpgradeModel

/// Simulates an upgrade with the operator's own files: the whole plan without faults, then with faults at every step,
/// and the rollback.
public struct UpgradeRehearsal: Sendable {
    /// Creates the cluster of a run from the already upgraded nodes and the seed.
    typealias Cluster = @Sendable (Set<Int>, UInt64) -> any RehearsedCluster

    public let plan: UpgradeSchedule
    /// The problems of the files that are known without a run.
    let fileProblems: [RehearsalFinding]
    let timing: RingTiming
    /// The steps to perform on each node, by its index.
    let instructions: [[String]]
    /// Nil if the files are incompatible, so that nothing can be simulated.
    let cluster: Cluster?

    /// The seed of the runs without faults.
    private static let quietSeed: UInt64 = 0

    /// Runs the rehearsal with the usual seeds, or for a large cluster with a sample of their faults, which the report
    /// names. The parameters are those of `run(seeds:command:progress:)`.
    public func run(command: String, progress: @escaping @Sendable (Int, Int) -> Void) -> RehearsalReport {
        run(FaultSample(plan), command: command, progress: progress)
    }

    func run(_ sample: FaultSample?, command: String, progress: @escaping @Sendable (Int, Int) -> Void)
        -> RehearsalReport
    {
        let seeds = (1...(sample?.seedCount ?? FaultSample.usualSeedCount)).map { UInt64($0) }
        var report = run(seeds: seeds, at: sample?.steps ?? Array(plan.steps.indices), command, progress)
        if cluster != nil { report.sample = sample }
        return report
    }

    /// Runs the rehearsal with faults at every step.
    /// - Parameters:
    ///   - seeds: each gives one upgrade and one rollback, with different faults.
    ///   - command: the command that repeats the rehearsal, for the report.
    ///   - progress: called on any thread with the number of finished runs and the total.
    public func run(seeds: [UInt64], command: String, progress: @escaping @Sendable (Int, Int) -> Void)
        -> RehearsalReport
    {
        run(seeds: seeds, at: Array(plan.steps.indices), command, progress)
    }

    private func run(
        seeds: [UInt64],
        at steps: [Int],
        _ command: String,
        _ progress: @escaping @Sendable (Int, Int) -> Void
    ) -> RehearsalReport {
        var report = RehearsalReport(
            plan: plan,
            instructions: instructions,
            findings: fileProblems,
            outcomes: [],
            seeds: seeds,
            virtualSeconds: 0,
            command: command
        )
        guard let cluster else { return report }
        let directions: [Episode.Direction] = [.upgrade, .back]
        let quiet = directions.map { (direction: $0, seed: Self.quietSeed, hasFaults: false) }
        let jobs = quiet + seeds.flatMap { seed in directions.map { (direction: $0, seed: seed, hasFaults: true) } }
        let results = Mutex<[Int: (run: UpgradeRun.Record, seconds: Int64)]>([:])
        progress(0, jobs.count)
        DispatchQueue.concurrentPerform(iterations: jobs.count) { index in
            let job = jobs[index]
            let hosts = cluster(UpgradeRun.upgraded(plan, before: job.direction), job.seed)
            let start = hosts.network.now
            var run = UpgradeRun(plan, hosts, job.direction, seed: job.seed, faultySteps: job.hasFaults ? steps : [])
            run.perform()
            let seconds = (hosts.network.now - start).milliseconds / 1000
            let done = results.withLock { results in
                results[index] = (run.record, seconds)
                return results.count
            }
            progress(done, jobs.count)
        }
        let done = results.withLock { results in jobs.indices.compactMap { results[$0] } }
        let diagnosis = Diagnosis(plan: plan, timing: timing, skipsSteps: steps.count < plan.steps.count)
        report.findings += diagnosis.findings(of: done.flatMap(\.run.violations))
        if plan.hasQuorumDevice { report.findings.append(Self.deviceWarning) }
        report.outcomes = Self.outcomes(of: done.map(\.run))
        report.virtualSeconds = Int(done.reduce(0) { $0 + $1.seconds })
        return report
    }

    private static let deviceWarning = RehearsalFinding(
        .warning,
        "quorum was calculated for each step, but not simulated",
        cause: "the simulator has no quorum device",
        remedy:
            """
            before and after each node, check that the device votes (`ringbridge status`, \
            or `cman_tool status` for a quorum disk)
            """
    )

    private static func outcomes(of runs: [UpgradeRun.Record]) -> [RehearsalReport.Outcome] {
        var outcomes: [RehearsalReport.Outcome] = []
        for run in runs {
            let broken = Set(run.violations.map(\.place))
            for episode in run.episodes {
                let isRollback = episode.direction == .back
                let index = outcomes.firstIndex {
                    $0.step == episode.step && $0.isRollback == isRollback && $0.fault == episode.fault
                }
                if index == nil {
                    outcomes.append(
                        .init(step: episode.step, isRollback: isRollback, fault: episode.fault, count: 0, broken: 0)
                    )
                }
                let place = index ?? outcomes.count - 1
                outcomes[place].count += 1
                if broken.contains(episode) { outcomes[place].broken += 1 }
            }
        }
        return outcomes
    }
}
