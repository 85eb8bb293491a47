import EngineKit

/// A corosync.conf, as it may look after a few edits by hand. It shares no table with the product.
struct GeneratedRing {
    private typealias Lines = [String]

    private var random: RandomSource
    private var totem: Lines = ["version: 2", "cluster_name: yard"]
    private var interfaces: [Lines] = []
    private var nodes: [Lines] = []
    private var rest: Lines = []
    private var links = [0]
    private let isForCorosync2: Bool

    private static let numbers = [
        "0", "1", "2", "13", "14", "29", "30", "50", "101", "125", "126", "255", "256", "1000", "65535", "65536",
        "4000000", "4294967296", "-1", "+40", "040", "1e3", "5s", "",
    ]
    private static let numericKeys = [
        "version", "token", "token_coefficient", "token_retransmit", "token_warning", "hold", "join", "send_join",
        "consensus", "merge", "downcheck", "token_retransmits_before_loss_const", "fail_recv_const", "window_size",
        "max_messages", "max_network_delay", "miss_count_const", "netmtu", "knet_mtu", "knet_pmtud_interval",
        "knet_compression_level", "knet_compression_threshold", "threads", "nodeid", "rrp_problem_count_threshold",
        "rrp_problem_count_mcast_threshold", "rrp_problem_count_timeout", "rrp_token_expired_timeout",
    ]
    private static let words: [(key: String, values: [String])] = [
        ("crypto_cipher", ["none", "aes256", "aes192", "aes128", "3des", "AES256"]),
        ("crypto_hash", ["none", "md5", "sha1", "sha256", "sha512", "sha224"]),
        ("crypto_model", ["nss", "openssl", "none", "gnutls"]), ("secauth", ["on", "off", "yes"]),
        ("link_mode", ["passive", "active", "rr", "round-robin"]), ("rrp_mode", ["passive", "fast"]),
        ("ip_version", ["ipv4", "ipv6", "ipv4-6", "ipv6-4", "4"]), ("transport", ["knet", "udpu", "udp", "sctp"]),
        ("knet_compression_model", ["none", "zlib", "lz4", "bzip2", "gzip"]), ("block_unlisted_ips", ["no", "0"]),
        ("an_unknown_key", ["1"]), ("two words", ["1"]),
    ]
    private static let linkLines = [
        "mcastport: 5500", "mcastport: 0", "mcastport: 70000", "ttl: 1", "ttl: 4", "ttl: 300", "knet_link_priority: 0",
        "knet_link_priority: 1", "knet_link_priority: 20", "knet_link_priority: 256", "knet_transport: udp",
        "knet_transport: sctp", "knet_transport: tcp", "knet_pong_count: 200", "knet_ping_interval: soon",
        "bindnetaddr: 10.0.0.0", "mcastaddr: 239.1.1.1", "mcastaddr: 10.9.9.9", "mcastaddr: ff15::1", "broadcast: yes",
        "ringnumber: 1", "member {\nmemberaddr: 10.0.0.1\n}", "member {\naddr: 10.0.0.1\n}",
    ]
    private static let loggerLines = [
        "to_syslog: yes", "to_syslog: true", "to_stderr: off", "to_logfile: No", "debug: off", "debug: trace",
        "debug: no", "timestamp: hires", "timestamp: yes", "fileline: on", "function_name: 1", "blackbox: no",
        "syslog_facility: local4", "syslog_facility: DAEMON", "syslog_facility: corosync", "syslog_priority: INFO",
        "logfile_priority: warn", "syslog_level: error",
    ]
    private static let sections = [
        "system {\nsched_rr: no\n}", "system {\nsched_rr: off\n}", "system {\nqb_ipc_type: pipe\n}",
        "system {\nmove_to_root_cgroup: auto\n}", "uidgid {\nuid: root\n}", "uidgid {\nuser: root\n}",
        "resources {\nwatchdog_timeout: off\n}", "resources {\nwatchdog_device: off\n}", "service {\nver: 0\n}",
        "quorum {\nwait_for_all: 2\n}", "quorum {\nwait_for_all: yes\n}", "quorum {\ntwo_node: 256\n}",
        "quorum {\ndevice {\ntimeout: 10s\n}\n}", "quorum {\nleaving_timeout: -1\n}", "my notes {\nby: me\n}",
        "logging {\nlogger_subsys {\ndebug: off\n}\n}", "logging {\nlogging_daemon {\ndebug: off\n}\n}", "some words",
        "}", "amf {", "amf {\n} # end", "# " + String(repeating: "x", count: 508),
        "# " + String(repeating: "x", count: 509),
    ]

