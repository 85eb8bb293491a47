import Reporting

/// The totals of a crossing check.
package struct CrossingSummary: Sendable {
    package enum Verdict: String, Sendable, Encodable {
        case good, bad
        case notChecked = "not-checked"
    }

    /// The latest member of a node on one side.
    package struct Entry: Sendable {
        package var side: Side
        package var node: UInt32
        package var role: Member.Role
        package var isPresent: Bool

        init(_ member: Member) {
            side = member.side
            node = member.node
            role = member.role
            isPresent = member.isPresent
        }
    }

    /// The results for messages, or for changes.
    package struct Tally: Sendable {
        /// Most results are of this outcome, so it is not looked up.
        private var crossed = 0
        private var others: [Passage.Outcome: Int] = [:]
        package private(set) var doubts: [Passage.Doubt: Int] = [:]
        /// What took longest to cross.
        package private(set) var slowest: Passage?

        package subscript(outcome: Passage.Outcome) -> Int { outcome == .crossed ? crossed : others[outcome] ?? 0 }

        package var faults: Int { others.reduce(0) { $0 + ($1.key.isFault ? $1.value : 0) } }

        fileprivate mutating func count(_ passage: Passage) {
            if passage.outcome == .crossed {
                crossed += 1
                if let delay = passage.delay, delay > slowest?.delay ?? .min { slowest = passage }
            } else {
                others[passage.outcome, default: 0] += 1
                if let doubt = passage.doubt { doubts[doubt, default: 0] += 1 }
            }
        }

        /// Such as `36 crossed, 3 lost in an announced gap`.
        package var text: String {
            Passage.Outcome.allCases.filter { $0 == .crossed || self[$0] > 0 }.map { "\(self[$0]) \($0.words)" }
                .joined(separator: ", ")
        }
    }

    package private(set) var messages = Tally()
    package private(set) var changes = Tally()
    package private(set) var firstFault: Passage?
    package internal(set) var members: [Entry] = []
    /// What limits the check, with the remedies.
    package internal(set) var notes: [String] = []
    /// Why a mistake could have gone unseen.
    var obstacle: String?
    /// The verdict covers only the time from this side's first packet.
    var lateSide: Side?

    mutating func count(_ passage: Passage) {
        if passage.subject.isMessage { messages.count(passage) } else { changes.count(passage) }
        if firstFault == nil, passage.outcome.isFault { firstFault = passage }
    }

    /// How many results look like mistakes of the bridge, although the capture cannot prove it.
    private var suspicions: Int {
        [messages.doubts[.listenerUnknown], messages.doubts[.clocksUnknown], changes.doubts[.clocksUnknown]]
            .reduce(0) { $0 + ($1 ?? 0) }
    }

    /// Good needs something that was seen to cross: a message or, if none had to, a change.
    package var verdict: Verdict {
        if firstFault != nil { return .bad }
        if obstacle != nil || suspicions > 0 { return .notChecked }
        if messages[.crossed] > 0 { return .good }
        return changes[.crossed] > 0 && messages[.notChecked] + messages[.lostInGap] == 0 ? .good : .notChecked
    }

    /// The verdict as a sentence.
    package var conclusion: String {
        let opening = lateSide.map { "OK: since \($0.phrase) came into sight," } ?? "OK:"
        switch verdict {
        case .good where messages[.crossed] == 0:
            return "\(opening) all changes of membership and votes have crossed; no application message needed to cross"
        case .good:
            let lost = messages[.lostInGap]
            return lost == 0
                ? "\(opening) everything that could be checked has crossed once, in order and unchanged"
                : "\(opening) what crossed did so once, in order and unchanged, and every loss was announced"
        case .bad: return "FAILED: the bridge made \(Phrase.count(messages.faults + changes.faults, "mistake"))"
        case .notChecked where obstacle == nil && suspicions > 0:
            return "NOT CHECKED: the capture cannot rule out \(Phrase.count(suspicions, "mistake")) of the bridge"
        case .notChecked: return "NOT CHECKED: " + (obstacle ?? "the capture shows no message that crossed")
        }
    }

    /// The summary for a terminal.
    package var lines: [String] {
        var rows = Side.allCases.map { [$0 == .legacy ? "legacy side" : "ring", membersText(on: $0)] }
        for (name, tally) in [("messages", messages), ("changes", changes)] {
            rows.append([name, tally.text])
            if let slowest = tally.slowest, let delay = slowest.delay, let original = slowest.original {
                rows.append(["", "longest delay \(Passage.text(ofDelay: delay)), from frame \(original.frame)"])
            }
            for doubt in Passage.Doubt.allCases {
                if let count = tally.doubts[doubt] { rows.append(["", "\(count) not checked: \(doubt.words)"]) }
            }
        }
        return TextTable.lines(rows + notes.map { ["note", $0] }) + [conclusion]
    }

    private func membersText(on side: Side) -> String {
        let groups: [(Member.Role, String)] = [(.native, "native"), (.proxy, "proxies"), (.unknown, "role unknown")]
        let parts = groups.compactMap { role, name -> String? in
            let nodes = members.filter { $0.side == side && $0.role == role && $0.isPresent }.map { "\($0.node)" }
            return nodes.isEmpty ? nil : "\(name) \(nodes.joined(separator: " "))"
        }
        return parts.isEmpty ? "no member seen at the end" : "at the end: " + parts.joined(separator: "; ")
    }
}

extension CrossingSummary: Encodable {
    private enum CodingKeys: String, CodingKey {
        case type, verdict, messages, changes, members, notes
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode("summary", forKey: .type)
        try container.encode(verdict, forKey: .verdict)
        try container.encode(messages, forKey: .messages)
        try container.encode(changes, forKey: .changes)
        try container.encode(members, forKey: .members)
        try container.encode(notes, forKey: .notes)
    }
}

extension CrossingSummary.Tally: Encodable {
    package func encode(to encoder: any Encoder) throws {
        let counts = Passage.Outcome.allCases.map { ($0.rawValue, self[$0]) }
        try Dictionary(uniqueKeysWithValues: counts).encode(to: encoder)
    }
}

extension CrossingSummary.Entry: Encodable {
    private enum CodingKeys: String, CodingKey {
        case side, node, role, present
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode("\(side.name)", forKey: .side)
        try container.encode(node, forKey: .node)
        try container.encode(role.rawValue, forKey: .role)
        try container.encode(isPresent, forKey: .present)
    }
}
