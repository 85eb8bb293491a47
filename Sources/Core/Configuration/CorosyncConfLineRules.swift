import Reporting
import TotemWire

/// The single lines with which corosync does not start. Its parser refuses one even if a later line overrides it
/// (coroparse.c:581@cs3 and coroparse.c:494@ne, main_config_parser_cb).
extension CorosyncConfReader {
    private static let unsigned = 0...Int64(UInt32.max)
    private static let byte = 0...Int64(UInt8.max)

    /// By path.
    private static let ranges: [String: ClosedRange<Int64>] = {
        let totem = [
            "version", "nodeid", "threads", "token", "token_coefficient", "token_retransmit", "token_warning", "hold",
            "token_retransmits_before_loss_const", "join", "send_join", "consensus", "merge", "downcheck",
            "fail_recv_const", "seqno_unchanged_const", "heartbeat_failures_allowed", "max_network_delay",
            "window_size", "max_messages", "miss_count_const", "knet_pmtud_interval", "knet_mtu",
            "knet_compression_threshold", "netmtu",
        ]
        let links = ["knet_ping_interval", "knet_ping_timeout", "knet_ping_precision", "knet_pong_count"]
        let options = [
            "two_node", "expected_votes_tracking", "allow_downscale", "wait_for_all", "auto_tie_breaker",
            "last_man_standing",
        ]
        let groups: [(section: String, keys: [String], range: ClosedRange<Int64>)] = [
            ("totem", totem + CorosyncConf.redundantRingKeys, unsigned),
            ("totem", ["knet_compression_level"], Int64(Int32.min)...Int64(Int32.max)),
            ("totem.interface", links, unsigned),
            ("totem.interface", ["linknumber", "ttl", "knet_link_priority"], byte),
            ("totem.interface", ["mcastport"], 0...Int64(UInt16.max)),
            ("nodelist.node", ["nodeid", "quorum_votes"], unsigned),
            ("quorum", ["expected_votes", "votes", "last_man_standing_window", "leaving_timeout"], unsigned),
            ("quorum", options, byte),
            ("quorum.device", ["timeout", "sync_timeout", "votes"], unsigned),
            ("quorum.device", ["master_wins"], byte),
            ("resources", ["watchdog_timeout"], unsigned),
        ]
        var ranges: [String: ClosedRange<Int64>] = [:]
        for (section, keys, range) in groups {
            for key in keys { ranges["\(section).\(key)"] = range }
        }
        return ranges
    }()

    private static let rangesOfCorosync2 = ranges.filter {
        !$0.key.contains("knet_") && !["totem.token_warning", "totem.interface.linknumber"].contains($0.key)
    }.merging(["totem.interface.ringnumber": byte]) { $1 }

    private static let choicesOfCorosync2: [String: (values: [String], reach: Reach)] = [
        "totem.crypto_type": (["nss", "aes256", "aes192", "aes128", "3des"], .daemon),
        "totem.crypto_cipher": (["none", "aes256", "aes192", "aes128", "3des"], .daemon),
        "totem.crypto_hash": (hashes, .daemon),
        "totem.ip_version": (["ipv4", "ipv6"], .daemon),
        "qb.ipc_type": (["native", "shm", "socket"], .daemon),
    ]

    private static let hashes = ["none", "md5", "sha1", "sha256", "sha384", "sha512"]

    /// By path. A build of libknet can lack some of the models.
    private static let choices: [String: (values: [String], reach: Reach)] = [
        "totem.crypto_model": (["nss", "openssl", "gcrypt"], .daemon),
        "totem.crypto_cipher": (["none", "aes256", "aes192", "aes128"], .daemon),
        "totem.crypto_hash": (hashes, .daemon),
        "totem.knet_compression_model": (["zlib", "lz4", "lz4hc", "lzo2", "lzma", "bzip2", "zstd"], .daemon),
        "totem.ip_version": (["ipv4", "ipv6", "ipv4-6", "ipv6-4"], .everyMember),
        "system.qb_ipc_type": (["native", "shm", "socket"], .everyMember),
        "system.sched_rr": (["yes", "no"], .everyMember),
        "system.move_to_root_cgroup": (["yes", "no", "auto"], .everyMember),
        "system.allow_knet_handle_fallback": (["yes", "no"], .everyMember),
    ]

    /// The sections that allow no other keys.
    private static let closedSections = ["uidgid": ["uid", "gid"], "totem.interface.member": ["memberaddr"]]
    /// The key that each of these sections needs.
    private static let namedSections = ["logging.logger_subsys": "subsys", "logging.logging_daemon": "name"]

    private static let priorities = ["emerg", "alert", "crit", "err", "error", "warning", "notice", "info", "debug"]
    private static let facilities =
        ["daemon", "auth", "authpriv", "cron", "ftp", "kern", "lpr", "mail", "mark", "news", "security", "syslog"]
        + ["user", "uucp"] + (0...7).map { "local\($0)" }