    /// `key` is the path of a usable key file.
    init(seed: Int, key: String, isForCorosync2: Bool) {
        random = RandomSource(seed: UInt64(seed))
        self.isForCorosync2 = isForCorosync2
        let transport = pick(["udpu", "udp"] + (isForCorosync2 ? [] : ["knet", "knet", "knet"]))
        totem += ["transport: \(transport)", "keyfile: \(key)"]
        if transport == "knet" {
            links = pick([[0], [0], [0, 1], [1], [2], [0, 2], [1, 4, 7]])
            totem += pick([[], ["secauth: on"], ["crypto_cipher: aes256", "crypto_hash: sha256"]])
        } else if isForCorosync2, pick([false, false, true]) {
            links = [0, 1]
            totem.append("rrp_mode: passive")
        }
        let prefix = transport == "udp" ? "10.0." : pick(["10.0.", "10.0.", "fd00::"])
        if isForCorosync2, prefix != "10.0." { totem.append("ip_version: ipv6") }
        let separator = prefix == "10.0." ? "." : ":"
        let count = pick([1, 2, 3, 3, 4])
        nodes = (1...count).map { id in
            ["name: n\(id)", "nodeid: \(id)"] + links.map { "ring\($0)_addr: \(prefix)\($0)\(separator)\(id)" }
        }
        for _ in 0..<pick([0, 1, 1, 1, 2, 2, 3]) { edit() }
    }

    var text: String {
        func section(_ name: String, _ lines: Lines) -> Lines { ["\(name) {"] + lines + ["}"] }
        var lines = section("totem", totem + interfaces.flatMap { section("interface", $0) })
        lines += section("nodelist", nodes.flatMap { section("node", $0) })
        lines += section("quorum", ["provider: corosync_votequorum"])
        return (lines + rest).joined(separator: "\n") + "\n"
    }

    /// For each node, the host name by which corosync recognises it.
    var hostNames: [String] {
        nodes.map { lines in
            let line = lines.last { $0.hasPrefix("name:") } ?? lines.last { $0.hasPrefix("ring0_addr:") }
            return line.map { String($0.drop { $0 != " " }.dropFirst()) } ?? "nameless"
        }
    }

    /// For each node, the address by which corosync 2 recognises it.
    var hostAddresses: [String] {
        nodes.map { $0.last { $0.hasPrefix("ring0_addr:") }.map { String($0.dropFirst("ring0_addr: ".count)) } ?? "" }
    }

    /// `corosync -t` can miss this, although such a node reaches nobody.
    var hasNodeWithoutAddress: Bool { nodes.contains { !$0.contains { $0.hasPrefix("ring") } } }

    /// It takes an unknown transport for multicast, and starts on a `bindnetaddr` without finding itself in the nodelist.
    var isMisreadByCorosync2: Bool {
        let hasEditedAddress = nodes.contains { $0.count { $0.hasPrefix("ring0_addr") } > 1 }
        return isForCorosync2 && (text.contains("transport: sctp") || text.contains("bindnetaddr") && hasEditedAddress)
    }

    private mutating func pick<Value>(_ values: [Value]) -> Value {
        values[Int.random(in: values.indices, using: &random)]
    }

    private mutating func edit() {
        switch pick(Array(0..<12)) {
        case 0, 1: totem.append("\(pick(Self.numericKeys)): \(pick(Self.numbers))")
        case 2, 3:
            let word = pick(Self.words)
            // Before or after a line with the same key.
            totem.insert("\(word.key): \(pick(word.values))", at: pick([0, totem.count, totem.count]))
        case 4, 5:
            let key = isForCorosync2 ? "ringnumber" : "linknumber"
            interfaces.append(["\(key): \(pick(links + links + [0, 3, 8]))", pick(Self.linkLines)])
        case 6:
            let line = pick(Self.loggerLines)
            let loggers = ["logger_subsys {\nsubsys: QUORUM", "logging_daemon {\nname: corosync"]
            rest.append("logging {\n\(pick([line, line, "\(pick(loggers))\n\(line)\n}"]))\n}")
        case 7: rest.append(pick(Self.sections))
        case 8:
            let key = pick(["version", "cluster_name", "crypto_hash", "name", "nodeid"])
            totem.removeAll { $0.hasPrefix(key) }
            for index in nodes.indices { nodes[index].removeAll { $0.hasPrefix(key) } }
        case 9:
            let index = pick(Array(nodes.indices))
            if !nodes[index].isEmpty { nodes[index].remove(at: pick(Array(nodes[index].indices))) }
        default:
            let index = pick(Array(nodes.indices))
            let address = pick([
                "10.7.0.\(index)", "fd07::\(index)", "10.7.\(index + 1)", "10.0.0.256", "10.0.0.1/24", "10.7.0.9 # new",
                "10.7.0.9:5405",
            ])
            let lines = [
                "ring\(pick(links + [0, 1, 8]))_addr: \(address)", "nodeid: \(pick(Self.numbers))",
                "quorum_votes: \(pick(["0", "2", "-1", "one"]))", "rack: 7",
            ]
            nodes[index].append(pick([lines[0]] + lines))
        }
    }
}
