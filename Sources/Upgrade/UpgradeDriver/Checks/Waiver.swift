import Reporting

/// A value of `--accept`: `CHECK:FINDING` for one finding, or `CHECK` for all findings of a check.
package struct Waiver: Codable, Sendable, Hashable {
    package let check: Check
    package let finding: String?
    /// The checksum by which releases up to 0.5.0 named the finding. Their plans, and scripts, still have it.
    private var formerFinding: String?

    private static let longestName = 12

    package init(_ check: Check, of finding: String? = nil) {
        self.check = check
        self.finding = finding
    }

    /// For a finding that only its words identify. Digits in parentheses are left out, because a tool's message there
    /// may have the time or a process id. `fact` replaces `text` in the name, which a checksum completes if it is long.
    package init(_ check: Check, saying text: String, fact: String? = nil, on node: String? = nil) {
        let place = node.map { "@\($0)" } ?? ""
        let stable = Self.withoutPassingDigits(fact ?? text)
        let words = stable.split { !$0.isLetter && !$0.isNumber && !"._/".contains($0) }.map(String.init)
        let name = words.count > Self.longestName ? words.prefix(Self.longestName) + [Self.checksum(stable)] : words
        self.init(check, of: (name.isEmpty ? Self.checksum(stable) : name.joined(separator: "-")) + place)
        formerFinding = Self.checksum(Self.withoutPassingDigits(text)) + place
    }

    private static func withoutPassingDigits(_ text: String) -> String {
        var depth = 0
        return text.filter { character in
            depth += character == "(" ? 1 : character == ")" ? -1 : 0
            return depth <= 0 || !character.isNumber
        }
    }

    /// FNV-1a, because Swift's own hashes differ between runs.
    private static func checksum(_ text: String) -> String {
        String(text.utf8.reduce(2_166_136_261 as UInt32) { ($0 ^ UInt32($1)) &* 16_777_619 }, radix: 16)
    }

    package static func == (left: Waiver, right: Waiver) -> Bool { left.text == right.text }
    package func hash(into hasher: inout Hasher) { hasher.combine(text) }

    /// Whether the administrator means this one with `given`.
    func isNamed(by given: Waiver) -> Bool {
        given.check == check && [nil, finding, formerFinding].contains(given.finding)
    }

    /// Nil unless `text` names a check that may be waived. An empty finding must not stand for all.
    package init?(parsing text: String) {
        let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        guard let check = Check.named(parts[0]), check.risk != nil, parts.last != "" else { return nil }
        self.init(check, of: parts.dropFirst().first.map(String.init))
    }

    package init(from decoder: any Decoder) throws {
        let text = try String(from: decoder)
        guard let waiver = Waiver(parsing: text) else {
            throw DecodingError.dataCorrupted(
                .init(codingPath: decoder.codingPath, debugDescription: "\(text) cannot be waived")
            )
        }
        self = waiver
    }

    package func encode(to encoder: any Encoder) throws { try text.encode(to: encoder) }

    package var text: String { check.name + (finding.map { ":\($0)" } ?? "") }
    package var option: String { "--accept \(Shell.word(text))" }
    /// Such a waiver cannot be given in advance, and is used up at once.
    package var speaksOfPast: Bool { [.fsck, .lostNode, .switchover].contains(check) }
}

/// All that the administrator has accepted.
package struct Waivers: Codable, Sendable, ExpressibleByArrayLiteral {
    package var all: [Waiver]

    package init(_ all: [Waiver]) { self.all = all }
    package init(whole checks: [Check]) { all = checks.map { Waiver($0) } }
    package init(arrayLiteral checks: Check...) { self.init(whole: checks) }
    package init(from decoder: any Decoder) throws { all = try [Waiver](from: decoder) }
    package func encode(to encoder: any Encoder) throws { try all.encode(to: encoder) }

    /// Whether all findings of `check` are waived.
    package func contains(_ check: Check) -> Bool { all.contains(Waiver(check)) }
    package func covers(_ waiver: Waiver) -> Bool { all.contains(where: waiver.isNamed) }

    package func covers(_ finding: DriverFinding) -> Bool {
        finding.check.map(contains) == true || finding.waiver.map(covers) == true
    }

    /// Whether nothing that `check` could find would count.
    func skips(_ check: Check) -> Bool { contains(check) && check.parts.allSatisfy(contains) }

    /// Removes the waivers of `check`, and returns them.
    mutating func take(_ check: Check) -> Waivers {
        defer { all.removeAll { $0.check == check } }
        return Waivers(all.filter { $0.check == check })
    }
}

/// A waiver in the journal and in the report.
struct WaiverRecord: Codable, Sendable {
    var time: Double
    var waiver: Waiver
    /// What it has let through a gate; nil in the record of the run that was given it.
    var finding: String?
}

extension DriverFinding {
    /// Advises the waiver of this finding alone, so its node must be set. A check that offers one has to go on looking
    /// after it, or the waiver would hide further findings.
    func offering(_ check: Check, of finding: String? = nil, _ lead: String = "; to override this, pass")
        -> DriverFinding
    {
        offering(finding.map { Waiver(check, of: $0) } ?? Waiver(check, saying: text, on: node), lead)
    }

    func offering(_ waiver: Waiver, _ lead: String = "; to override this, pass") -> DriverFinding {
        var finding = found(by: waiver.check)
        finding.waiver = waiver
        finding.brief = brief ?? [text]
        finding.text += "\(lead) \(waiver.option)"
        return finding
    }

    func found(by check: Check) -> DriverFinding {
        var finding = self
        finding.check = check
        return finding
    }
}

extension Driver {
    /// Their waivers can take effect without a gate's finding.
    private static let waivedOutsideGates: [Check] = [
        .lostNode, .fsck, .primaryRuns, .caughtUp, .follow, .bundlePromotion,
    ]

    /// Journals the waivers that were `given`, and the `findings` that they have let through, each once.
    func recordWaivers(_ given: [Waiver] = [], of findings: [DriverFinding] = []) throws {
        var records = given.map { WaiverRecord(time: site.now, waiver: $0) }
        for finding in findings {
            let waiver = options.accepted.all.first { Waivers([$0]).covers(finding) }
            if let waiver { records.append(WaiverRecord(time: site.now, waiver: waiver, finding: finding.sentence)) }
        }
        records.removeAll { new in progress.waivers.contains { $0.waiver == new.waiver && $0.finding == new.finding } }
        guard !records.isEmpty else { return }
        var entry = JournalEntry(time: site.now, step: .remember, state: .done)
        entry.waivers = records
        try remember(entry)
    }

    func notesOnWaivers(before end: Double = .infinity) -> [String] {
        let used = Set(progress.waivers.filter { $0.finding != nil }.map(\.waiver))
        return progress.waivers.filter { $0.time < end && ($0.finding != nil || !used.contains($0.waiver)) }.map {
            record in
            if record.finding == nil, record.waiver.finding != nil,
                !Self.waivedOutsideGates.contains(record.waiver.check)
            {
                return "Given at \(site.clock(record.time)): \(record.waiver.text). No gate has reported that finding."
            }
            let detail = record.finding.map { "\($0)." } ?? "The risk: \(record.waiver.check.risk ?? "")"
            return "Accepted at \(site.clock(record.time)): \(record.waiver.text). \(detail)"
        }
    }
}
