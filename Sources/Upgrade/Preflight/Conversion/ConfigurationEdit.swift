import Configuration
import Reporting

/// The changes that `ringbridge upgrade` makes to a corosync.conf besides its conversion. Each takes the text and its
/// parsed form.
package enum ConfigurationEdit {
    /// By node id, the new address, and the name that keeps the node's identity in Pacemaker.
    package typealias Addresses = [UInt32: (address: String, name: String)]

    /// Adds the `defaults` that the totem section lacks.
    package static func addingTotemDefaults(_ defaults: [String: String], to text: String, _ conf: CorosyncConf)
        -> String
    {
        var lines = ConfigurationLines(text)
        for (key, value) in defaults.sorted(by: { $0.key < $1.key }) where conf["totem.\(key)"] == nil {
            if let totem = conf.root.section("totem") { lines.add(["\(key): \(value)"], to: totem) }
        }
        return lines.text
    }

    /// A converted file without the `netmtu` that only the relay needs.
    package static func removingRelayMTU(from text: String, _ conf: CorosyncConf) -> String {
        var lines = ConfigurationLines(text)
        guard let line = conf["totem.netmtu"]?.place.line else { return text }
        lines.replace(line, with: [])
        if line > 1, lines.original[line - 2].contains(ConversionEditor.mtuComment) {
            lines.replace(line - 1, with: [])
        }
        return lines.text
    }

    /// A converted file without the `knet_mtu` that only the bridge needs. Any other value is the administrator's.
    package static func removingKnetMTU(_ value: Int, from text: String, _ conf: CorosyncConf) -> String {
        guard conf["totem.knet_mtu"]?.value == "\(value)", let totem = conf.root.section("totem") else { return text }
        var lines = ConfigurationLines(text)
        lines.set("knet_mtu", nil, in: totem)
        return lines.text
    }

    package static func encrypting(_ text: String, _ conf: CorosyncConf) -> String {
        var lines = ConfigurationLines(text)
        guard let totem = conf.root.section("totem") else { return text }
        if let line = conf["totem.secauth"]?.place.line { lines.replace(line, with: []) }
        for (key, value) in [("crypto_cipher", "aes256"), ("crypto_hash", "sha256")] {
            if let line = conf["totem.\(key)"]?.place.line {
                lines.replace(line, with: ["\(key): \(value)"])
            } else {
                lines.add(["\(key): \(value)"], to: totem)
            }
        }
        return lines.text
    }

    /// Gives each node in `changes`, by its present id, a new id and its name.
    package static func renumbering(
        _ changes: [UInt32: (id: UInt32, name: String)],
        in text: String,
        _ conf: CorosyncConf
    ) -> String {
        var lines = ConfigurationLines(text)
        for (section, node) in zip(conf.nodeSections, conf.nodes) {
            guard let (id, name) = changes[node.id] else { continue }
            lines.set("nodeid", "\(id)", in: section)
            if section.value("name")?.value != name { lines.set("name", name, in: section) }
        }
        return lines.text
    }

    /// The file of a ring that has only the nodes `ids`, with one vote each. With `two_node`, the first stays quorate
    /// while the second joins.
    package static func keeping(_ ids: Set<UInt32>, in text: String, _ conf: CorosyncConf) -> String {
        guard let quorum = conf.root.section("quorum") else { return text }
        var lines = ConfigurationLines(text)
        for (section, node) in zip(conf.nodeSections, conf.nodes) {
            if !ids.contains(node.id) {
                lines.remove(section)
            } else if node.votes != 1 {
                lines.set("quorum_votes", "1", in: section)
            }
        }
        if let device = quorum.section("device") { lines.remove(device) }
        lines.set("expected_votes", nil, in: quorum)
        for key in ["two_node", "wait_for_all"] { lines.set(key, ids.count == 2 ? "1" : nil, in: quorum) }
        return lines.text
    }

    /// Gives one node other votes, and keeps the expected votes.
    package static func settingVotes(_ votes: Int, of id: UInt32, in text: String, _ conf: CorosyncConf) -> String {
        var lines = ConfigurationLines(text)
        for (section, node) in zip(conf.nodeSections, conf.nodes) where node.id == id {
            lines.set("quorum_votes", "\(votes)", in: section)
        }
        if let quorum = conf.root.section("quorum") { lines.set("expected_votes", "\(conf.expectedVotes)", in: quorum) }
        return lines.text
    }

    package static func settingKeyFile(_ path: String, in text: String, _ conf: CorosyncConf) -> String {
        var lines = ConfigurationLines(text)
        if let totem = conf.root.section("totem") { lines.set("keyfile", path, in: totem) }
        return lines.text
    }

    /// The numbers of the knet links.
    package static func links(of conf: CorosyncConf) -> [Int] {
        (0..<8).filter { conf.nodeSections.first?.value("ring\($0)_addr") != nil }
    }

    /// Gives each link in `changes` other addresses, or with nil deletes it. Its `interface` sections go with it,
    /// because corosync refuses settings for a link without addresses.
    package static func relinking(_ changes: [Int: Addresses?], in text: String, _ conf: CorosyncConf) -> String {
        var lines = ConfigurationLines(text)
        for (link, addresses) in changes where addresses == nil {
            for section in conf.interfaces[link] ?? [] { lines.remove(section) }
        }
        let names = changes.values.compactMap(\.self).first ?? [:]
        for section in conf.nodeSections {
            guard let id = section.value("nodeid").flatMap({ UInt32($0.value) }) else { continue }
            for (link, addresses) in changes.sorted(by: { $0.key < $1.key }) {
                lines.set("ring\(link)_addr", addresses?[id]?.address, in: section)
            }
            // With several links corosync needs names, and Pacemaker may have known the node by its old ring0_addr.
            if section.value("name") == nil { lines.set("name", names[id]?.name, in: section) }
        }
        return lines.text
    }
}

extension ConfigurationLines {
    /// Gives `key` one line in `section`, or none.
    fileprivate mutating func set(_ key: String, _ value: String?, in section: CorosyncSection) {
        let line = value.map { ["\(key): \($0)"] } ?? []
        let existing = section.entries.filter { $0.key == key }.compactMap(\.place.line)
        for number in existing { replace(number, with: number == existing.last ? line : []) }
        if existing.isEmpty { add(line, to: section) }
    }
}
