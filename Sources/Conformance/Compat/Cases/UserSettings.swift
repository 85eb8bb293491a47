import Configuration
import FoundationEssentials
import TotemWire

/// What the profile `config` takes from a user's corosync.conf. The laboratory supplies the nodes and the key.
package struct UserSettings: Sendable, Hashable {
    /// A setting that no node gets.
    struct Unused: Sendable, Hashable {
        /// Such as `quorum.two_node`. The value may be a secret.
        var name: String
        var reason: String

        var text: String { "\(name) is not used, because \(reason)" }
    }

    /// Absolute.
    let path: String
    private(set) var unused: [Unused] = []
    private(set) var links = 1
    private var totem: [Setting] = []
    private var interfaces: [[Setting]] = []
    private var system: [Setting] = []

    private struct Setting: Sendable, Hashable {
        var key: String
        var value: String

        var line: String { "\(key): \(value)" }
    }

    /// `KNET_MAX_LINK`.
    private static let mostLinks = 8
    /// A longer one would make each case take hours.
    private static let longestTimeout = 300_000
    /// The token timeout of the other profiles, in milliseconds.
    static let usualToken = 3000

    package init(contentsOf path: String) throws {
        try self.init(text: ConfigurationFile.text(of: path), path: URL(fileURLWithPath: path).path)
    }

    package init(text: String, path: String) throws {
        self.path = path
        let file = try CorosyncSection.parse(text, file: path)
        guard file.section("totem") != nil else {
            throw CompatError("\(path) has no totem section; pass a corosync.conf to --config")
        }
        for entry in file.entries { leaveOut(entry.key, "it is in no section") }
        for section in file.sections {
            switch section.name {
            case "totem": try readTotem(section)
            case "nodelist": readNodes(section)
            case "quorum":
                let names = section.entries.map(\.key).filter { $0 != "provider" } + section.sections.map(\.name)
                for name in names { leaveOut("quorum.\(name)", "the cases set the quorum options themselves") }
            case "system":
                for entry in section.entries {
                    if entry.key == "allow_knet_handle_fallback" {
                        system.append(Setting(key: entry.key, value: entry.value))
                    } else {
                        leaveOut("system.\(entry.key)", "it concerns the host, and not the other nodes")
                    }
                }
            case "logging": leaveOut("logging", "the laboratory reads the daemons' logs")
            // `resources` could open this machine's watchdog.
            default: leaveOut(section.name, "it concerns the host, and not the other nodes")
            }
        }
    }

    /// The effective value of a key in the totem section.
    subscript(key: String) -> String? { totem.last { $0.key == key }?.value }

    var token: Int { self["token"].flatMap { Int($0) } ?? Self.usualToken }

    /// By how many milliseconds the loss of a node takes longer than with the other profiles.
    var extraDelay: Int {
        let consensus = self["consensus"].flatMap { Int($0) } ?? token * 6 / 5
        return max(0, token + consensus - Self.usualToken * 11 / 5)
    }

    var compresses: Bool { self["knet_compression_model"].map { $0 != "none" } == true }

    var hasKey: Bool {
        self["secauth"] == "on" || self["crypto_hash"].map { $0 != "none" } == true
    }

    /// The content of the totem section, without indentation. `network` gives the address of a link's network.
    func totemLines(network: (Int) -> String) -> [String] {
        let sections = interfaces.flatMap { settings in
            let link = settings.last { Self.linkKeys.contains($0.key) }.flatMap { Int($0.value) } ?? 0
            let lines = settings.map { $0.key == "bindnetaddr" ? "bindnetaddr: \(network(link))" : $0.line }
            return ["interface {"] + lines.map { "    " + $0 } + ["}"]
        }
        return totem.map(\.line) + sections
    }

    var systemLines: [String] { system.map(\.line) }

    private static let linkKeys = ["linknumber", "ringnumber"]

    private mutating func leaveOut(_ name: String, _ reason: String) {
        if !unused.contains(where: { $0.name == name }) { unused.append(Unused(name: name, reason: reason)) }
    }

    private mutating func readTotem(_ section: CorosyncSection) throws {
        for entry in section.entries {
            let name = "totem.\(entry.key)"
            switch entry.key {
            case "key", "keyfile": leaveOut(name, "the laboratory supplies the key")
            case "nodeid": leaveOut(name, "the laboratory supplies the nodes")
            case "config_version": leaveOut(name, "the cases set it themselves")
            case "ip_version" where entry.value == "ipv6": leaveOut(name, "the laboratory's nodes have only IPv4")
            case "token", "consensus":
                guard let value = Int(entry.value), (1...Self.longestTimeout).contains(value) else {
                    let remedy = "use a number of milliseconds up to \(Self.longestTimeout)"
                    throw ConfigurationError(entry.place, "compat cannot wait for this \(entry.key)", remedy: remedy)
                }
                fallthrough
            default: totem.append(Setting(key: entry.key, value: entry.value))
            }
        }
        for inner in section.sections {
            guard inner.name == "interface" else {
                leaveOut("totem.\(inner.name)", "corosync has no such section")
                continue
            }
            for member in inner.sections {
                leaveOut("totem.interface.\(member.name)", "the laboratory supplies the nodes")
            }
            var settings: [Setting] = []
            for entry in inner.entries {
                let name = "totem.interface.\(entry.key)"
                if entry.key == "knet_transport", entry.value != "udp" {
                    leaveOut(name, "the laboratory's faults concern only UDP")
                } else if entry.key == "mcastaddr", entry.value.contains(":") {
                    leaveOut(name, "the laboratory's nodes have only IPv4")
                } else {
                    if Self.linkKeys.contains(entry.key) { addLink(Int(entry.value)) }
                    settings.append(Setting(key: entry.key, value: entry.value))
                }
            }
            interfaces.append(settings)
        }
    }

    private mutating func readNodes(_ section: CorosyncSection) {
        for entry in section.sections.flatMap(\.entries) where !["name", "nodeid"].contains(entry.key) {
            if let match = entry.key.wholeMatch(of: /ring([0-9])_addr/) {
                addLink(Int(match.1))
            } else if entry.key != "quorum_votes" || entry.value != "1" {
                leaveOut("nodelist.node.\(entry.key)", "the laboratory supplies the nodes")
            }
        }
    }

    private mutating func addLink(_ number: Int?) {
        if let number, (0..<Self.mostLinks).contains(number) { links = max(links, number + 1) }
    }
}
