import Configuration
import EngineKit
import PreflightKit
import RelayConfiguration
import Reporting
import TotemNode
import TotemSecurity

/// Converts the totem section from corosync 2 to corosync 3.
extension ConversionEditor {
    /// Keys that corosync 3 does not read or need, each with the reason. `rrp_mode` must stay: corosync 3 ignores it,
    /// but dlm_controld reads it from cmap to choose between SCTP and TCP, and all nodes must choose the same.
    private static let obsolete: [(keys: [String], reason: String)] = [
        (["nodeid", "clear_node_high_bit"], "the nodelist has every node's id"),
        (["threads", "vsftype"], "corosync 3 does not use it"),
        (["crypto_type"], "crypto_cipher replaces it"),
        (CorosyncConf.redundantRingKeys, "corosync 3 does not use it; knet monitors its links with its own heartbeats"),
    ]

    static let mtuComment = "While a node has corosync 2: larger packets would need IP fragments."

    mutating func convertTotem() {
        switch transport {
        case .knet:
            set(
                "transport",
                "knet",
                because: "it is corosync 3's default, and a later change would be another migration"
            )
        case .udpu: set("transport", "udpu", because: "the relay does not support multicast on upgraded nodes")
        }
        convertProtection()
        for (keys, reason) in Self.obsolete {
            for key in keys { remove(key, because: reason) }
        }
        // Both versions add the same `token_coefficient` for each node, so the files still agree when the nodelist
        // changes.
        set(
            "token",
            "\(old.baseToken.milliseconds)",
            because: "that is corosync 2's default, and corosync 3 has another"
        )
        set(
            "netmtu",
            "\(old.unfragmentedMTU)",
            comment: Self.mtuComment,
            because:
                """
                packets grow on their way to corosync 2 and must not need IP fragments; \
                remove it when all nodes are upgraded
                """
        )
        convertAddressFamily()
        convertInterfaces()
    }

    /// Without `ip_version`, corosync 2 uses IPv4 (totemconfig.c:483@ne).
    private mutating func convertAddressFamily() {
        guard old["totem.ip_version"] == nil, old.hasHostNames, !old.usesIPv6 else { return }
        set(
            "ip_version",
            "ipv4",
            because: "corosync 2 resolves host names to IPv4, and corosync 3 would try IPv6 first"
        )
    }

    private mutating func convertProtection() {
        let copyKey = "copy the key \(old.keyPath) from an old node to each upgraded node, with mode 0400"
        guard transport == .knet else {
            for key in ["secauth", "crypto_cipher", "crypto_hash", "keyfile"] {
                remove(key, because: "corosync 3 encrypts only with knet")
            }
            guard old.protection != nil else { return }
            note(
                .toDo,
                """
                secure the cluster network: with --udpu, upgraded nodes communicate without encryption or \
                authentication
                """
            )
            return note(.toDo, "\(copyKey): the relay needs it to talk to the old nodes")
        }
        remove("secauth", because: "crypto_cipher and crypto_hash replace it")
        var cipher = SecurityCipher.aes256
        var hash = SecurityHash.sha256
        if let kept = old.protection?.cipher, [.aes128, .aes192].contains(kept) { cipher = kept }
        if let kept = old.protection?.hash, kept.digestSize > hash.digestSize { hash = kept }
        set("crypto_cipher", "\(cipher.name)", because: "upgraded nodes encrypt their packets with AES")
        set("crypto_hash", "\(hash.name)", because: "upgraded nodes authenticate their packets with SHA-256 or better")
        let makeKey =
            """
            unless the cluster has a key, create one with `corosync-keygen -k \(old.keyPath)`, \
            and copy it to all nodes, with mode 0400
            """
        note(.toDo, old.protection == nil ? makeKey : copyKey)
    }

    /// One link for each ring, all on one port that the old nodes do not use.
    private mutating func convertInterfaces() {
        let port = old.freePort
        let kept = old.interfaces[0]?.last
        for (ring, sections) in old.interfaces.sorted(by: { $0.key < $1.key }) {
            for section in ring == 0 ? sections.dropLast() : sections[...] {
                lines.remove(section)
                let reason =
                    ring == 0
                    ? "a later one is for the same ring" : hasTwoLinks ? "link 1 replaces it" : "udpu has only one ring"
                note(.removed, section.place, "the interface section of ring \(ring), because \(reason)")
            }
        }
        if let kept {
            for entry in kept.entries where CorosyncConf.interfaceKeys.contains(entry.key) {
                switch entry.key {
                case "ringnumber", "linknumber", "mcastport": lines.remove(entry.place)
                case "bindnetaddr": remove(entry.line, at: entry.place, because: "the nodelist has the addresses")
                default: remove(entry.line, at: entry.place, because: "upgraded nodes do not use multicast")
                }
            }
            for section in kept.sections where section.name == "member" { lines.remove(section) }
            lines.add(["linknumber: 0", "mcastport: \(port)"], to: kept)
        } else {
            addToTotem(["interface {", "    linknumber: 0", "    mcastport: \(port)", "}"])
        }
        let oldPorts = ClusterPorts.list(old.networks)
        note(
            .changed,
            kept?.place ?? old.file,
            "mcastport is now \(port), because the old nodes keep using \(oldPorts) during the upgrade"
        )
        if hasTwoLinks { addSecondLink(port: port) }
        let range =
            ClusterPorts.open.contains(port + 1)
            ? "; `firewall-cmd \(ClusterPorts.firewalldOption)` opens the usual range" : ""
        note(
            .toDo,
            """
            open UDP ports \(port) (corosync 3) and \(port + 1) (relay) between all nodes, \
            in addition to \(oldPorts)\(range)
            """
        )
    }

    private mutating func addSecondLink(port: UInt16) {
        let isActive = old.redundantRing.mode == .active
        // corosync 2 ignores a `link_mode` in the old file, so it must not take effect now.
        if isActive || old["totem.link_mode"] != nil {
            set("link_mode", isActive ? "active" : "passive", because: "it is knet's equivalent of rrp_mode")
        }
        addToTotem(["interface {", "    linknumber: 1", "    mcastport: \(port)", "}"])
        note(
            .changed,
            """
            ring 1 becomes link 1 of knet, which \
            \(isActive ? "sends over both links" : "switches to it when link 0 fails")
            """
        )
    }
}
