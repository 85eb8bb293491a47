import CompatWire
import Reporting

extension WireComparison {
    /// Nil if the packets cannot be told apart by build: the builds are the same, or the relay has rewritten them.
    init?(_ trial: Trial, runs: [RunRecord]) {
        guard trial.old.build != trial.new.build, trial.new.wiring == .direct else { return nil }
        func side(_ build: Build) -> WireComparison.Side {
            var traffic = Traffic()
            for run in runs where run.hasTraffic { traffic.add(run.traffic[build.name] ?? Traffic()) }
            return WireComparison.Side(build: build.name, traffic: traffic)
        }
        self.init(old: side(trial.old.build), new: side(trial.new.build))
    }
}

extension CellResult {
    /// The differences in this cell's traffic. The controls of a failed cell show them best: there each build takes
    /// every step on every node, and forwards nothing that the other build has garbled.
    var wireChanges: [WireChange] {
        // A single control leaves nothing to compare with.
        let controls = controls.count == 1 ? [] : controls
        let alone = WireComparison(cell.trial, runs: controls.flatMap(\.runs))?.changes ?? []
        let mixed = WireComparison(cell.trial, runs: runs)
        // Padding harms only the receiver of that very packet.
        return (alone.isEmpty ? mixed?.changes ?? [] : alone) + [mixed?.padding].compactMap { $0 }
    }

    /// The change that most likely explains why the cell has failed.
    var firstDifference: WireChange? {
        switch verdict {
        case .incompatible: wireChanges.first
        // These failures need no difference between the builds, so one that may be harmless is not blamed.
        case .flaky, .defect: wireChanges.first { $0.kind != .appended && $0.kind != .unknown }
        case .pass, .restricted, .refused, .unsupported, .laboratoryFailure: nil
        }
    }
}

/// The changes on the wire between the builds of one pair.
struct WireDiff {
    /// The first differences of the failed cells, and the other changes that no passing run has.
    private(set) var changes: [WireChange] = []
    /// The changes with which runs have passed, and that lead no failed cell.
    private(set) var notes: [WireChange] = []

    init(_ results: [CellResult]) {
        guard let trial = results.first?.cell.trial else { return }
        let results = results.filter { !$0.isInherited }
        let passed = results.flatMap(\.runs).filter { $0.failure == nil }
        var named: Set<String> = []
        func unnamed(_ changes: [WireChange]) -> [WireChange] { changes.filter { named.insert($0.message).inserted } }
        changes = unnamed(results.compactMap(\.firstDifference))
        let tolerated = WireComparison(trial, runs: passed)
        notes = unnamed((tolerated?.changes ?? []) + [tolerated?.padding].compactMap { $0 })
        changes += unnamed(results.filter(\.hasFailedRun).flatMap(\.wireChanges))
    }

    var lines: [String] { changes.flatMap { $0.lines() } + notes.flatMap { $0.lines(prefix: "note: ") } }
}

extension WireChange {
    /// The summary, and below it each build's bytes. The summary can hold text from a packet.
    func lines(prefix: String = "") -> [String] {
        let rows = excerpts.map { excerpt in
            [
                excerpt.build, "offset \(offset) of \(excerpt.length):", excerpt.bytes.isEmpty ? "-" : excerpt.bytes,
                "frame \(excerpt.frame) of \(excerpt.capture)",
            ]
        }
        return [prefix + summary] + TextTable.lines(rows).map { "  " + $0 }
    }
}
