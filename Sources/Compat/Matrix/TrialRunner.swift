import Captures
import CompatCases
import Dissection
import Fixtures
import FoundationEssentials
import WireFormat

/// Runs a trial once, and leaves its evidence in a directory.
struct TrialRunner: Sendable {
    let output: String
    let program: CompatProgram
    let timeout: Duration

    /// `directory` is relative to the output directory, and `command` repeats the cell.
    func run(_ trial: Trial, in directory: String, command: String) -> RunRecord {
        if trial.profile == .defaults, trial.old.wiring != .direct {
            return RunRecord(failure: RunFailure(.unsupported, "the relay needs files that set the transport and the port"))
        }
        let (start, path) = (ContinuousClock.now, output + "/" + directory)
        var record = RunRecord(directory: directory)
        do {
            try Files.createDirectory(path)
            try Files.write(command + "\n", to: path + "/command.txt")
            let cluster = try Cluster(trial, directory: path, program: program, timeout: timeout)
            let run = CaseRun(trial, on: cluster)
            do { try run.run() } catch { record.failure = Self.failure(error) }
            if let failure = record.failure, failure.kind == .failed, trial.scenario != .pause,
                Self.wasStarved(path, nodes: trial.scenario.nodes)
            {
                record.failure = RunFailure(.laboratory, "corosync was not scheduled in time, so lower --jobs; \(failure.reason)")
            }
            cluster.note("result: \(record.word)\(record.failure.map { ": " + $0.reason } ?? "")")
            cluster.end()
            record.libraries = cluster.libraries
            try examine(path, starts: cluster.starts, of: trial, run: run, into: &record)
        } catch {
            record.failure = Self.failure(error)
        }
        record.seconds = ((ContinuousClock.now - start) / .milliseconds(100)).rounded() / 10
        return record
    }

    private static func failure(_ error: any Error) -> RunFailure { error as? RunFailure ?? RunFailure(.laboratory, "\(error)") }

    /// Whether a daemon has logged that it got no CPU for most of the token timeout. Its build is not to blame for what follows.
    private static func wasStarved(_ path: String, nodes: Int) -> Bool {
        (1...nodes).contains { node in Files.lines("\(path)/node\(node).log").contains { $0.contains("main process was not scheduled") } }
    }

    /// Reads the capture for the wire diff, has it analysed, and writes the files that make the directory a fixture.
    private func examine(
        _ path: String,
        starts: [(node: UInt32, time: Int64, build: String)],
        of trial: Trial,
        run: CaseRun,
        into record: inout RunRecord
    ) throws {
        let (capture, key) = (path + "/" + Cluster.captureFile, path + "/" + Cluster.keyFile)
        var wire: [String: WireSurvey] = [:]
        var dialects: [String: Int] = [:]
        var senders: [IPAddress: UInt32] = [:]
        var malformed = 0
        try CaptureReading.forEachPacket(of: [capture], keys: [key]) { packet in
            func build(of node: UInt32) -> String? { starts.last { $0.node == node && $0.time <= packet.time }?.build }
            guard packet.content.kind == .datagram, let source = packet.content.source else { return }
            if senders[source] == nil { senders[source] = UInt32(source.description.split(separator: ".").last ?? "") ?? 0 }
            if let build = build(of: senders[source] ?? 0) { wire[build, default: WireSurvey()].take(packet) }
            for carried in packet.carries {
                if let build = build(of: carried.sender) { wire[build, default: WireSurvey()].take(carried, in: packet) }
            }
            if let dialect = packet.dialect { dialects[dialect.name.description, default: 0] += 1 }
            if !packet.problems.isEmpty { malformed += 1 }
        }
        record.wire = wire
        let diagnosis = try Command.run([program.path, "analyze", capture, "--key", key]).lines
        try Files.write(diagnosis.map { $0 + "\n" }.joined(), to: path + "/analysis.txt")
        if record.failure?.kind == .failed { record.diagnosis = Array(diagnosis.prefix(14)) }
        guard record.failure == nil || record.failure?.kind == .failed else { return }

        var settings = FixtureSettings()
        (settings.captures, settings.keys) = ([Cluster.captureFile], [Cluster.keyFile])
        settings.dialect = dialects.max { ($0.value, $0.key) < ($1.value, $1.key) }?.key ?? trial.old.dialect
        settings.shows =
            "\(trial.scenario.rawValue), \(trial.profile.rawValue): \(record.failure?.reason ?? trial.scenario.purpose.summary)"
        settings.provenance.by = "ringbridge compat"
        settings.provenance.when = Date().formatted(.iso8601.year().month().day())
        settings.provenance.versions = [trial.old, trial.new].map { "\($0.build.name) \($0.build.version)" }.joined(separator: "; ")
        for check in malformed > 0 ? ["problems", "bytes", "roundtrip"] : [] { settings.skips[check] = "a build sends malformed packets" }
        if dialects.isEmpty { settings.skips["dialect"] = "no packet identifies the dialect" }
        var expected = Expectations()
        expected.source = "the daemons' CPG clients and corosync-quorumtool (steps.log)"
        expected.behaviour.rings = run.rings
        if run.rings.isEmpty { expected.behaviour.absentRings = [Set(starts.map(\.node)).sorted()] }
        if run.hasExchanged { expected.behaviour.messages = ["cpg.mcast"] }
        try Files.write(settings.yaml, to: path + "/fixture.yaml")
        try Files.write(expected.yaml, to: path + "/expected.yaml")
    }
}
