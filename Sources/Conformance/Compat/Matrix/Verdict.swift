import CompatWire

/// One run of a trial.
struct RunRecord: Sendable {
    /// Nil if it has passed.
    var failure: RunFailure?
    /// Its files, relative to the output directory; nil if there are none.
    var directory: String?
    var seconds = 0.0
    var libraries: [String: Set<String>] = [:]
    /// What each build has sent.
    var wire: [String: WireSurvey] = [:]
    var traffic: [String: Traffic] = [:]
    /// The end of steps.log, and after a failure that of each node's log.
    var log: [String] = []
    /// The first lines of `ringbridge analyze`, for a failed run.
    var diagnosis: [String] = []
    var rules: [UpgradeRule] = []
    /// Oldest first.
    var complaints: [Complaint] = []
    var lastStep = ""
    /// Whether two nodes have received each other's messages.
    var hasFormedRing = false

    var word: String { failure?.kind.rawValue ?? "passed" }

    var isConclusive: Bool { failure?.kind != .laboratory }

    /// Whether the daemons ran until the case passed or failed, so that their traffic is representative.
    var hasTraffic: Bool { failure == nil || failure?.kind == .failed }
}

/// What a cell says about its pair.
enum Verdict: Sendable, Hashable {
    case pass
    /// Every run has passed, and one has shown a rule of the upgrade.
    case restricted
    /// Each build passes alone, and the pair always fails.
    case incompatible
    /// These builds also fail alone.
    case defect(of: [String])
    /// The new build refuses a configuration that the old one accepts.
    case refused
    case unsupported
    case flaky(failed: Int, of: Int)
    case laboratoryFailure

    /// The verdict as files of known results have it.
    var word: String {
        switch self {
        case .pass: "pass"
        case .restricted: "restricted"
        case .incompatible: "incompatible"
        case .defect(let builds): "defect of " + builds.joined(separator: " and ")
        case .refused: "refused"
        case .unsupported: "unsupported"
        case .flaky: "flaky"
        case .laboratoryFailure: "laboratory failure"
        }
    }

    /// Whether it lets the command succeed when no result is known.
    var isAcceptable: Bool { [.pass, .restricted, .unsupported].contains(self) }

    /// The verdict without the builds that it names.
    var kind: String { if case .defect = self { "defect" } else { word } }

    var text: String { if case .flaky(let failed, let runs) = self { "flaky (\(failed) of \(runs))" } else { word } }
}

/// A cell with its runs, and with the runs of each build alone if it has failed.
struct CellResult: Sendable {
    var cell: Cell
    var runs: [RunRecord] = []
    var controls: [(build: String, runs: [RunRecord])] = []
    /// Whether the runs are those of `form`, because the pair never forms a ring with this profile.
    var isInherited = false

    /// How often a cell that has failed is run in all.
    static let runsAfterFailure = 3
    /// How often each build is then run alone.
    static let runsAlone = 2
    /// One failed run cannot tell a race from an incompatibility.
    private static let runsForVerdict = 2

    var hasFailedRun: Bool { Self.count(.failed, in: runs) > 0 }

    /// Whether the new build has refused a configuration that it must accept, and nothing shows that the old one would
    /// too.
    var isRefusedByNewBuild: Bool {
        let refusers = Set((runs + controls.flatMap(\.runs)).compactMap { $0.failure?.refuser })
        return !cell.mayBeRefused && cell.pair.old.build.name != cell.pair.new.build.name
            && refusers == [cell.pair.new.build.name]
    }

    var verdict: Verdict { judgement.verdict }

    /// Why the cell has not passed; empty if it has.
    var reason: String {
        if verdict == .restricted { return rules.map(\.text).joined(separator: "; ") }
        return (isInherited ? "not run, because `form` does not pass: " : "") + (judgement.cause?.failure?.reason ?? "")
    }

    var rules: [UpgradeRule] { Set(runs.flatMap(\.rules)).sorted { $0.text < $1.text } }

