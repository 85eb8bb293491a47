import Captures
import CompatWire
import Dissection
import Fixtures
import FoundationEssentials
import WireFormat

/// Runs a trial once, and leaves its evidence in a directory.
struct TrialRunner: Sendable {
    let output: String
    let program: CompatProgram
    let timeout: Duration

    /// How much of a run's logs goes into junit.xml.
    private static let stepLines = 200
    private static let nodeLines = 30

    /// `directory` is relative to the output directory, and `command` repeats the cell.
    func run(_ trial: Trial, in directory: String, command: String) -> RunRecord {
        if let limitation = trial.limitation { return RunRecord(failure: RunFailure(.unsupported, limitation)) }
        let start = ContinuousClock.now
        let timeout = trial.timeout(timeout)
        let path = output + "/" + directory
        var record = RunRecord(directory: directory)
        do {
            try Files.createDirectory(path)
            try Files.write(command + "\n", to: path + "/command.txt")
            let cluster = try Cluster(trial.layout, directory: path, program: program, timeout: timeout)
            let run = CaseRun(trial, on: cluster)
            do { try run.run() } catch { record.failure = Self.failure(error) }
            let logs = (1...trial.nodes).map(cluster.log)
            if let failure = record.failure, failure.kind == .failed,
                !trial.pausesDaemons,
                logs.contains(where: { $0.showsStarvation(timeout: timeout) })
            {
                record.failure = RunFailure(
                    .laboratory,
                    "corosync was not scheduled in time, so lower --jobs; \(failure.reason)"
                )
            }
            cluster.end()
            record.libraries = cluster.libraries
            record.complaints = cluster.complaints
            record.lastStep = cluster.timeline.currentStep
            record.hasFormedRing = run.traffic.hasExchanged
            // A pair that exchanges nothing has not failed because of a feature.
            let hasFailed = record.failure?.kind == .failed && run.traffic.hasExchanged
            record.rules = UpgradeRule.rules(of: trial, discarded: cluster.discardedMessages, hasFailed: hasFailed)
            record.rules += run.pacemaker?.rules ?? []
            try examine(directory, cluster: cluster, of: trial, run: run, into: &record)
            cluster.note("result: \(record.word)\(record.failure.map { ": " + $0.reason } ?? "")")
            record.log = Files.lines(path + "/steps.log").suffix(Self.stepLines)
            for (index, log) in logs.enumerated() where record.failure != nil {
                record.log += ["", "The end of node\(index + 1).log:"] + log.lines.suffix(Self.nodeLines)
            }
        } catch {
            record.failure = Self.failure(error)
        }
        record.seconds = ((ContinuousClock.now - start) / .milliseconds(100)).rounded() / 10
        return record
    }

    private static func failure(_ error: any Error) -> RunFailure {
        error as? RunFailure ?? RunFailure(.laboratory, "\(error)")
    }

    /// Reads the capture for the wire diff, has it analysed, and writes the files that make the directory a fixture.
    private func examine(
        _ directory: String,
        cluster: Cluster,
        of trial: Trial,
        run: CaseRun,
        into record: inout RunRecord
    ) throws {
        let path = output + "/" + directory
        let capture = cluster.capturePath
        let keys = cluster.keyPaths
        let timeline = cluster.timeline
        var reader = TrafficReader(
            capture: directory + "/" + Cluster.captureFile,
            nodes: timeline.startedNodes,
            keys: try CaptureReading.loadKeys(keys)
        )
        var wire: [String: WireSurvey] = [:]
        var dialects: [String: Int] = [:]
        var senders: [IPAddress: UInt32] = [:]
        var malformed = 0
        try CaptureReading.forEachPacket(of: [capture], keys: keys) { packet in
            func build(of node: UInt32) -> String? { timeline.build(of: node, at: packet.time) }
            guard packet.content.kind == .datagram, let source = packet.content.source else { return }
            if senders[source] == nil {
                senders[source] = UInt32(source.description.split(separator: ".").last ?? "") ?? 0
            }
            if let build = build(of: senders[source] ?? 0) { wire[build, default: WireSurvey()].record(packet) }
            for carried in packet.carries {
                if let build = build(of: carried.sender) {
                    wire[build, default: WireSurvey()].record(carried, in: packet)
                }
            }
            let step =
                trial.scenario.rawValue + (trial.drawn.map { " \($0.seed)" } ?? "") + ": "
                + timeline.step(at: packet.time)
            reader.read(packet, from: senders[source] ?? 0, step: step, build: build)
            if let dialect = packet.dialect { dialects[dialect.name.description, default: 0] += 1 }
            if !packet.problems.isEmpty { malformed += 1 }
        }
        record.wire = wire
        record.traffic = reader.traffic
        if record.failure == nil, let violation = WireComparison(trial, runs: [record])?.protocolViolation {
            record.failure = RunFailure(.failed, "the builds disagree on the layout of \(violation.message)")
        }
        for (build, traffic) in record.traffic where record.failure == nil {
            record.failure = traffic.wrongLength.map { RunFailure(.failed, "\(build) has sent \($0)") }
            record.failure?.isOfLayout = true
        }
        let diagnosis = try Command.run([program.path, "analyze", capture] + keys.flatMap { ["--key", $0] }).lines
        try Files.write(diagnosis.map { $0 + "\n" }.joined(), to: path + "/analysis.txt")
        if record.failure?.kind == .failed { record.diagnosis = Array(diagnosis.prefix(14)) }
        guard record.hasTraffic else { return }

        var settings = FixtureSettings()
        settings.captures = [Cluster.captureFile]
        settings.keys = cluster.keyFiles
        settings.dialect = dialects.max { ($0.value, $0.key) < ($1.value, $1.key) }?.key ?? trial.old.dialect
        settings.shows =
            """
            \(trial.scenario.rawValue), \(trial.profile.rawValue): \
            \(record.failure?.reason ?? trial.scenario.purpose.summary)
            """
        settings.provenance.by = "ringbridge compat"
        settings.provenance.when = Date().formatted(.iso8601.year().month().day())
        settings.provenance.versions = [trial.old, trial.new].map { "\($0.build.name) \($0.build.version)" }.joined(
            separator: "; "
        )
        for check in malformed > 0 ? ["problems", "bytes", "roundtrip"] : [] {
            settings.skips[check] = "a build sends malformed packets"
        }
        if record.failure != nil { settings.skips["invariants"] = "the run has failed" }
        if dialects.isEmpty { settings.skips["dialect"] = "no packet identifies the dialect" }
        var expected = Expectations()
        expected.source = "the daemons' CPG clients and corosync-quorumtool (steps.log)"
        expected.behaviour.rings = run.rings
        if run.rings.isEmpty { expected.behaviour.absentRings = [timeline.startedNodes.sorted()] }
        if run.traffic.hasExchanged { expected.behaviour.messages = ["cpg.mcast"] }
        try Files.write(settings.yaml, to: path + "/fixture.yaml")
        try Files.write(expected.yaml, to: path + "/expected.yaml")
        // The relay rewrites the packets, so no build alone could repeat them.
        guard trial.new.wiring == .direct else { return }
        let replay = Scenario.Case(scenario: trial.scenario, seed: trial.drawn?.seed, profile: trial.profile)
        try Files.write(replay.line + "\n", to: path + "/" + FixtureRecording.scenarioFile)
        try Files.write(trial.configuration(.direct, version: 1), to: path + "/" + FixtureRecording.configurationFile)
    }
}
