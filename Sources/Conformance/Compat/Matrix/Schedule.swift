/// Decides what is run, and how often. It starts nothing itself.
struct Schedule {
    struct Task: Sendable {
        var trial: Trial
        var directory: String
        var command: String
        /// Whether an earlier task runs the same cell.
        var isRepeat = false
    }

    let repetitions: Int
    /// The runs of builds alone, which the pairs share.
    private var controls: [Trial: [RunRecord]] = [:]

    init(repetitions: Int) { self.repetitions = repetitions }

    /// The results in the order of `cells`. `run` returns a record for each task, in order.
    ///
    /// `form` comes first. If a pair never forms a ring with a profile, its other cells would only repeat that, and
    /// take its result.
    mutating func results(of cells: [Cell], run: ([Task]) throws -> [RunRecord]) rethrows -> [CellResult] {
        var results = try settle(cells.filter { $0.scenario == .form }, run)
        for cell in cells where cell.scenario != .form {
            var form = cell
            form.scenario = .form
            form.seed = nil
            guard var result = results[form], result.runs.allSatisfy({ $0.failure != nil }) else { continue }
            result.cell = cell
            result.isInherited = true
            results[cell] = result
        }
        let rest = try settle(cells.filter { results[$0] == nil }, run)
        return cells.compactMap { results[$0] ?? rest[$0] }
    }

    /// Runs cells, and then repeats those that have failed, together with their controls.
    private mutating func settle(_ cells: [Cell], _ run: ([Task]) throws -> [RunRecord]) rethrows -> [Cell: CellResult]
    {
        var runs: [Trial: [RunRecord]] = [:]
        func tasks(_ cell: Cell, _ numbers: some Sequence<Int>) -> [Task] {
            numbers.map { number in
                let directory = "cells/\(cell.name)/run-\(number)"
                return Task(trial: cell.trial, directory: directory, command: cell.command, isRepeat: number > 1)
            }
        }
        let first = cells.flatMap { tasks($0, 1...repetitions) }
        for (task, record) in zip(first, try run(first)) { runs[task.trial, default: []].append(record) }

        let failed = cells.filter { CellResult(cell: $0, runs: runs[$0.trial] ?? []).hasFailedRun }
        let repeats = failed.flatMap { tasks($0, (1...CellResult.runsAfterFailure).dropFirst(repetitions)) }
        var alone: [Task] = []
        for cell in cells where cell.pair.old != cell.pair.new {
            let result = CellResult(cell: cell, runs: runs[cell.trial] ?? [])
            for trial in Self.controls(of: result) where controls[trial] == nil {
                controls[trial] = []
                let directory = "alone/\(trial.old.name)/\(cell.caseName)/\(cell.profile.rawValue)"
                alone += (1...CellResult.runsAlone).map {
                    Task(trial: trial, directory: "\(directory)/run-\($0)", command: cell.command)
                }
            }
        }
        let records = try run(repeats + alone)
        for (task, record) in zip(repeats, records) { runs[task.trial, default: []].append(record) }
        for (task, record) in zip(alone, records.dropFirst(repeats.count)) {
            controls[task.trial, default: []].append(record)
        }

        var results: [Cell: CellResult] = [:]
        for cell in cells {
            var result = CellResult(cell: cell, runs: runs[cell.trial] ?? [])
            if cell.pair.old != cell.pair.new {
                result.controls = Self.controls(of: result).map { trial in
                    var runs = controls[trial] ?? []
                    // A new build with a layout of its own is sound alone.
                    for index in runs.indices
                    where trial.old == cell.pair.new && runs[index].failure?.isOfLayout == true {
                        runs[index].failure = nil
                    }
                    return (build: trial.old.build.name, runs: runs)
                }
            }
            results[cell] = result
        }
        return results
    }

    /// What has to run alone to explain a result.
    private static func controls(of result: CellResult) -> [Trial] {
        if result.hasFailedRun { return result.cell.controls }
        return result.isRefusedByNewBuild ? result.cell.controls.filter { $0.old == result.cell.pair.old } : []
    }
}
