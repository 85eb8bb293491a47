import Reporting
import YAMLReading

/// Where a capture comes from.
public struct Provenance: Sendable, Hashable {
    public enum Kind: String, Sendable, Hashable, CaseIterable {
        /// Recorded from running daemons: evidence.
        case recorded
        /// Constructed from the protocol's description. It illustrates the format, but is not evidence.
        case constructed
    }

    public var kind = Kind.recorded
    /// Who recorded it.
    public var by: String?
    /// When it was recorded.
    public var when: String?
    /// The software that ran, with versions.
    public var versions: String?
    /// A page with details, as a path relative to the library's directory.
    public var page: String?

    public init() {}
}

/// A node of a capture.
public struct FixtureNode: Sendable, Hashable {
    /// Its id on the wire.
    public var id: UInt32
    /// Its name in logs.
    public var name: String
    public var addresses: [String]

    public init(id: UInt32, name: String, addresses: [String]) {
        self.id = id
        self.name = name
        self.addresses = addresses
    }
}

/// The content of `fixture.yaml`.
public struct FixtureSettings: Sendable, Hashable {
    /// The capture files, which are merged by time, as paths below the fixture's directory or `captures/`.
    public var captures: [String] = []
    /// The dialect, by its name.
    public var dialect = ""
    /// One line: what it shows.
    public var shows = ""
    public var provenance = Provenance()
    /// The key files that decrypt it, below the fixture's directory or `captures/`.
    public var keys: [String] = []
    /// Names of clusters whose default key opens it.
    public var clusters: [String] = []
    /// The daemons' own reports, below the fixture's directory or `captures/`.
    public var reports: [String] = []
    /// The nodes, with the names that the reports use.
    public var nodes: [FixtureNode] = []
    /// Ids of `docs/protocol/requirements.md` that it exercises.
    public var requirements: [String] = []
    /// Checks that do not apply, with the reason: `views: the capture begins in the middle of a transition`.
    public var skips: [String: String] = [:]

    public init() {}

    /// Reads the text of `fixture.yaml`; `file` names it in errors.
    public init(yaml text: String, file: String) throws {
        let root = try YAMLFile(text: text, path: file)
        try root.allowOnly([
            "captures", "dialect", "shows", "provenance", "keys", "clusters", "reports", "nodes", "requirements",
            "skips",
        ])
        self.init()
        captures = try root.texts("captures") ?? []
        guard !captures.isEmpty else {
            throw root.error("there are none", key: "captures", remedy: "name at least one capture")
        }
        dialect = try root.requiredText("dialect")
        shows = try root.requiredText("shows")
        keys = try root.texts("keys") ?? []
        clusters = try root.texts("clusters") ?? []
        reports = try root.texts("reports") ?? []
        requirements = try root.texts("requirements") ?? []
        for (check, entry) in try root.section("skips")?.entries ?? [] { skips[check] = try entry.requiredText(check) }
        if let section = try root.section("provenance") {
            try section.allowOnly(["kind", "by", "when", "versions", "page"])
            provenance.kind = try section.choice("kind")
            provenance.by = try section.text("by")
            provenance.when = try section.text("when")
            provenance.versions = try section.text("versions")
            provenance.page = try section.text("page")
        } else {
            throw root.error("it is missing", key: "provenance", remedy: "say who recorded it, when, and what ran")
        }
        nodes = try (root.sections("nodes") ?? []).map { node in
            try node.allowOnly(["id", "name", "addresses"])
            return FixtureNode(
                id: try node.requiredNumber("id"),
                name: try node.requiredText("name"),
                addresses: try node.texts("addresses") ?? []
            )
        }
    }

    /// The text of `fixture.yaml`.
    public var yaml: String {
        var text =
            "captures: \(Self.list(captures))\ndialect: \(dialect)\nshows: \(YAMLText.scalar(shows))\nprovenance:\n"
        text += "  kind: \(provenance.kind.rawValue)\n"
        for (key, value) in [
            ("by", provenance.by), ("when", provenance.when), ("versions", provenance.versions),
            ("page", provenance.page),
        ] {
            if let value { text += "  \(key): \(YAMLText.scalar(value))\n" }
        }
        for (key, values) in [("keys", keys), ("clusters", clusters), ("reports", reports)] where !values.isEmpty {
            text += "\(key): \(Self.list(values))\n"
        }
        if !nodes.isEmpty {
            text += "nodes:\n"
            for node in nodes {
                text +=
                    "  - {id: \(node.id), name: \(YAMLText.scalar(node.name)), addresses: \(Self.list(node.addresses))}\n"
            }
        }
        if !skips.isEmpty {
            text += "skips:\n"
            for (check, reason) in skips.sorted(by: { $0.key < $1.key }) {
                text += "  \(check): \(YAMLText.scalar(reason))\n"
            }
        }
        if !requirements.isEmpty {
            text += "requirements:\n  [\n"
            var line = "   "
            for id in requirements {
                if line.count + id.count > 100 {
                    text += line + "\n"
                    line = "   "
                }
                line += " \(id),"
            }
            text += "\(line)\n  ]\n"
        }
        return text
    }

    private static func list(_ texts: [String]) -> String {
        "[\(texts.map(YAMLText.scalar).joined(separator: ", "))]"
    }
}
