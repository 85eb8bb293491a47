/// Something that only one build of a pair sends: a row of the "only from" table.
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

extension CompatReport.Section {
    /// Nil if the packets cannot be told apart by build: the builds are the same, or the relay has rewritten them.
    var wireDifferences: [WireDifference]? {
        guard pair.old.build != pair.new.build, !pair.isThroughRelay else { return nil }
        let (old, new) = (pair.old.build.name, pair.new.build.name)
        return differences(of: old, from: new) + differences(of: new, from: old)
    }

    private func differences(of build: String, from other: String) -> [WireDifference] {
        let results = results.filter { !$0.isInherited }
        let overall = Self.everything(of: other, in: results)
        var rows: [WireDifference] = []
        var places: [WireSurvey.Feature: Int] = [:]
        for profile in profiles {
            let selected = results.filter { $0.cell.profile == profile }
            var own = WireSurvey()
            for result in selected { own.add(characteristics(of: build, in: result)) }
            // Lengths include the envelope, and so are compared within a profile. The few runs of a profile can miss
            // anything else.
            for (feature, count) in own.features(absentFrom: Self.everything(of: other, in: selected))
            where feature.aspect == .length || overall.counts[feature] == nil {
                if let place = places[feature] {
                    rows[place].profiles.append(profile.rawValue)
                    rows[place].count += count
                    continue
                }
                places[feature] = rows.count
                rows.append(
                    WireDifference(
                        sentOnlyBy: build,
                        message: feature.message,
                        aspect: feature.aspect.rawValue,
                        detail: own.wordings[feature] ?? feature.detail,
                        profiles: [profile.rawValue],
                        count: count
                    )
                )
            }
        }
        return rows
    }

    private static func everything(of build: String, in results: [CellResult]) -> WireSurvey {
        survey(of: build, in: results.flatMap { $0.runs + $0.controls.flatMap(\.runs) })
    }

    private static func survey(of build: String, in runs: [RunRecord]) -> WireSurvey {
        runs.compactMap { $0.wire[build] }.reduce(into: WireSurvey()) { $0.add($1) }
    }

    /// What a build has sent in a cell, as far as the other build had the same occasion to send it. A run that has
    /// failed was cut short, and the rest of its traffic is a consequence of the failure.
    private func characteristics(of build: String, in result: CellResult) -> WireSurvey {
        guard !result.hasFailedRun else {
            let alone = result.controls.flatMap(\.runs)
            let isUnexplained = result.hasFormedRing && result.firstDifference == nil
            let areComparable = result.controls.count == 2 && alone.allSatisfy { $0.failure == nil }
            return Self.survey(of: build, in: isUnexplained && areComparable ? alone : [])
        }
        let survey = Self.survey(of: build, in: result.runs.filter { $0.failure == nil })
        var twin = result.cell
        twin.representative = twin.representative.other
        let hasSwappedRoles = results.contains { $0.cell == twin && $0.runs.contains { $0.failure == nil } }
        return hasSwappedRoles ? survey : survey.withoutKinds
    }
}
