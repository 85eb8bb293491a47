import TotemSecurity
import TotemWire

/// Encryption and authentication.
extension CorosyncConfReader {
    mutating func readSecurity() {
        var settings = SecuritySettings()
        // `secauth` is on by default before corosync 3, and off by default since (docs/protocol/totem-security.md).
        settings.isOn = totem.value("secauth").map { generation == .corosync3 ? $0.value == "on" : $0.value != "off" }
        if generation == .corosync2 || isOverKnet {
            let ciphers = SecurityCipher.allCases.filter { $0 != .sober128 }
            let cipher = choice("crypto_cipher", in: totem, ciphers.map { "\($0.name)" })
            let hash = choice("crypto_hash", in: totem, SecurityHash.allCases.map { "\($0.name)" })
            settings.cipher = ciphers.first { "\($0.name)" == cipher }
            settings.hash = SecurityHash.allCases.first { "\($0.name)" == hash }
        }
        settings.usesNSS = totem.value("crypto_type")?.value == "nss" && totem.value("crypto_accept")?.value == "new"
        settings.keyFile = totem.value("keyfile")?.value
        conf.security = settings
        if let entry = totem.value("key"), conf.usesInlineKey { conf.unread.append(conf.refusal(ofInlineKey: entry)) }
    }
}

extension CorosyncConf {
    /// The daemons prefer `keyfile` to `key`, and `key` to the default key file (totemconfig.c:1549@ne).
    fileprivate var usesInlineKey: Bool { protection != nil && security.keyFile == nil }

    /// The error for a `key:` line. It never quotes the value.
    package func refusal(ofInlineKey entry: Entry) -> ConfigurationError {
        let replacement =
            "create a key file with `corosync-keygen`, copy it to all nodes, remove the line everywhere, "
            + "and restart corosync on all nodes "
            + "together, with Pacemaker in maintenance-mode"
        return ConfigurationError(
            entry.place,
            "holds a secret key, and Ringbridge reads keys only from key files",
            remedy: usesInlineKey ? replacement : "remove the line; corosync does not use it"
        )
    }
}
