import EngineKit
import Reporting
import TotemNode
import TotemWire

/// The only interpreter of corosync.conf. It continues after an error, so that all errors are reported at once.
struct CorosyncConfReader {
    typealias Entry = CorosyncSection.Entry

    /// The file, with sections of the same name merged if the daemon does so.
    let root: CorosyncSection
    let totem: CorosyncSection
    let generation: TotemGeneration
    var conf: CorosyncConf
    /// Whether there is text in place of a number.
    private var isMalformed = false

    private static let knownSections: Set<String> = [
        "totem", "nodelist", "quorum", "logging", "system", "resources", "uidgid", "nozzle", "service", "aisexec",
        "amf", "event",
    ]

    static func read(
        _ file: CorosyncSection,
        _ generation: TotemGeneration,
        _ knownIDs: [String: UInt32]? = nil
    ) throws(ConfigurationError) -> CorosyncConf {
        var reader = try CorosyncConfReader(file, generation)
        reader.readNodes(knownIDs)
        reader.readQuorum()
        reader.conf.unreadMembership = reader.conf.unread
        reader.readTotem()
        reader.readNetworks()
        reader.readRedundantRing()
        reader.readSecurity()
        if reader.isOverKnet { reader.readKnet() }
        reader.checkAsDaemon()
        reader.warnOfSections(in: reader.root, path: "", besides: knownSections)
        if reader.isMalformed { try reader.conf.refuseFaults() }
        return reader.conf
    }

    private init(_ file: CorosyncSection, _ generation: TotemGeneration) throws(ConfigurationError) {
        // Before corosync 2, sections of the same name stay apart, and the first one counts.
        let root = generation < .corosync2 ? file : file.merged
        guard let totem = root.section("totem") else {
            if let similar = root.sections.first(where: { $0.name.lowercased() == "totem" }) {
                let problem = "has a section \(similar.name) instead of totem, and section names are case-sensitive"
                throw ConfigurationError(similar.place, problem, remedy: "write it in lower case")
            }
            let place = ConfigurationPlace(file: file.place.file)
            throw ConfigurationError(place, "has no totem section", remedy: "pass the cluster's corosync.conf")
        }
        self.root = root
        self.totem = totem
        self.generation = generation
        let (transport, fault) = Self.transport(totem.value("transport"), generation)
        conf = CorosyncConf(generation: generation, transport: transport, place: totem.place)
        conf.root = file
        conf.entries = root.entriesByPath
        conf.unread = fault.map { [$0] } ?? []
    }

    var isOverKnet: Bool { conf.transport == .knet }

    private static func transport(_ entry: Entry?, _ generation: TotemGeneration) -> (
        CorosyncConf.Transport, ConfigurationError?
    ) {
        guard let entry else { return (generation == .corosync3 ? .knet : .udp, nil) }
        let known: [CorosyncConf.Transport] =
            generation == .corosync3 ? [.knet, .udpu, .udp] : generation > .openais080 ? [.udpu, .udp] : [.udp]
        if let transport = known.first(where: { $0.rawValue == entry.value }) { return (transport, nil) }
        let names = known.map(\.rawValue)
        var problem = "\(entry.line) is not a transport of \(generation.name)\(entry.hint(names))"
        var remedy = "use \(Phrase.list(names, conjunction: "or"))"
        if entry.value == "iba" {
            problem = "transport: iba (RDMA) is not supported by Ringbridge"
            remedy += "; changing the transport needs a restart of corosync on all nodes together"
        } else if entry.value == "knet" {
            problem =
                "transport: knet exists only in corosync 3, but this is expected to be a file of \(generation.name)"
            remedy = "pass the file of the nodes that run \(generation.name)"
        } else if generation == .corosync2 {
            // The daemon silently falls back to multicast (totemconfig.c:1279@ne).
            problem += ", so running nodes use multicast"
            remedy =
                """
                write transport: udp, which is what they use; changing to udpu needs a restart of corosync on all \
                nodes together
                """
        }
        return (.udpu, ConfigurationError(entry.place, problem, remedy: remedy))
    }

    /// The number of `key`; nil if it is missing or faulty. As in the daemons, every line must hold a number, and the
    /// last one counts.
    mutating func number(
        _ key: String,
        in section: CorosyncSection,
        _ range: ClosedRange<Int64>,
        zeroIsDefault: Bool = false
    ) -> Int64? {
        let entries = section.entries.filter { $0.key == key }
        let malformed = entries.first { UInt64($0.value) == nil && Int64($0.value) != 0 }
        guard let entry = malformed ?? entries.last, !zeroIsDefault || entry.value != "0" else { return nil }
        if let number = Int64(entry.value), range.contains(number) { return number }
        if malformed != nil { isMalformed = true }
        let needed = range == 0...1 ? "0 or 1" : "a whole number from \(range.lowerBound) to \(range.upperBound)"
        let problem = malformed == nil ? "is out of range" : "is not a valid number\(entry.hint())"
        unread(entry.place, "\(entry.line) \(problem)", "write \(needed)")
        return nil
    }

    mutating func milliseconds(_ key: String, in section: CorosyncSection, zeroIsDefault: Bool = false) -> Interval? {
        number(key, in: section, 1...3_600_000, zeroIsDefault: zeroIsDefault).map { .milliseconds($0) }
    }

    /// The value of `key` if it is one of `values`; nil if it is missing or faulty.
    mutating func choice(_ key: String, in section: CorosyncSection, _ values: [String]) -> String? {
        guard let entry = section.value(key) else { return nil }
        if values.contains(entry.value) { return entry.value }
        unread(
            entry.place,
            "\(entry.line) is not a supported value\(entry.hint(values))",
            "use \(Phrase.list(values, conjunction: "or"))"
        )
        return nil
    }

    /// Records an error that leaves a value unknown.
    mutating func unread(_ place: ConfigurationPlace, _ problem: String, _ remedy: String) {
        conf.unread.append(ConfigurationError(place, problem, remedy: remedy))
    }

    /// Records an error in values that are known.
    mutating func conflict(_ place: ConfigurationPlace, _ problem: String, _ remedy: String) {
        conf.conflicts.append(ConfigurationError(place, problem, remedy: remedy))
    }

    mutating func warn(_ place: ConfigurationPlace, _ message: String) {
        conf.warnings.append(ConfigurationWarning(place, message))
    }

    /// Never quotes a value, which could be a secret.
    mutating func warnOfKeys(in section: CorosyncSection, path: String, besides known: Set<String>) {
        for entry in section.entries where !known.contains(entry.key) {
            warn(entry.place, "\(path)\(entry.key) is unknown to Ringbridge and has no effect")
        }
    }

    mutating func warnOfSections(in section: CorosyncSection, path: String, besides known: Set<String>) {
        for inner in section.sections where !known.contains(inner.name) {
            warn(inner.place, "section \(path)\(inner.name) is unknown to Ringbridge and has no effect")
        }
    }
}

extension CorosyncSection.Entry {
    /// `key: value`, for messages.
    package var line: String { "\(key): \(value)" }

    /// The likely cause if the value is not a number or one of `values`, to be appended to a message; otherwise empty.
    package func hint(_ values: [String] = []) -> String {
        if value.contains("#") { return " (a comment needs a line of its own)" }
        if value.contains("\u{A0}") { return " (it contains a non-breaking space)" }
        if value.contains("\"") || value.contains("'") { return " (values take no quotes)" }
        return values.contains(value.lowercased()) ? " (values are case-sensitive)" : ""
    }
}
