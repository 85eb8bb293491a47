internal import Captures
internal import Crossing
internal import Dissection
internal import Fixtures
public import FoundationEssentials
internal import TotemSecurity

/// A capture of a cluster's traffic, in any format that `ringbridge decode` reads.
///
/// It keeps only the paths. Each method reads the files again, and throws if one cannot be read to its end.
public struct Capture: Sendable {
    let paths: [String]
    let keys: [String]
    let clusters: [String]

    /// A report lists at most this many mistakes of a bridge.
    private static let faultLimit = 100

    /// Several files are merged by time. `keys` are the paths of authkey files, and `clusters` are the names from which
    /// cman derives its default keys.
    public init(_ paths: [String], keys: [String] = [], clusters: [String] = []) {
        self.paths = paths
        self.keys = keys
        self.clusters = clusters
    }

    /// The same, with the paths as arguments.
    public init(_ paths: String..., keys: [String] = [], clusters: [String] = []) {
        self.init(paths, keys: keys, clusters: clusters)
    }

    /// The same, with file URLs.
    public init(_ files: [URL], keys: [URL] = [], clusters: [String] = []) {
        // Any other URL stays whole, so that the error names it, and no local file is read in its place.
        func path(of url: URL) -> String { url.isFileURL ? url.path : url.absoluteString }
        self.init(files.map(path), keys: keys.map(path), clusters: clusters)
    }

    /// One file, such as a resource of a test's bundle.
    public init(_ file: URL, keys: [URL] = [], clusters: [String] = []) {
        self.init([file], keys: keys, clusters: clusters)
    }

    /// The packets that match a display filter, or else all. They are all in memory, so use
    /// ``forEachPacket(matching:_:)`` for a large capture.
    public func packets(matching filter: String? = nil) throws -> [Packet] {
        var packets: [Packet] = []
        try forEachPacket(matching: filter) { packets.append($0) }
        return packets
    }

    /// Calls `body` with each packet that matches a display filter, or else with all. Its memory is bounded.
    ///
    /// It throws if no key decrypts any of the encrypted packets, or if there is a filter and the snap length has cut
    /// packets short. A filter could otherwise miss what was sent.
    public func forEachPacket(matching filter: String? = nil, _ body: (Packet) throws -> Void) throws {
        var test = try filter.map { try DisplayFilter($0, catalogue: Packet.catalogue) }
        var values = NamedValues(Packet.catalogue)
        var encrypted = 0
        var hasDecrypted = false
        var truncated = 0
        var payloads = PayloadReader()
        try dissect(selecting: values.selection) { frame, packet in
            if packet.message.isEqual(to: "encrypted") {
                encrypted += 1
            } else if packet.envelope != nil {
                hasDecrypted = true
            }
            if packet.isCut { truncated += 1 }
            // It has to see every IP fragment, whether or not that matches.
            payloads.advance(to: frame)
            guard test?.admits(packet) != false else { return }
            let (payload, plaintext) = payloads.bytes(of: frame, packet)
            try body(Packet(packet, values: values.values(in: packet), payload: payload, plaintext: plaintext))
        }
        guard truncated == 0 || filter == nil else {
            throw UsageError("the snap length has cut \(truncated) packets short; capture whole ones, or use no filter")
        }
        guard encrypted == 0 || hasDecrypted else {
            throw UsageError(
                "\(encrypted) packets are encrypted, and no key fits; pass the cluster's authkey in `keys`"
            )
        }
    }

    /// Checks that all messages and changes of membership have crossed the bridge whose two sides the capture shows.
    public func crossing() throws -> Report {
        let offsets = paths.count > 1 ? ClockAlignment.offsets(of: paths) : []
        let check = CrossingCheck(clockOffsets: offsets)
        var faults: [String] = []
        check.onPassage = { if $0.outcome.isFault, faults.count < Self.faultLimit { faults.append($0.text) } }
        try dissect(offsets: offsets) { _, packet in check.process(packet) }
        check.finish()
        let summary = check.summary
        let text = (faults + summary.lines).joined(separator: "\n")
        return switch summary.verdict {
        case .good: Report(verdict: .good, failures: [], description: text)
        case .bad: Report(verdict: .bad, failures: faults + [summary.conclusion], description: text)
        case .notChecked:
            Report(verdict: .notChecked, failures: [summary.conclusion] + summary.notes, description: text)
        }
    }

    private func dissect(
        selecting selection: FieldSelection? = nil,
        offsets: [Int64?] = [],
        _ body: (CapturedPacket, Dissection) throws -> Void
    ) throws {
        guard !paths.isEmpty else { throw UsageError("the capture has no file; name at least one") }
        let sources = try paths.enumerated().map { index, path -> any PacketSource in
            let reader = try PacketReader(path: path)
            let offset = index < offsets.count ? offsets[index] ?? 0 : 0
            return offset == 0 ? reader : AlignedPackets(reader, offset: offset)
        }
        let source = MergedPackets(sources)
        let loaded = try CaptureReading.loadKeys(keys) + clusters.map { SecurityKey(clusterName: $0) }
        var dissector = PacketDissector(source: source, keys: loaded)
        dissector.interest.formUnion(CrossingCheck.interest.union(DecryptedFrames.interest))
        dissector.selection = selection
        let dissection = Dissection()
        while let packet = try source.next() {
            dissector.dissect(packet, into: dissection)
            try body(packet, dissection)
        }
    }
}

/// A mistake in a test, with its remedy.
struct UsageError: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}
