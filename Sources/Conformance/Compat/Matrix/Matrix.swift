import Reporting

/// Two builds that are to share a cluster.
struct Pair: Sendable, Hashable {
    var old: Side
    var new: Side

    init(old: Build, new: Build, throughRelay: Bool) {
        let dialect = (throughRelay ? [old] : [old, new]).map(\.dialect).min() ?? old.dialect
        self.old = Side(build: old, wiring: throughRelay ? .beforeRelay : .direct, dialect: dialect)
        self.new = Side(build: new, wiring: throughRelay ? .behindRelay : .direct, dialect: dialect)
    }

    var isThroughRelay: Bool { new.wiring == .behindRelay }

    var hasPacemaker: Bool { old.build.pacemaker != nil && new.build.pacemaker != nil }

    /// What to do instead, if these builds cannot share a ring in any profile.
    var hint: String? {
        guard !isThroughRelay, let was = old.build.generation, let now = new.build.generation, (was == 2) != (now == 2)
        else { return nil }
        return "corosync 2 and 3 have different protocols; to test an upgrade through the relay, add --relay"
            + (was == 2 ? "" : " and name corosync 2 as the old build")
    }

    /// `old+new`, or `old+relay+new`.
    var name: String { old.build.name + (isThroughRelay ? "+relay+" : "+") + new.build.name }
}

/// One cell of the matrix.
struct Cell: Sendable, Hashable {
    var pair: Pair
    var scenario: CompatCase
    var profile: CompatProfile
    var representative: BuildRole
    /// Of the case `seeded`.
    var seed: UInt64?
    /// Of the profile `config`.
    var settings: UserSettings?
    /// Whether it was selected only in case both builds accept its profile.
    var mayBeRefused = false

    var trial: Trial {
        Trial(
            old: pair.old,
            new: pair.new,
            scenario: scenario,
            profile: profile,
            representative: representative,
            drawn: seed.map(DrawnCase.init),
            settings: settings
        )
    }

    /// `kill`, or `seed-17`.
    var caseName: String { seed.map { "seed-\($0)" } ?? scenario.rawValue }

    /// The case with each build alone, except for a build that lacks the case's feature.
    var controls: [Trial] { BuildRole.allCases.map(trial.alone).filter { $0.hasFeature(1) } }

    /// `old+new/kill/encrypted/old`.
    var name: String {
        [pair.name, caseName, profile.rawValue, representative.rawValue].joined(separator: "/")
    }

    /// The command that runs this cell alone.
    var command: String {
        let builds = (pair.old.build == pair.new.build ? [pair.old] : [pair.old, pair.new]).map { side in
            let argument = "\(side.build.name)=\(side.build.location)"
            let isPlain = argument.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/=._-+".contains($0)) }
            return "--build " + (isPlain ? argument : Shell.quoted(argument))
        }
        let options =
            [
                settings.map { "--config \(Shell.word($0.path))" } ?? "--profile \(profile.rawValue)",
                "--representative \(representative.rawValue)",
            ]
            + (pair.isThroughRelay ? ["--relay"] : [])
        let what = seed.map { "--seeds \($0)" } ?? scenario.rawValue
        return (["ringbridge compat", what] + builds + options).joined(separator: " ")
    }
}

/// Which cells to run. An empty list selects the default set.
package struct CellSelection: Sendable {
    package var cases: [CompatCase] = []
    /// The seeds of the case `seeded`.
    package var seeds: [UInt64] = []
    package var profiles: [CompatProfile] = []
    package var representative: BuildRole?
    package var throughRelay = false
    /// They replace the profiles.
    package var settings: UserSettings?
    /// Whether to add the quick set to `cases`.
    package var isQuick = false

    package init() {}

    /// The cells of every pair of `builds`, of which the earlier one is the old one. A single build is paired with
    /// itself.
    func cells(of builds: [Build]) throws(CompatError) -> [Cell] {
        guard Set(builds.map(\.name)).count == builds.count else {
            throw CompatError("two builds have the same name; name them with --build NAME=DIRECTORY")
        }
        var pairs: [Pair] = []
        for (index, old) in builds.enumerated() {
            let partners = builds.count == 1 ? builds : Array(builds[(index + 1)...])
            for new in partners where !throughRelay || new.generation ?? 0 >= 3 {
                pairs.append(Pair(old: old, new: new, throughRelay: throughRelay))
            }
        }
        guard !pairs.isEmpty else {
            throw CompatError("--relay needs corosync 3 as the new build; name the older build first")
        }
        guard !seeds.isEmpty || !cases.contains(.seeded) else {
            throw CompatError("the case seeded needs --seeds, as in --seeds 1..20")
        }
        let cases = cases + (seeds.isEmpty ? [] : [.seeded]) + (isQuick ? Array(CompatCase.quickSet) : [])
        var cells: [Cell] = []
        for pair in pairs {
            let representatives = representative.map { [$0] } ?? (pair.old == pair.new ? [.old] : BuildRole.allCases)
            for scenario in CompatCase.allCases where cases.isEmpty || cases.contains(scenario) {
                if cases.isEmpty, scenario.runsOnlyIfNamed { continue }
                if cases.isEmpty, scenario.usesPacemaker, !pair.hasPacemaker { continue }
                for profile in profiles(of: scenario) {
                    for seed in scenario == .seeded ? seeds.map(Optional.some) : [nil] {
                        cells += representatives.map {
                            Cell(
                                pair: pair,
                                scenario: scenario,
                                profile: profile,
                                representative: $0,
                                seed: seed,
                                settings: settings,
                                mayBeRefused: isOptional(profile)
                            )
                        }
                    }
                }
            }
        }
        guard !cells.isEmpty else {
            throw CompatError("no case runs with these profiles; link-failure needs two-links, and key-change a key")
        }
        return cells
    }

    private func profiles(of scenario: CompatCase) -> [CompatProfile] {
        if let settings { return scenario.runs(with: settings) ? [.config] : [] }
        guard profiles.isEmpty else { return scenario.profiles.filter(profiles.contains) }
        return isQuick && !cases.contains(scenario) && scenario != .form && scenario != .linkFailure
            ? [.encrypted] : scenario.defaultProfiles
    }

    /// A default build of upstream's main refuses to run without encryption, and must still pass the quick set.
    private func isOptional(_ profile: CompatProfile) -> Bool {
        isQuick && profiles.isEmpty && [.defaults, .plain, .hashed].contains(profile)
            && !cases.contains { $0.defaultProfiles.contains(profile) }
    }
}
