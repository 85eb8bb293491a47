import Reporting

/// The findings about services, as someone can read them at night: a block for each service, and the rest in a file.
extension DriverOutcome {
    private static let fileWidth = 120

    private var allFindings: [DriverFinding] { seen + (laterFindings ?? []) }

    package var hasFindingsAboutServices: Bool { allFindings.contains { $0.service != nil } }

    /// For `findingsFile`.
    package var findingsInFull: String {
        let paragraphs = [summary] + allFindings.map { "\n  " + $0.sentence.visible.replacing(" | ", with: "\n  ") }
        return TextWrap.paragraphs(paragraphs.joined(separator: "\n"), width: Self.fileWidth) + "\n"
    }

    func lines(for findings: [DriverFinding]) -> [String] {
        // While a service is down, nobody should have to look a waiver up.
        guard let findingsFile, outages.isEmpty, findings.contains(where: { $0.service != nil }) else {
            return findings.sentences.map { "  \($0)" }
        }
        var lines = findings.filter { $0.service == nil }.sentences.map { "  \($0)" }
        let byService = Dictionary(grouping: findings.filter { $0.service != nil }) { $0.service ?? "" }
        for (service, own) in byService.sorted(by: { $0.key < $1.key }) {
            let nodes = Set(own.compactMap(\.node)).sorted()
            lines += ["", service + (nodes.isEmpty ? "" : " on \(Phrase.list(nodes))")]
            var shown: Set<[String]> = []
            for finding in own where shown.insert(finding.shortLines).inserted {
                let affected = own.filter { $0.shortLines == finding.shortLines }.compactMap(\.node)
                let place = Set(affected) == Set(nodes) || affected.isEmpty ? "" : "\(Phrase.list(affected)): "
                lines += finding.shortLines.enumerated().map { "  \($0 == 0 ? place : "")\($1)" }
            }
        }
        return lines + ["", "\(findingsFile) has the full text, and the waivers."]
    }
}

extension DriverFinding {
    fileprivate var shortLines: [String] { brief ?? [text] }

    var warningOfHandover: String { "This will stop a handover. \(sentence)." }
}

extension [DriverFinding] {
    /// One for all the nodes that have the same finding.
    package var sentences: [String] {
        var nodes = Dictionary(grouping: self, by: \.text).mapValues { $0.compactMap(\.node) }
        return compactMap { finding in
            nodes.removeValue(forKey: finding.text).map { ($0.isEmpty ? "" : "\(Phrase.list($0)): ") + finding.text }
        }
    }
}
