import EngineKit
import TotemNode
import TotemSecurity
import TotemWire

/// What corosync.conf says against the failure of a network, and against strangers.
extension CorosyncConfReader {
    func readRedundantRing(_ totem: CorosyncSection, into conf: inout CorosyncConf) throws(ConfigurationError) {
        var mode = RedundantRingMode.none
        let entry = totem.value("rrp_mode")
        if let entry, generation != .corosync3 {
            guard let found = RedundantRingMode(rawValue: entry.value) else {
                throw ConfigurationError(entry.place, "rrp_mode: \(entry.value) is unknown", remedy: "write none, passive or active")
            }
            mode = found
        }
        guard mode != .none || conf.networks.count == 1 || isOverKnet else {
            throw ConfigurationError(
                entry?.place ?? totem.place,
                "has two networks and no rrp_mode",
                remedy: "write rrp_mode: passive or rrp_mode: active"
            )
        }
        var ring = RedundantRingConfiguration(nodeID: 0, mode: mode, generation: generation, tokenRetransmit: conf.timers.tokenRetransmit)
        ring.interfaceCount = conf.networks.count
        let lowest = Int64(RedundantRingConfiguration.lowestThreshold(of: generation))
        if let entry = totem.value("rrp_problem_count_threshold") {
            ring.problemCountThreshold = Int(try number(entry, lowest...1_000_000))
            ring.multicastProblemCountThreshold = ring.problemCountThreshold * (generation <= .openais080 ? 1 : 10)
        }
        if generation > .openais080, let entry = totem.value("rrp_problem_count_mcast_threshold") {
            ring.multicastProblemCountThreshold = Int(try number(entry, lowest...10_000_000))
        }
        if let entry = totem.value("rrp_token_expired_timeout") { ring.tokenExpired = try milliseconds(entry) }
        if let entry = totem.value("rrp_problem_count_timeout") { ring.problemCountTimeout = try milliseconds(entry) }
        if ring.autorecoveryCheck != nil, let entry = totem.value("rrp_autorecovery_check_timeout") {
            ring.autorecoveryCheck = try milliseconds(entry)
        }
        conf.redundantRing = ring
    }

    func readSecurity(_ totem: CorosyncSection) throws(ConfigurationError) -> SecuritySettings {
        var settings = SecuritySettings()
        // It is on unless it is off (docs/protocol/totem-security.md).
        settings.isOn = totem.value("secauth").map { $0.value != "off" }
        let hasCiphers = generation == .corosync2 || isOverKnet
        if let entry = totem.value("crypto_cipher"), hasCiphers {
            guard let cipher = SecurityCipher.allCases.first(where: { $0.name.description == entry.value && $0 != .sober128 }) else {
                throw ConfigurationError(
                    entry.place,
                    "crypto_cipher: \(entry.value) is unknown",
                    remedy: "write none, aes128, aes192 or aes256"
                )
            }
            settings.cipher = cipher
        }
        if let entry = totem.value("crypto_hash"), hasCiphers {
            guard let hash = SecurityHash.allCases.first(where: { $0.name.description == entry.value }) else {
                throw ConfigurationError(entry.place, "crypto_hash: \(entry.value) is unknown", remedy: "write none, md5, sha1 or sha256")
            }
            settings.hash = hash
        }
        settings.usesNSS = totem.value("crypto_type")?.value == "nss" && totem.value("crypto_accept")?.value == "new"
        settings.keyFile = totem.value("keyfile")?.value
        // The daemons prefer `keyfile` to `key`, and `key` to the default key file (totemconfig.c:1549@ne).
        let needsKey = settings.scheme(of: generation, over: isOverKnet ? .knet : .udpu)?.needsKey ?? false
        if let entry = totem.value("key"), needsKey, settings.keyFile == nil { throw entry.inlineKeyRefusal(isInUse: true) }
        return settings
    }
}

extension CorosyncSection.Entry {
    /// The refusal of this `key:` line, which never quotes its value. `isInUse` tells whether the daemon encrypts with it.
    package func inlineKeyRefusal(isInUse: Bool) -> ConfigurationError {
        let replacement =
            "create a key file with `corosync-keygen`, copy it to all nodes, remove the line everywhere, and restart corosync on all nodes "
            + "together, with Pacemaker in maintenance-mode"
        return ConfigurationError(
            place,
            "holds a secret key, and Ringbridge takes keys only from key files",
            remedy: isInUse ? replacement : "remove the line; corosync does not use it"
        )
    }
}
