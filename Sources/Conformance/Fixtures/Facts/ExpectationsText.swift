import Reporting
import YAMLReading

extension Expectations {
    /// Reads the text of `expected.yaml`; `file` names it in errors.
    public init(yaml text: String, file: String) throws {
        let root = try YAMLFile(text: text, path: file)
        try root.allowOnly([
            "source", "draft", "packets", "malformed", "messages", "views", "formations", "incomplete_logs",
            "departures", "receptions",
            "behaviour",
        ])
        self.init()
        source = try root.requiredText("source")
        isDraft = try root.flag("draft") ?? false
        packets = try root.number("packets") ?? 0
        malformed = try root.number("malformed") ?? 0
        for (name, entry) in try root.section("messages")?.entries ?? [] {
            messages[name] = try entry.requiredNumber(name) as Int
        }
        views = try (root.sections("views") ?? []).map { try MembershipView($0) }
        formations = try (root.sections("formations") ?? []).map { try RingFormation($0) }
        incompleteLogs = try root.numbers("incomplete_logs") ?? []
        departures = try (root.sections("departures") ?? []).map { try Departure($0) }
        receptions = try (root.sections("receptions") ?? []).map { try Reception($0) }
        if let section = try root.section("behaviour") { behaviour = try Behaviour(section) }
    }

    /// The text of `expected.yaml`, which parses back to an equal value.
    public var yaml: String {
        var text = "source: \(YAMLText.scalar(source))\n"
        if isDraft { text += "draft: true\n" }
        if packets > 0 { text += "packets: \(packets)\n" }
        if malformed > 0 { text += "malformed: \(malformed)\n" }
        if !messages.isEmpty {
            text += "messages:\n"
            for (name, count) in messages.sorted(by: { $0.key < $1.key }) {
                text += "  \(YAMLText.scalar(name)): \(count)\n"
            }
        }
        text += Self.section("views", views.map(\.yaml))
        text += Self.section("formations", formations.map(\.yaml))
        if !incompleteLogs.isEmpty { text += "incomplete_logs: \(list(incompleteLogs))\n" }
        text += Self.section("departures", departures.map(\.yaml))
        text += Self.section("receptions", receptions.map(\.yaml))
        return text + behaviour.yaml
    }

    private static func section(_ name: String, _ lines: [String]) -> String {
        lines.isEmpty ? "" : "\(name):\n" + lines.map { "  - \($0)\n" }.joined()
    }
}

/// Formats seconds with the greatest precision that the daemons' own reports have.
func yamlSeconds(_ seconds: Double) -> String {
    let milliseconds = Int64((seconds * 1000).rounded())
    let fraction = String(milliseconds.magnitude % 1000)
    return
        "\(milliseconds < 0 ? "-" : "")\(milliseconds.magnitude / 1000).\(String(repeating: "0", count: 3 - fraction.count))\(fraction)"
}

private func list(_ numbers: [UInt32]) -> String {
    "[\(numbers.map(String.init).joined(separator: ", "))]"
}

extension MembershipView {
    fileprivate init(_ section: YAMLFile) throws {
        try section.allowOnly(["at", "node", "generation", "ring", "members", "quorate"])
        self.init(
            at: try section.requiredSeconds("at"),
            node: try section.requiredNumber("node"),
            members: try section.numbers("members") ?? [],
            generation: try section.number("generation"),
            ring: try section.text("ring"),
            isQuorate: try section.flag("quorate")
        )
    }

    fileprivate var yaml: String {
        var parts = ["at: \(yamlSeconds(at))", "node: \(node)"]
        if let generation { parts.append("generation: \(generation)") }
        if let ring { parts.append("ring: \(YAMLText.scalar(ring))") }
        parts.append("members: \(list(members))")
        if let isQuorate { parts.append("quorate: \(isQuorate)") }
        return "{\(parts.joined(separator: ", "))}"
    }
}

extension RingFormation {
    fileprivate init(_ section: YAMLFile) throws {
        try section.allowOnly(["node", "ring", "members"])
        self.init(
            node: try section.requiredNumber("node"),
            ring: try section.text("ring"),
            members: try section.numbers("members") ?? []
        )
    }

    fileprivate var yaml: String {
        "{node: \(node), \(ring.map { "ring: \(YAMLText.scalar($0)), " } ?? "")members: \(list(members))}"
    }
}

extension Departure {
    fileprivate init(_ section: YAMLFile) throws {
        try section.allowOnly(["at", "node", "how"])
        self.init(
            at: try section.requiredSeconds("at"),
            node: try section.requiredNumber("node"),
            manner: try section.choice("how")
        )
    }

    fileprivate var yaml: String {
        "{at: \(yamlSeconds(at)), node: \(node), how: \(manner.rawValue)}"
    }
}

extension Reception {
    fileprivate init(_ section: YAMLFile) throws {
        try section.allowOnly([
            "receiver", "node", "process", "service", "hash", "places", "from", "until", "uncaptured", "messages",
        ])
        self.init(
            receiver: try section.requiredText("receiver"),
            node: try section.requiredNumber("node"),
            service: try section.choice("service"),
            hash: try section.choice("hash")
        )
        process = try section.number("process") ?? 0
        places = try section.texts("places") ?? []
        from = try section.seconds("from")
        until = try section.seconds("until")
        uncaptured = try section.numbers("uncaptured") ?? []
        messages = try (section.texts("messages") ?? []).map { line in
            guard let message = DeliveredMessage(line: line) else {
                throw section.error(
                    "\(line) is not a valid message",
                    key: "messages",
                    remedy: "write SENDER/PROCESS LENGTH HASH PLACE"
                )
            }
            return message
        }
    }

    fileprivate var yaml: String {
        var text = "receiver: \(YAMLText.scalar(receiver))\n    node: \(node)\n"
        if process != 0 { text += "    process: \(process)\n" }
        text += "    service: \(service.rawValue)\n    hash: \(hash.rawValue)\n"
        if !places.isEmpty { text += "    places: [\(places.map(YAMLText.scalar).joined(separator: ", "))]\n" }
        if let from { text += "    from: \(yamlSeconds(from))\n" }
        if let until { text += "    until: \(yamlSeconds(until))\n" }
        if !uncaptured.isEmpty { text += "    uncaptured: \(list(uncaptured))\n" }
        if messages.isEmpty {
            text += "    messages: []"
        } else {
            text += "    messages:\n" + messages.map { "      - \(YAMLText.scalar($0.line))" }.joined(separator: "\n")
        }
        return text
    }
}

extension DeliveredMessage {
    /// `<sender>/<process> <length> <hash> <place>`: `1/10481 50 ad2ead4d alpha`.
    public var line: String {
        "\(sender)/\(process) \(length) \(Hex.digits(hash, width: 8)) \(place)"
    }

    /// Parses the format of `line`; nil if the text is invalid.
    public init?(line: String) {
        let words = line.split(separator: " ", maxSplits: 3, omittingEmptySubsequences: false)
        guard words.count == 4, let length = Int(words[1]), let hash = UInt32(words[2], radix: 16) else { return nil }
        let who = words[0].split(separator: "/", maxSplits: 1)
        guard who.count == 2, let sender = UInt32(who[0]), let process = UInt32(who[1]) else { return nil }
        self.init(sender: sender, process: process, place: String(words[3]), length: length, hash: hash)
    }
}
