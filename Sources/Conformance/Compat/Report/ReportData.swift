import CompatWire
import Reporting

extension CompatReport {
    private struct Document: Encodable {
        struct BuildEntry: Encodable {
            var name, kind, location, version: String
            var banner, libraries: [String]
        }

        struct Run: Encodable {
            var outcome: String
            var reason, directory: String?
            var seconds: Double

            init(_ run: RunRecord) {
                outcome = run.word
                reason = run.failure?.reason
                directory = run.directory
                seconds = run.seconds
            }
        }

        struct Control: Encodable {
            var build: String
            var runs: [Run]
        }

        struct CellEntry: Encodable {
            var name, `case`, profile, representative, result, reason, command: String
            var defective, requirements: [String]
            var accepted, inherited: Bool
            var runs: [Run]
            var controls: [Control]
            var complaints: [Complaint]
            var firstDifference: WireChange?
            var hint: String?
            var seed: UInt64?
        }

        struct PairEntry: Encodable {
            var name, old, new: String
            var relay: Bool
            var cells: [CellEntry]
            var wireDiff: [WireDifference]?
            var wireChanges, wireNotes: [WireChange]
            var coverage: Coverage
            var rules: [UpgradeRule]
            var notTested: [String]
        }

        var format = 1
        var ringbridge: String
        var exitStatus: Int32
        var seconds: Int
        var builds: [BuildEntry]
        var pairs: [PairEntry]
    }

    /// results.json.
    var json: String {
        get throws {
            let builds = builds.map {
                Document.BuildEntry(
                    name: $0.name,
                    kind: $0.kind.rawValue,
                    location: $0.location,
                    version: $0.version,
                    banner: $0.banner,
                    libraries: libraries(of: $0)
                )
            }
            let pairs = sections.map { section in
                let diff = WireDiff(section.results)
                return Document.PairEntry(
                    name: section.pair.name,
                    old: section.pair.old.build.name,
                    new: section.pair.new.build.name,
                    relay: section.pair.isThroughRelay,
                    cells: section.results.map(entry(of:)),
                    wireDiff: section.wireDifferences,
                    wireChanges: diff.changes,
                    wireNotes: diff.notes,
                    coverage: Coverage(section),
                    rules: section.rules,
                    notTested: section.untested + section.neverTested
                )
            }
            return try JSON.indented(
                Document(
                    ringbridge: version,
                    exitStatus: exitStatus,
                    seconds: Int(seconds),
                    builds: builds,
                    pairs: pairs
                )
            )
        }
    }

    private func entry(of result: CellResult) -> Document.CellEntry {
        var defective: [String] = []
        if case .defect(let builds) = result.verdict { defective = builds }
        return Document.CellEntry(
            name: result.cell.name,
            case: result.cell.scenario.rawValue,
            profile: result.cell.profile.rawValue,
            representative: result.cell.representative.rawValue,
            result: result.verdict.kind,
            reason: result.reason,
            command: result.cell.command,
            defective: defective,
            requirements: result.cell.scenario.purpose.requirements,
            accepted: isAccepted(result),
            inherited: result.isInherited,
            runs: result.runs.map(Document.Run.init),
            controls: result.controls.map { Document.Control(build: $0.build, runs: $0.runs.map(Document.Run.init)) },
            complaints: result.complaints,
            firstDifference: result.firstDifference,
            hint: result.hint,
            seed: result.cell.seed
        )
    }
}
