import TestSupport

@testable import Compat

/// Builds and matrices that need no daemon.
enum Samples {
    static func build(_ name: String) throws -> Build { try Build(name: name, location: Build.ours) }

    /// A prefix whose programs are empty files.
    static func prefix(version: String, in folder: TemporaryFolder) throws -> Build {
        let path = "\(folder.path)/\(version)"
        try Files.createDirectory(path + "/sbin")
        for tool in ["", "-quorumtool", "-cfgtool", "-cmapctl"] {
            try Files.write("", to: "\(path)/sbin/corosync\(tool)")
        }
        var build = try Build(name: version, location: path)
        build.version = version
        return build
    }

    /// The results of cells whose runs end with `outcome`, and the tasks that were run.
    static func run(
        _ cases: [CompatCase] = [.kill],
        builds: [String] = ["a", "b"],
        _ outcome: (Schedule.Task) -> RunFailure?
    ) throws -> (results: [CellResult], tasks: [Schedule.Task]) {
        var selection = CellSelection()
        (selection.cases, selection.profiles, selection.representative) = (cases, [.encrypted], .old)
        var schedule = Schedule(repetitions: 1)
        var all: [Schedule.Task] = []
        let results = schedule.results(of: try selection.cells(of: builds.map(build))) { tasks in
            all += tasks
            return tasks.map { RunRecord(failure: outcome($0), directory: $0.directory) }
        }
        return (results, all)
    }

    static func report(_ results: [CellResult], known: KnownResults? = nil) throws -> CompatReport {
        CompatReport(builds: try ["a", "b"].map(build), results: results, known: known, version: "1", seconds: 1)
    }
}

extension Schedule.Task {
    var isMixed: Bool { trial.old != trial.new }

    func has(_ build: String) -> Bool { [trial.old.build.name, trial.new.build.name].contains(build) }
}
