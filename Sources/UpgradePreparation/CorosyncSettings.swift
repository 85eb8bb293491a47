import Configuration
import Reporting
import TotemWire

/// What corosync takes from the sections of a corosync.conf: one value for each path, e.g. `totem.token`. Sections with the same name are one
/// to it, and of two equal keys the later one counts (coroparse.c:581@cs3, main_config_parser_cb).
struct CorosyncSettings: Sendable {
    typealias Entry = CorosyncSection.Entry

    /// What there can be several of: a node, an interface.
    struct Group: Sendable {
        /// By key.
        var values: [String: Entry] = [:]
        /// The sections that it stands in, usually one.
        var sections: [CorosyncSection] = []

        fileprivate mutating func add(_ section: CorosyncSection) {
            for entry in section.entries { values[entry.key] = entry }
            sections.append(section)
        }
    }

    /// The file as it was written.
    let root: CorosyncSection
    /// Whose file it is.
    let generation: TotemGeneration
    /// The file itself.
    let place: ConfigurationPlace
    /// By path, without nodes and interfaces.
    private(set) var values: [String: Entry] = [:]
    /// The nodes of the nodelist. The daemon counts them anew in every section `nodelist`, so that a second one overwrites the first.
    private(set) var nodes: [Group] = []
    /// `totem.interface` by `ringnumber`, which corosync 3 calls `linknumber`.
    private(set) var interfaces: [Int: Group] = [:]

    /// Reads the text of a corosync.conf of `generation`; `file` is for messages.
    init(text: String, file: String, generation: TotemGeneration) throws(ConfigurationError) {
        root = try CorosyncSection.parse(text, file: file, generation: generation)
        self.generation = generation
        place = ConfigurationPlace(file: file)
        try add(root, path: "")
        guard root.sections.contains(where: { $0.name == "totem" }) else {
            let similar = root.sections.first { $0.name.lowercased() == "totem" }
            throw ConfigurationError(
                similar?.place ?? place,
                similar.map { "section \($0.name) is not totem to corosync" } ?? "has no totem section",
                remedy: similar == nil ? "name the corosync.conf of the cluster" : "write it in lower case"
            )
        }
    }

    private mutating func add(_ section: CorosyncSection, path: String) throws(ConfigurationError) {
        for entry in section.entries { values[path + entry.key] = entry }
        var position = 0
        for inner in section.sections {
            switch path + inner.name {
            case "nodelist.node":
                if nodes.count == position { nodes.append(Group()) }
                nodes[position].add(inner)
                position += 1
            case "totem.interface":
                let key = generation < .corosync3 ? "ringnumber" : "linknumber"
                let number = try inner.entries.last { $0.key == key }.map(Self.number) ?? 0
                interfaces[Int(number), default: Group()].add(inner)
            default: try add(inner, path: "\(path)\(inner.name).")
            }
        }
    }

    subscript(_ path: String) -> Entry? { values[path] }

    /// Everything within a section, by path.
    func entries(of section: String) -> [String: Entry] { values.filter { $0.key.hasPrefix("\(section).") } }

    /// The number at `path`; nil where there is none.
    func number(_ path: String) throws(ConfigurationError) -> UInt32? { try values[path].map(Self.number) }

    /// The number that `entry` holds; both generations refuse to start with anything else.
    static func number(_ entry: Entry) throws(ConfigurationError) -> UInt32 {
        guard let number = UInt32(entry.value) else {
            throw ConfigurationError(
                entry.place,
                "\(entry.key): \(entry.value) is no number",
                remedy: "mend it; a comment needs a line of its own"
            )
        }
        return number
    }
}
