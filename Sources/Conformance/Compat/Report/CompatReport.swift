/// The outcome of a matrix, and what its four formats share.
package struct CompatReport: Sendable {
    /// Something that only one build of a pair sends.
    struct WireDifference: Sendable, Encodable, Equatable {
        var sentOnlyBy: String
        var message: String
        var aspect: String
        var detail: String
        var profiles: [String]
        var count: Int

        static let columns = ["only from", "message", "what", "count", "profiles"]

        var row: [String] { [sentOnlyBy, message, text, "\(count)", profiles.joined(separator: ", ")] }

        private var text: String {
            switch WireSurvey.Feature.Aspect(rawValue: aspect) {
            case .kind: "this kind of message"
            case .dialect: "the dialect \(detail)"
            case .length: "a length of \(detail) bytes"
            case .flag: "the bit \(detail)"
            case .undecoded, nil: "undecoded: \(detail)"
            }
        }
    }

    /// The cells of one pair.
    struct Section: Sendable {
        var pair: Pair
        var results: [CellResult]

        var cases: [CompatCase] {
            CompatCase.allCases.filter { scenario in results.contains { $0.cell.scenario == scenario } }
        }
        var profiles: [CompatProfile] {
            (CompatProfile.allCases + [.config]).filter { profile in results.contains { $0.cell.profile == profile } }
        }

        var rules: [UpgradeRule] { Set(results.flatMap(\.rules)).sorted { $0.text < $1.text } }

        /// A result for each representative.
        subscript(scenario: CompatCase, profile: CompatProfile) -> [CellResult] {
            results.filter { $0.cell.scenario == scenario && $0.cell.profile == profile }
        }

        /// The cells that were run and have not passed, those with the same verdict and reason together.
        var problems: [[CellResult]] {
            var groups: [[CellResult]] = []
            for result in results where result.verdict != .pass && !result.isInherited {
                let same = groups.firstIndex {
                    $0[0].verdict == result.verdict && $0[0].reason == result.reason
                        && $0[0].cell.seed == result.cell.seed
                }
                if let same { groups[same].append(result) } else { groups.append([result]) }
            }
            return groups
        }

        /// Nil if the packets cannot be told apart by build: the builds are the same, or the relay has rewritten them.
        var wireDifferences: [WireDifference]? {
            guard pair.old.build != pair.new.build, !pair.isThroughRelay else { return nil }
            let names = [pair.old.build.name, pair.new.build.name]
            var differences: [WireDifference] = []
            var overall = [WireSurvey(), WireSurvey()]
            var byProfile: [CompatProfile: [WireSurvey]] = [:]
            for result in results where !result.isInherited {
                // A run with a build that has refused to start, or that was cut short by a defect, would make the
                // other's traffic look special.
                for run in result.runs where run.hasTraffic {
                    for (side, name) in names.enumerated() {
                        overall[side].add(run.wire[name] ?? WireSurvey())
                        byProfile[result.cell.profile, default: [WireSurvey(), WireSurvey()]][side].add(
                            run.wire[name] ?? WireSurvey()
                        )
                    }
                }
            }
            for side in 0...1 {
                let everywhere = Set(overall[side].features(absentFrom: overall[1 - side]).map(\.feature))
                for profile in profiles {
                    guard let surveys = byProfile[profile] else { continue }
                    // Lengths include the envelope, and so are compared within a profile. The few runs of a profile can
                    // miss anything else.
                    for (feature, count) in surveys[side].features(absentFrom: surveys[1 - side])
                    where feature.aspect == .length || everywhere.contains(feature) {
                        let key = (names[side], feature.message, feature.aspect.rawValue, feature.detail)
                        if let index = differences.firstIndex(where: {
                            ($0.sentOnlyBy, $0.message, $0.aspect, $0.detail) == key
                        }) {
                            differences[index].profiles.append(profile.rawValue)
                            differences[index].count += count
                        } else {
                            differences.append(
                                WireDifference(
                                    sentOnlyBy: key.0,
                                    message: key.1,
                                    aspect: key.2,
                                    detail: key.3,
                                    profiles: [profile.rawValue],
                                    count: count
                                )
                            )
                        }
                    }
                }
            }
            return differences
        }
    }

    let builds: [Build]
    let results: [CellResult]
    let known: KnownResults?
    let version: String
    let seconds: Double

    var sections: [Section] {
        var sections: [Section] = []
        for result in results {
            if sections.last?.pair != result.cell.pair { sections.append(Section(pair: result.cell.pair, results: [])) }
            sections[sections.count - 1].results.append(result)
        }
        return sections
    }

    /// The libraries that the daemons of a build have loaded.
    func libraries(of build: Build) -> [String] {
        Set(results.flatMap { $0.runs + $0.controls.flatMap(\.runs) }.flatMap { $0.libraries[build.name] ?? [] })
            .sorted()
    }

    /// Whether a result lets the command succeed.
    func isAccepted(_ result: CellResult) -> Bool {
        known?.allows(result) ?? result.verdict.isAcceptable
    }

    /// What was expected of a cell whose result differs from the known one.
    func change(of result: CellResult) -> String? {
        guard let known, !isAccepted(result) else { return nil }
        return "\(result.verdict.text); expected \(known.expected(of: result.cell.name).joined(separator: " or "))"
    }

    var hasTestedNothing: Bool { known == nil && results.allSatisfy { $0.verdict == .unsupported } }

    /// 0 if every result is accepted, 1 if not, and 2 if the laboratory has failed.
    package var exitStatus: Int32 {
        if results.contains(where: { $0.verdict == .laboratoryFailure }) { return 2 }
        return results.allSatisfy(isAccepted) && !hasTestedNothing ? 0 : 1
    }

    /// `48 pass, 2 defect`.
    static func tally(_ results: [CellResult]) -> String {
        let kinds = results.map(\.verdict.kind)
        return [
            "pass", "restricted", "incompatible", "defect", "refused", "flaky", "unsupported", "laboratory failure",
        ]
        .filter(kinds.contains).map { kind in "\(kinds.count { $0 == kind }) \(kind)" }.joined(separator: ", ")
    }

    /// The last line.
    var conclusion: String {
        let changes = known == nil ? "" : "; \(results.count { !isAccepted($0) }) differ from the known results"
        let nothing = hasTestedNothing ? "; no cell could be run" : ""
        let ruleCount = Set(sections.flatMap(\.rules).map(\.rule)).count
        let rules = ruleCount == 0 ? "" : "; the upgrade has \(ruleCount) \(ruleCount == 1 ? "rule" : "rules")"
        return "\(exitStatus == 0 ? "OK" : "FAILED"): \(Self.tally(results)) in \(Int(seconds)) s\(changes)\(nothing)"
            + "\(rules); not tested: \(untested.joined(separator: ", "))"
    }
}

extension CellResult {
    /// How the builds have fared alone, if they were run alone.
    var controlSummary: String? {
        guard !controls.isEmpty else { return nil }
        return controls.map { "\($0.build) alone passed \($0.runs.count { $0.failure == nil }) of \($0.runs.count)" }
            .joined(
                separator: "; "
            )
    }
}
