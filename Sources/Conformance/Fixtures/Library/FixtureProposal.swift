import FoundationEssentials
import Reporting

/// A fixture that is about to be added, from the contents of the captures and the user's input.
public struct FixtureProposal {
    /// The settings to be written.
    public var settings = FixtureSettings()
    private let reading: FixtureDraft.Reading
    private let catalogue: FixtureCatalogue

    /// Decodes `captures`; paths are those of the file system.
    public init(captures: [String], keys: [String], clusters: [String], catalogue: FixtureCatalogue) throws {
        self.catalogue = catalogue
        settings.captures = try captures.map { try catalogue.relative($0) }
        settings.keys = try keys.map { try catalogue.relative($0) }
        settings.clusters = clusters
        reading = try FixtureDraft.read(captures, keys: keys, clusters: clusters)
        guard reading.timeline.packets > 0 else {
            throw FixtureError(captures.joined(separator: ", "), "has no packets; check the interface and the filter")
        }
        settings.dialect = reading.timeline.mainDialect ?? ""
        settings.nodes = reading.timeline.nodes
    }

    /// A readable summary of the captures.
    public var findings: String {
        let timeline = reading.timeline
        var text = "\(timeline.packets) packets in \(yamlSeconds(timeline.duration)) s\n"
        func table(_ title: String, _ counts: [String: Int]) {
            guard !counts.isEmpty else { return }
            text +=
                """
                \(title): \
                \(counts.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }.joined(separator: ", "))\n
                """
        }
        table("dialects", timeline.dialects)
        table("messages", timeline.messages)
        table("carried", timeline.carried)
        for node in settings.nodes { text += "node \(node.id): \(node.addresses.joined(separator: " "))\n" }
        if timeline.encrypted > 0 {
            text += "\(timeline.encrypted) packets are encrypted and no key decrypts them: name one with --key\n"
        }
        for problem in timeline.problems { text += "problem in \(problem)\n" }
        return text
    }

    /// The capture's name without its extension.
    public var suggestedName: String {
        let file = FixtureDraft.captureName(settings.captures.first ?? "capture")
        return file.hasSuffix(".pcap") ? String(file.dropLast(5)) : file
    }

    /// The capture's description on the page that comes with it.
    public var suggestedLine: String? {
        guard let page = settings.provenance.page, let text = try? LibraryFile.text("\(catalogue.directory)/\(page)"),
            let capture = settings.captures.first
        else { return nil }
        return CapturePage(text).summary(of: FixtureDraft.captureName(capture))
    }

    /// The day of the first packet.
    public var suggestedTime: String? {
        guard reading.timeline.packets > 0 else { return nil }
        let time = Date(timeIntervalSince1970: Double(reading.timeline.firstTime / 1_000_000_000))
        return time.formatted(.iso8601.year().month().day())
    }

    /// Renames the node with an address, as in `co1=10.77.2.1`. Also sets its id if the packets have none, as in
    /// `1:oanode1=10.77.4.1`.
    public mutating func rename(_ entry: String) throws {
        let parts = entry.split(separator: "=", maxSplits: 1)
        guard parts.count == 2, let name = parts[0].split(separator: ":").last else {
            throw FixtureError("--node \(entry)", "should be name=address, or id:name=address")
        }
        for index in settings.nodes.indices where settings.nodes[index].addresses.contains(String(parts[1])) {
            settings.nodes[index].name = String(name)
            guard name.count < parts[0].count else { continue }
            guard let id = UInt32(parts[0].prefix { $0 != ":" }) else {
                throw FixtureError("--node \(entry)", "the id is not a number")
            }
            settings.nodes[index].id = id
        }
    }

    /// Writes the fixture, and returns a report of the files and the remaining tasks. With `behaviourOnly`, the fixture
    /// applies to any capture of the scenario.
    public func write(as name: String, behaviourOnly: Bool = false) throws -> String {
        guard !settings.dialect.isEmpty else {
            throw FixtureError(
                settings.captures.joined(separator: ", "),
                "no packet of a known dialect, so no expectations can be derived"
            )
        }
        try FixtureCatalogue.checkName(name)
        let draft = FixtureDraft(catalogue)
        let full = "\(settings.dialect)/\(name)"
        let directory = "\(catalogue.fixturesDirectory)/\(full)"
        if behaviourOnly {
            var expected = Expectations()
            expected.source = "decoder"
            expected.behaviour = BehaviourCheck(timeline: reading.timeline).draft
            expected.behaviour.crossings = reading.crossings
            guard !expected.behaviour.isEmpty else {
                throw FixtureError(
                    settings.captures.joined(separator: ", "),
                    "shows no Totem ring that lasts 2 s, and no LEAVE; capture for longer"
                )
            }
            try draft.write(full, settings, expected, summary: nil)
            return "written: \(directory)/fixture.yaml, expected.yaml\n" + expected.behaviour.yaml
                + "Remove what the scenario does not guarantee. Check another recording with: "
                + "ringbridge fixtures verify \(full) --capture FILE\n"
        }
        let reported = try draft.expectations(settings, reading.timeline, directory: directory)
        guard settings.reports.isEmpty || reported?.hasEvents == true else {
            throw FixtureError(
                settings.reports.joined(separator: ", "),
                """
                yields no expectation within the capture; see \(Documentation.path("docs/reference/fixtures.md")) for \
                the format, or use --behaviour instead of --report
                """
            )
        }
        try draft.write(full, settings, reported ?? reading.timeline.draft(), summary: reading.summary)
        var text = "written: \(directory)/fixture.yaml, expected.yaml\(reading.summary == nil ? "" : ", summary.txt")\n"
        if reported == nil {
            text +=
                """
                expected.yaml is a draft from the decoder itself. Compare it with what the daemons reported, \
                then remove «draft: true»\n
                """
            text += "and set «source» to the origin of the values.\n"
        }
        return text + "check it with: ringbridge fixtures verify \(full)\n"
    }
}