    mutating func checkLines() {
        checkLines(of: conf.root, path: "")
        // main.c:1476@cs3, which `corosync -t` does not reach.
        if generation == .corosync3, let entry = conf["system.priority"], !["max", "min", ""].contains(entry.value),
            Int32(entry.value) == nil
        {
            refuse(entry.place, "\(entry.line)\(entry.hint())", "write max, min or a nice value")
        }
        guard let logging = root.section("logging") else { return }
        let own = logging.sections.filter { $0.name == "logging_daemon" && $0.value("name")?.value == "corosync" }
        // logconfig.c:134@cs3 and logconfig.c:255@cs3.
        for section in [logging] + own where section.name == "logging" || section.value("subsys") == nil {
            for key in ["fileline", "function_name", "blackbox"] { require(section.value(key), oneOf: ["on", "off"]) }
            require(section.value("timestamp"), oneOf: ["on", "off"] + (generation == .corosync3 ? ["hires"] : []))
        }
        for section in [logging] + own + logging.sections.filter({ $0.name == "logger_subsys" }) {
            checkLogger(section)
        }
    }

    private mutating func checkLines(of section: CorosyncSection, path: String) {
        let isCorosync3 = generation == .corosync3
        let ranges = isCorosync3 ? Self.ranges : Self.rangesOfCorosync2
        let choices = isCorosync3 ? Self.choices : Self.choicesOfCorosync2
        for entry in section.entries {
            let name = path.isEmpty ? entry.key : "\(path).\(entry.key)"
            // The key is not quoted, because it can be a part of a secret (icmap.c:270@cs3).
            if isCorosync3, !name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "._-/:".contains($0)) }) {
                let remedy = "use only letters, digits and underscores in keys and in the names of sections"
                refuse(entry.place, "the key in this line", remedy)
            } else if let keys = Self.closedSections[path], !keys.contains(entry.key) {
                refuse(entry.place, "this line in section \(path)", "keep only \(Phrase.list(keys)) there")
            } else if let range = ranges[name], Int64(entry.value).map(range.contains) != true {
                let remedy = "write a whole number from \(range.lowerBound) to \(range.upperBound)"
                refuse(entry.place, "\(entry.line)\(entry.hint())", remedy)
            } else if isCorosync3, name == "totem.knet_compression_model", entry.value == "none" {
                // It is the default, but libknet does not list it as a model.
                refuse(entry.place, entry.line, "remove the line, which leaves compression off")
            } else if let choice = choices[name], !isCorosync3 || !entry.isCounterCipher {
                require(entry, oneOf: choice.values, for: conf[name] == entry ? choice.reach : .daemon)
            }
        }
        if let key = Self.namedSections[path], section.value(key) == nil {
            refuse(section.place, "a section \(section.name) that has no \(key)", "add it, or remove the section")
        }
        for inner in section.sections {
            checkLines(of: inner, path: path.isEmpty ? inner.name : "\(path).\(inner.name)")
        }
    }

    /// logconfig.c:354@cs3, corosync_main_config_set.
    private mutating func checkLogger(_ section: CorosyncSection) {
        for key in ["to_stderr", "to_syslog", "to_file", "to_logfile"] {
            require(section.value(key), oneOf: ["yes", "no", "on", "off"])
        }
        require(section.value("debug"), oneOf: ["on", "off", "trace"])
        require(section.value("syslog_facility"), oneOf: Self.facilities)
        for key in ["syslog_level", "syslog_priority", "logfile_priority"] {
            guard let entry = section.value(key), !Self.priorities.contains(entry.value.lowercased()) else { continue }
            require(entry, oneOf: Self.priorities)
        }
    }
}

extension CorosyncSection.Entry {
    fileprivate var isCounterCipher: Bool {
        key == "crypto_cipher" && value.hasPrefix("aes") && value.hasSuffix("-ctr")
    }
}

extension CorosyncConf {
    /// Since 3.2, corosync accepts every cipher that libknet lists, which includes its counter modes. So the file alone
    /// does not show whether it starts with this line.
    package var counterCipher: CorosyncSection.Entry? {
        generation == .corosync3 ? self["totem.crypto_cipher"].flatMap { $0.isCounterCipher ? $0 : nil } : nil
    }

    /// The longest line that corosync 3 reads, in bytes (coroparse.c:299@cs3).
    package static let lineLimit = 510

    static func overlongLines(in text: String, file: String) -> [ConfigurationError] {
        let lines = text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        return lines.enumerated().filter { $0.element.count > lineLimit }.map {
            ConfigurationError(
                ConfigurationPlace(file: file, line: $0.offset + 1),
                "corosync does not start with a line of \($0.element.count) bytes",
                remedy: "shorten it to \(lineLimit)"
            )
        }
    }
}
