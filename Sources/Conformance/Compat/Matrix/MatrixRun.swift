import Captures
import Dispatch
import FoundationEssentials
import Glibc
import Laboratory
import LinuxRuntime
import Reporting
import Synchronization

/// `ringbridge compat`: runs the cells of all pairs of some builds.
package struct MatrixRun: Sendable {
    package var selection = CellSelection()
    package var known: KnownResults?
    /// How often every cell runs at least.
    package var repetitions = 1
    package var jobs = Self.defaultJobs
    /// How long a cluster may take to reach a state, in seconds.
    package var timeout = 40

    private let builds: [Build]
    private let program: CompatProgram
    private let output: String

    /// Cells mostly wait for timeouts, so many fit on a core. Each needs about 400 MiB.
    package static var defaultJobs: Int {
        let memory = sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE))
        return max(1, min(8 * sysconf(Int32(_SC_NPROCESSORS_ONLN)), memory / (800 << 20), 24))
    }

    package init(builds: [Build], program: CompatProgram, output: String) {
        self.builds = builds
        self.program = program
        self.output = URL(fileURLWithPath: output).path
    }

    /// Runs the matrix and writes the reports. `progress` gets a line for every finished run, from any thread.
    package func run(progress: @escaping @Sendable (String) -> Void) throws -> CompatReport {
        try Self.prepare(output)
        let start = ContinuousClock.now
        let builds = try builds.map { try $0.identified(program: program, in: output + "/probe") }
        let cells = try selection.cells(of: builds)
        for build in builds { progress("\(build.name): \(build.version) in \(build.location)".visible) }
        for setting in selection.settings?.unused ?? [] { progress(setting.text.visible) }
        progress("\(cells.count) cells, \(jobs) at a time, into \(output)".visible)

        let runner = TrialRunner(output: output, program: program, timeout: .seconds(timeout))
        var schedule = Schedule(repetitions: repetitions)
        let results = try schedule.results(of: cells) { tasks in
            try Self.parallel(tasks, jobs: jobs, progress: progress) { task in
                var record = runner.run(task.trial, in: task.directory, command: task.command)
                if !record.isConclusive {
                    record = runner.run(task.trial, in: task.directory + "-again", command: task.command)
                }
                // With --repeat, the examples and logs of all runs would fill the memory.
                if task.isRepeat { record.traffic = [:] }
                if task.isRepeat, record.failure == nil { record.log = [] }
                return record
            }
        }
        let report = CompatReport(
            builds: builds,
            results: results,
            known: known,
            version: program.version,
            seconds: (ContinuousClock.now - start) / .seconds(1)
        )
        try Files.write(report.html, to: output + "/index.html")
        try Files.write(try report.json, to: output + "/results.json")
        try Files.write(report.junit, to: output + "/junit.xml")
        try Files.write(report.text, to: output + "/matrix.txt")
        try Files.write(KnownResults(results).yaml, to: output + "/known.yaml")
        return report
    }

    /// Checks that the laboratory can work, and creates the output directory.
    static func prepare(_ output: String) throws {
        if let missing = Prerequisites.missing { throw CompatError(missing) }
        guard try Command.run(["unshare", "--net", "nft", "add table bridge probe"]).status == 0 else {
            throw CompatError(
                """
                the laboratory needs nft to drop packets; install the package nftables, \
                and load the kernel module nf_tables
                """
            )
        }
        guard Files.names(in: output).isEmpty else {
            throw CompatError("\(output) is not empty; remove it, or name another --output")
        }
        do { try Files.createDirectory(output) } catch {
            throw CompatError("cannot create the directory \(output): \(error.fileErrorReason)")
        }
    }

    private final class Board: Sendable {
        let state = Mutex<(next: Int, records: [Int: RunRecord])>((0, [:]))
    }

    private static func parallel(
        _ tasks: [Schedule.Task],
        jobs: Int,
        progress: @escaping @Sendable (String) -> Void,
        _ run: @escaping @Sendable (Schedule.Task) -> RunRecord
    ) throws -> [RunRecord] {
        let board = Board()
        let group = DispatchGroup()
        for _ in 0..<min(jobs, tasks.count) {
            group.enter()
            try BackgroundThread.start {
                defer { group.leave() }
                while true {
                    let index = board.state.withLock { state in
                        state.next += 1
                        return state.next - 1
                    }
                    guard index < tasks.count else { return }
                    let record = run(tasks[index])
                    board.state.withLock { state in
                        state.records[index] = record
                        let outcome = record.word + (record.failure.map { ": " + $0.reason } ?? "")
                        progress(
                            """
                            [\(state.records.count)/\(tasks.count)] \(tasks[index].directory), \
                            \(Int(record.seconds)) s: \(outcome)
                            """
                            .visible
                        )
                    }
                }
            }
            // Booting is the expensive part, so the first cells do not all boot at once.
            usleep(300_000)
        }
        group.wait()
        return board.state.withLock { $0.records }.sorted { $0.key < $1.key }.map(\.value)
    }
}
