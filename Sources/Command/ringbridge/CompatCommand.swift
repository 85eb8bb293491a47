import ArgumentParser
import Compat
import FoundationEssentials
import Reporting

/// `ringbridge compat`: whether builds of corosync can share a cluster.
struct CompatCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "compat",
        abstract: "Test whether two builds of corosync can share a cluster.",
        discussion: """
            Runs mixed clusters of the builds in namespaces, through upgrades and faults, and prints a matrix of the \
            results and the differences on the wire. A build is an install prefix of corosync or libknet, a root \
            directory such as /, or 'ours' for Ringbridge's own member. If both builds have Pacemaker, it is tested \
            too. Needs root, iproute2 and nftables. Exit status: 0 every cell passed, is restricted or unsupported, or \
            has its known result, 1 a cell has another result or all are unsupported, 2 the arguments cannot be used \
            or the laboratory failed. See \
            \(Documentation.path("docs/reference/compat.md")).

            Examples:
              ringbridge compat --old / --new /opt/new --output results
              ringbridge compat --quick --config corosync.conf --old / --new /opt/new
              ringbridge compat form kill --old / --new ours
              ringbridge compat --seeds 1..20 --old / --new /opt/new
            """
    )

    @Argument(help: ArgumentHelp("The cases from --list to run; by default nearly all.", valueName: "case"))
    var cases: [CompatCase] = []

    @Option(help: ArgumentHelp("The build that the cluster runs today.", valueName: "build"), completion: .directory)
    var old: String?

    @Option(help: ArgumentHelp("The build that it is upgraded to.", valueName: "build"), completion: .directory)
    var new: String?

    @Option(
        help: ArgumentHelp(
            "A named build, oldest first. All pairs are run; a single build is paired with itself.",
            valueName: "name=build"
        )
    )
    var build: [String] = []

    @Option(
        help: ArgumentHelp(
            "Draw options, client calls and overlapping faults from each of these seeds.",
            valueName: "first..last"
        )
    )
    var seeds: SeedRange?

    @Flag(help: "Run the old build over udpu, and the new one over knet behind the relay.")
    var relay = false

    @Option(help: ArgumentHelp("Run the cases with this kind of corosync.conf; repeatable.", valueName: "profile"))
    var profile: [CompatProfile] = []

    @Option(
        help: ArgumentHelp("Use the settings of this corosync.conf instead of the profiles.", valueName: "file"),
        completion: .file()
    )
    var config: String?

    @Flag(help: "Run the quick set of cases, which takes about two minutes.")
    var quick = false

    @Flag(help: "Run the cases with every profile.")
    var all = false

    @Option(
        help: ArgumentHelp("Give only this build the lowest node id; by default each has it once.", valueName: "build")
    )
    var representative: BuildRole?

    @Option(name: .customLong("repeat"), help: ArgumentHelp("Run every cell this many times.", valueName: "count"))
    var repetitions = 1

    @Option(
        help: ArgumentHelp(
            "Known results, such as the known.yaml of an earlier run. Only changes fail.",
            valueName: "file"
        ),
        completion: .file()
    )
    var expect: String?

    @Option(
        help: ArgumentHelp(
            "A new or empty directory for the results; compat-<Unix time> by default.",
            valueName: "directory"
        ),
        completion: .directory
    )
    var output: String?

    @Option(help: ArgumentHelp("How many clusters run at a time; by default up to 8 for each CPU.", valueName: "count"))
    var jobs: Int?

    @Option(help: ArgumentHelp("How long a cluster may take to settle after a step.", valueName: "seconds"))
    var timeout = 40

    @Flag(help: "List the cases, and run nothing.")
    var list = false

    func validate() throws {
        let hasOnlyPair = build.isEmpty && old != nil && new != nil
        let hasOnlyNamedBuilds = !build.isEmpty && old == nil && new == nil
        guard list || hasOnlyPair || hasOnlyNamedBuilds else {
            throw ValidationError("name the builds with either --old and --new, or --build")
        }
        guard !all || profile.isEmpty else {
            throw ValidationError("--all selects every profile; leave out --all or --profile")
        }
        guard config == nil || !all && !relay && profile.allSatisfy({ $0 == .config }) else {
            throw ValidationError("--config replaces the profiles; leave out --profile, --all and --relay")
        }
        guard config != nil || !profile.contains(.config) else {
            throw ValidationError("the profile config needs --config FILE")
        }
        if let range = seeds?.range, range.upperBound - range.lowerBound >= SeedRange.limit {
            throw ValidationError("--seeds takes at most \(SeedRange.limit) seeds; split the range")
        }
        for (option, value, range) in [
            ("repeat", repetitions, 1...1000), ("jobs", jobs ?? 1, 1...64), ("timeout", timeout, 15...3600),
        ]
        where !range.contains(value) {
            throw ValidationError(
                "--\(option) needs a number from \(range.lowerBound) to \(range.upperBound), not \(value)"
            )
        }
    }

    func run() throws {
        guard !list else { return print(CompatCase.listing, terminator: "") }
        var builds = try build.map { try Build(argument: $0) }
        if let old, let new { builds = [try Build(name: "old", location: old), try Build(name: "new", location: new)] }
        let directory = output ?? "compat-\(Int(Date().timeIntervalSince1970))"
        var matrix = MatrixRun(builds: builds, program: try .running, output: directory)
        matrix.selection.cases = cases
        matrix.selection.seeds = seeds.map { Array($0.range) } ?? []
        matrix.selection.profiles = all ? CompatProfile.allCases : profile
        matrix.selection.representative = representative
        matrix.selection.throughRelay = relay
        matrix.selection.isQuick = quick
        matrix.selection.settings = try config.map(UserSettings.init(contentsOf:))
        matrix.known = try expect.map { try KnownResults(contentsOf: $0) }
        matrix.repetitions = repetitions
        matrix.timeout = timeout
        if let jobs { matrix.jobs = jobs }
        let report = try matrix.run { StandardError.write($0 + "\n") }
        StandardError.write("written: \(directory)/index.html, results.json, junit.xml, matrix.txt, known.yaml\n\n")
        print(report.text, terminator: "")
        throw ExitCode(report.exitStatus)
    }
}

/// `17`, or `1..20`.
struct SeedRange: ExpressibleByArgument {
    static let limit: UInt64 = 1000

    let range: ClosedRange<UInt64>

    init?(argument: String) {
        let ends = argument.split(separator: "..", omittingEmptySubsequences: false).map { UInt64($0) }
        guard ends.count <= 2, let first = ends.first ?? nil, let last = ends.last ?? nil, first <= last else {
            return nil
        }
        range = first...last
    }
}

extension CompatProgram {
    /// This program.
    static var running: CompatProgram {
        get throws {
            let path = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
            return CompatProgram(path: path, version: Version.text)
        }
    }
}

extension CompatCase: ExpressibleByArgument {}
extension CompatProfile: ExpressibleByArgument {}
extension BuildRole: ExpressibleByArgument {}