    /// The complaints of the run that shows the verdict, or else of another one that has failed.
    var complaints: [Complaint] {
        guard hasFailedRun else { return [] }
        let failed = ([evidence].compactMap { $0 } + runs).filter { $0.failure?.kind == .failed }
        return failed.lazy.map(firstComplaints).first { !$0.isEmpty } ?? []
    }

    /// The first complaint of a failed run, and the first of its last step if that is another. What a build also logs
    /// when the case passes explains nothing.
    func firstComplaints(in run: RunRecord) -> [Complaint] {
        let passed = (runs + controls.flatMap(\.runs)).filter { $0.failure == nil }
        let harmless = Set(passed.flatMap(\.complaints).map(\.pattern))
        let suspects = run.complaints.filter { !harmless.contains($0.pattern) }
        guard run.failure != nil, let first = suspects.first else { return [] }
        guard let later = suspects.first(where: { $0.step == run.lastStep }), later.pattern != first.pattern else {
            return [first]
        }
        return [first, later]
    }

    /// The run that shows the verdict.
    var evidence: RunRecord? { judgement.cause ?? runs.first }

    private var judgement: (verdict: Verdict, cause: RunRecord?) {
        func first(_ kind: RunFailure.Kind, in runs: [RunRecord]) -> RunRecord? {
            runs.first { $0.failure?.kind == kind }
        }
        let runs = self.runs.filter(\.isConclusive)
        let hasLaboratoryFailure = runs.count < self.runs.count
        // The remaining runs can outweigh a laboratory failure, but never towards a pass.
        let isOutweighed = runs.count >= Self.runsForVerdict && hasFailedRun
        if runs.isEmpty || (hasLaboratoryFailure && !isOutweighed) {
            return (.laboratoryFailure, first(.laboratory, in: self.runs))
        }
        let failed = Self.count(.failed, in: runs)
        let refused = Self.count(.unsupported, in: runs)
        if failed + refused == 0 {
            let restricted = runs.first { !$0.rules.isEmpty }
            return (restricted == nil ? .pass : .restricted, restricted)
        }
        // One build can fail before the other has refused the file.
        if refused > 0, failed + refused == runs.count { return judgement(ofRefusal: first(.unsupported, in: runs)) }
        let cause = runs.first { $0.failure != nil }
        if failed < runs.count { return (.flaky(failed: failed + refused, of: runs.count), cause) }
        if cell.pair.old == cell.pair.new { return (.defect(of: [cell.pair.old.build.name]), cause) }
        let alone = controls.flatMap(\.runs)
        if let refusal = first(.unsupported, in: alone) { return judgement(ofRefusal: refusal) }
        // Without its controls, neither build can be blamed or cleared.
        if controls.count < cell.controls.count || !controls.allSatisfy({ $0.runs.contains(where: \.isConclusive) }) {
            return (.laboratoryFailure, first(.laboratory, in: alone) ?? cause)
        }
        let faulty = controls.filter { Self.count(.failed, in: $0.runs) > 0 }.map(\.build)
        return (faulty.isEmpty ? .incompatible : .defect(of: Set(faulty).count == 1 ? [faulty[0]] : faulty), cause)
    }

    private func judgement(ofRefusal refusal: RunRecord?) -> (verdict: Verdict, cause: RunRecord?) {
        guard isRefusedByNewBuild else { return (.unsupported, refusal) }
        // Only a run of the old build alone shows that it accepts the configuration.
        let old = controls.filter { $0.build == cell.pair.old.build.name }.flatMap(\.runs)
        if old.contains(where: \.hasTraffic) { return (.refused, refusal) }
        return old.first { !$0.isConclusive }.map { (.laboratoryFailure, $0) } ?? (.unsupported, refusal)
    }

    static func count(_ kind: RunFailure.Kind, in runs: [RunRecord]) -> Int { runs.count { $0.failure?.kind == kind } }
}
