import Captures
import Dissection
import FoundationEssentials

/// Creates and refreshes the files of fixtures.
public struct FixtureDraft {
    /// Only captures of up to this many packets get a `summary.txt`. The summaries of the rest would be larger than all
    /// captures together.
    public static let summaryLimit = 240

    private let catalogue: FixtureCatalogue

    public init(_ catalogue: FixtureCatalogue) {
        self.catalogue = catalogue
    }

    /// The results of one pass over the captures.
    public struct Reading {
        public var timeline = CaptureTimeline()
        /// The decoder's output; nil for long captures.
        public var summary: String?
        /// What has crossed a bridge.
        var crossings: [ExpectedCrossing] = []

        public init() {}
    }

    /// Reads captures with keys.
    public static func read(_ paths: [String], keys: [String], clusters: [String]) throws -> Reading {
        var reading = Reading()
        var text = TextBuffer()
        let bridge = BridgeCheck()
        try CaptureReading.forEachPacket(of: paths, keys: keys, clusters: clusters) { packet in
            reading.timeline.record(packet)
            bridge.record(packet)
            if reading.timeline.packets <= summaryLimit { TextRenderer().append(packet, to: &text) }
        }
        if reading.timeline.packets <= summaryLimit { reading.summary = String(decoding: text.bytes, as: UTF8.self) }
        reading.crossings = bridge.draft()
        return reading
    }

    /// Reads the captures of a fixture.
    public static func read(_ fixture: Fixture) throws -> Reading {
        try read(
            fixture.settings.captures.map(fixture.path(of:)),
            keys: fixture.settings.keys.map(fixture.path(of:)),
            clusters: fixture.settings.clusters
        )
    }

    /// The expectations from the daemons' reports and from the packet counts on the captures' page; nil if there are
    /// neither.
    public func expectations(_ settings: FixtureSettings, _ timeline: CaptureTimeline, directory: String) throws
        -> Expectations?
    {
        guard !settings.reports.isEmpty || hasCounts(settings) else { return nil }
        let files = Fixture(
            name: "",
            directory: directory,
            settings: settings,
            capturesDirectory: catalogue.capturesDirectory
        )
        var report = DaemonReport()
        var sources: [String] = []
        for name in settings.reports {
            let text = try LibraryFile.text(files.path(of: name))
            sources.append("captures/\(name)")
            if name.contains(".status.") {
                report.add(StatusReport.read(text, origin: timeline.firstTime))
            } else if name.hasSuffix(".log") || name.hasSuffix(".log.gz") {
                report.add(KernelReport.read(text, origin: timeline.firstTime))
            } else {
                report.add(TruthReport.read(text, origin: timeline.firstTime, nodes: settings.nodes))
            }
        }
        var expected = Expectations()
        expected.packets = timeline.packets
        if let page = settings.provenance.page {
            let table = CapturePage(try LibraryFile.text("\(catalogue.directory)/\(page)"))
            for capture in settings.captures.map(Self.captureName) {
                report.departures += table.departures(of: capture, origin: timeline.firstTime)
            }
            if let counts = Self.counts(settings.captures.map(Self.captureName), table) {
                expected.packets = counts.packets
                expected.messages = counts.messages
                expected.malformed = counts.malformed
            }
            sources.append(page)
        }
        expected.source = sources.joined(separator: ", ")
        // The packets cannot confirm reports from before the first packet or after the last.
        let end = timeline.duration
        expected.views = report.views.filter { $0.at >= 0 && $0.at <= end }
        expected.formations = report.formations
        expected.incompleteLogs = report.incompleteLogs.sorted()
        expected.departures = report.departures.filter { $0.at >= 0 && $0.at <= end }.sorted {
            ($0.at, $0.node) < ($1.at, $1.node)
        }
        expected.receptions = report.receptions.filter { !$0.messages.isEmpty }.map { reception in
            var marked = reception
            if settings.skips["deliveries"] == nil {
                marked.uncaptured = DeliveryCheck.uncaptured(reception.messages, timeline.messages(for: reception))
            }
            return marked
        }
        return expected
    }

    private func hasCounts(_ settings: FixtureSettings) -> Bool {
        guard let page = settings.provenance.page, let text = try? LibraryFile.text("\(catalogue.directory)/\(page)")
        else { return false }
        return Self.counts(settings.captures.map(Self.captureName), CapturePage(text)) != nil
    }

    private static func counts(_ captures: [String], _ page: CapturePage) -> CapturePage.Counts? {
        var sum: CapturePage.Counts?
        for capture in captures {
            guard let counts = page.counts(of: capture) else { return nil }
            guard var total = sum else {
                sum = counts
                continue
            }
            total.packets += counts.packets
            total.malformed += counts.malformed
            // The total has counts by message only if every capture has them.
            let isCounted = !counts.messages.isEmpty && !total.messages.isEmpty
            total.messages = isCounted ? total.messages.merging(counts.messages) { $0 + $1 } : [:]
            sum = total
        }
        return sum
    }

    /// `02-join3-k.pcap` of `cman/02-join3-k.pcap.gz`.
    static func captureName(_ path: String) -> String {
        let file = path.split(separator: "/").last.map(String.init) ?? path
        return file.hasSuffix(".gz") ? String(file.dropLast(3)) : file
    }

    /// Writes the files of the fixture `name`. An existing fixture is refused unless `replaces`.
    public func write(
        _ name: String,
        _ settings: FixtureSettings,
        _ expected: Expectations,
        summary: String?,
        replaces: Bool = false
    )
        throws
    {
        let directory = "\(catalogue.fixturesDirectory)/\(name)"
        if !replaces, FileManager.default.fileExists(atPath: directory) {
            throw FixtureError(directory, "already exists; choose another name, or remove it first")
        }
        try LibraryFile.write(settings.yaml, to: "\(directory)/fixture.yaml")
        try LibraryFile.write(expected.yaml, to: "\(directory)/expected.yaml")
        if let summary { try LibraryFile.write(summary, to: "\(directory)/summary.txt") }
    }

    /// Regenerates the files of `fixture` from its reports, the decoder and the capture.
    public func refresh(_ fixture: Fixture) throws {
        let settings = fixture.settings
        let reading = try Self.read(fixture)
        // Without a report, keep the values that have been confirmed.
        var expected =
            try expectations(settings, reading.timeline, directory: fixture.directory) ?? fixture.expectations()
        if let earlier = try? fixture.expectations() { expected.behaviour = earlier.behaviour }
        // A fixture without counts must not get a summary either.
        try write(
            fixture.name,
            settings,
            expected,
            summary: expected.packets > 0 ? reading.summary : nil,
            replaces: true
        )
        // The exercised requirements can be determined only after the other files are written.
        guard let requirements = try catalogue.requirements() else { return }
        let verifier = FixtureVerifier(requirements: requirements)
        var renewed = settings
        renewed.requirements = verifier.verify(try catalogue.fixture(fixture.name)).requirements
        try LibraryFile.write(renewed.yaml, to: "\(fixture.directory)/fixture.yaml")
    }
}
