import ClusterServices
import EngineKit
import KnetNode
import Reporting
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat

/// Takes the meaning out of the sections of corosync.conf.
struct CorosyncConfReader {
    let root: CorosyncSection
    let file: String
    let generation: TotemGeneration
    var warnings: [ConfigurationWarning] = []

    init(root: CorosyncSection, file: String, generation: TotemGeneration) {
        // The objects of corosync 1 are apart, and the first one counts.
        self.root = generation < .corosync2 ? root : root.merged
        self.file = file
        self.generation = generation
    }

    /// Keys that only other parts of the daemon than the ring care about, so that they need no warning.
    private static let withoutEffectOnTheWire: Set<String> = [
        "threads", "block_unlisted_ips", "cluster_uuid", "vsftype", "clear_node_high_bit",
    ]

    private static let knownSections: Set<String> = [
        "totem", "nodelist", "quorum", "logging", "system", "resources", "uidgid", "nozzle", "service", "aisexec", "amf", "event",
    ]

    mutating func read() throws(ConfigurationError) -> CorosyncConf {
        guard let totem = root.sections.first(where: { $0.name == "totem" }) else {
            throw ConfigurationError(
                ConfigurationPlace(file: file),
                "has no totem section",
                remedy: "name the corosync.conf of the cluster"
            )
        }
        // All faults are told at once; what decides most comes first.
        var faults: [ConfigurationError] = []
        func attempt<Value>(_ body: () throws(ConfigurationError) -> Value) -> Value? {
            do throws(ConfigurationError) {
                return try body()
            } catch {
                faults.append(error)
                return nil
            }
        }
        let transport = attempt { () throws(ConfigurationError) in try readTransport(totem) }
        let nodes = attempt { () throws(ConfigurationError) in try readNodes(totem, transport) } ?? []
        let quorum = attempt { () throws(ConfigurationError) in try readQuorum(nodes: nodes) } ?? Quorum()
        var conf = CorosyncConf(
            clusterName: totem.value("cluster_name")?.value,
            transport: transport ?? .udpu,
            generation: generation,
            nodes: nodes,
            quorum: quorum,
            place: totem.place
        )
        conf.usesRealTimePriority = root.sections.last { $0.name == "system" }?.value("sched_rr")?.value != "no"
        conf.usesYKD = generation == .openais080 && totem.value("vsftype")?.value == "ykd"
        conf.addressOrder = AddressOrder(totem.value("ip_version")?.value, generation, conf.transport)
        let isRead = attempt { () throws(ConfigurationError) in
            try readTotem(totem, into: &conf)
            try readInterfaces(totem, into: &conf)
            return true
        }
        if isRead == true { _ = attempt { () throws(ConfigurationError) in try readRedundantRing(totem, into: &conf) } }
        if let security = attempt({ () throws(ConfigurationError) in try readSecurity(totem) }) { conf.security = security }
        if transport == .knet { _ = attempt { () throws(ConfigurationError) in try readKnet(totem, into: &conf) } }
        _ = attempt { () throws(ConfigurationError) in try checkAsDaemon(totem, conf) }
        if let error = ConfigurationError(faults) { throw error }
        for section in root.sections where !Self.knownSections.contains(section.name) {
            warnings.append(ConfigurationWarning(section.place, "section \(section.name) is unknown and has no effect"))
        }
        conf.warnings = warnings
        return conf
    }

    private func readTransport(_ totem: CorosyncSection) throws(ConfigurationError) -> CorosyncConf.Transport {
        if isOverKnet { return .knet }
        // What the bridge does not speak, and what to do about it: docs/known-defects.md#the-bridge.
        var unspoken: [(what: String, instead: String, place: ConfigurationPlace)] = []
        let entry = totem.value("transport")
        // Before knet it was udp, and openais had nothing else.
        let standard = generation == .corosync3 ? CorosyncConf.Transport.knet : .udp
        let transport = entry.map { CorosyncConf.Transport(rawValue: $0.value) } ?? standard
        if transport == nil || transport == .knet || generation <= .openais080 && transport != .udp {
            unspoken.append(
                (
                    entry.map { "transport: \($0.value)" } ?? "knet (which no transport means)",
                    generation <= .openais080 ? "transport: udp" : "transport: udpu (or udp)",
                    entry?.place ?? totem.place
                )
            )
        }
        for key in ["crypto_cipher", "crypto_hash", "secauth"] where generation == .corosync3 {
            guard let entry = totem.value(key), !["none", "off"].contains(entry.value) else { continue }
            // corosync 3 has encryption with knet only.
            unspoken.append(("\(key): \(entry.value)", "\(key): \(key == "secauth" ? "off" : "none")", entry.place))
        }
        guard let first = unspoken.first else { return transport ?? .udpu }
        throw ConfigurationError(
            first.place,
            "\(unspoken.map(\.what).joined(separator: ", ")) \(unspoken.count == 1 ? "is" : "are") not spoken by Ringbridge",
            remedy:
                "write \(unspoken.map(\.instead).joined(separator: ", ")) for the time of the upgrade; changing the transport after it needs a stop of the cluster"
        )
    }

    private mutating func readTotem(_ totem: CorosyncSection, into conf: inout CorosyncConf) throws(ConfigurationError) {
        var token: Int64?
        var coefficient: Int64 = 650
        var retransmits = 4
        // 0 stands for the default (totemconfig.c:311@cs3, totem_volatile_config_read).
        let entries = totem.entries.filter { $0.value != "0" || !Self.isDefaultWhenZero.contains($0.key) }
        for entry in entries {
            switch entry.key {
            case "token": token = try number(entry, 30...3_600_000)
            case "token_coefficient": coefficient = try number(entry, 0...600_000)
            case "token_retransmits_before_loss_const": retransmits = Int(try number(entry, 1...1000))
            case "netmtu": conf.networkMTU = Int(try number(entry, 576...65_535))
            case "config_version": conf.configVersion = UInt64(try number(entry, 0...Int64.max))
            default: break
            }
        }
        conf.timers = Self.timers(generation, token: token, coefficient: coefficient, retransmits: retransmits, nodes: conf.nodes.count)
        if let entry = entries.last(where: { $0.key == "token_retransmit" }) {
            conf.timers.tokenRetransmit = try milliseconds(entry)
            // The first openais held the token for a fixed time.
            if generation > .totem2005 { conf.timers.hold = TotemTimers.hold(for: conf.timers.tokenRetransmit) }
        }
        for entry in entries {
            switch entry.key {
            case "token_retransmit": break
            case "hold": conf.timers.hold = try milliseconds(entry)
            case "join": conf.timers.join = try milliseconds(entry)
            case "consensus": conf.timers.consensus = try milliseconds(entry)
            case "merge": conf.timers.merge = try milliseconds(entry)
            case "fail_recv_const": conf.timers.failToReceive = Int(try number(entry, 1...1_000_000))
            case "seqno_unchanged_const": conf.timers.sequenceUnchanged = UInt32(try number(entry, 1...1_000_000))
            case "window_size": conf.timers.windowSize = UInt32(try number(entry, 1...10_000))
            case "max_messages": conf.timers.maxMessages = UInt32(try number(entry, 1...10_000))
            case "miss_count_const": conf.timers.missCount = UInt8(try number(entry, 1...255))
            case "cancel_token_hold_on_retransmit" where generation >= .corosync2:
                conf.timers.cancelsHoldOnRetransmit = entry.value == "yes"
            case "heartbeat_failures_allowed" where generation > .totem2005:
                conf.timers.heartbeatFailuresAllowed = Int(try number(entry, 0...1000))
            case "max_network_delay" where generation > .totem2005: conf.timers.maxNetworkDelay = try milliseconds(entry)
            case "cancel_token_hold_on_retransmit" where generation >= .corosync2:
                conf.timers.cancelsHoldOnRetransmit = entry.value == "yes"
            case "version", "cluster_name", "ip_version", "transport", "crypto_cipher", "crypto_hash", "secauth", "token",
                "token_coefficient",
                "token_retransmits_before_loss_const", "netmtu", "config_version":
                break
            // Beside corosync 3 it still matters to dlm_controld.
            case "rrp_mode": break
            case "rrp_token_expired_timeout", "rrp_problem_count_timeout", "rrp_problem_count_threshold",
                "rrp_problem_count_mcast_threshold", "rrp_autorecovery_check_timeout", "crypto_type", "crypto_accept", "keyfile", "nodeid":
                if generation == .corosync3 { warnIfUnknown(entry, in: "totem") }
            default: warnIfUnknown(entry, in: "totem")
            }
        }
        // The one relation that the daemons insist on (docs/protocol/totem-ring.md#timers).
        if conf.timers.consensus < conf.timers.join {
            throw ConfigurationError(
                totem.value("consensus")?.place ?? totem.place,
                "consensus (\(conf.timers.consensus)) is shorter than join (\(conf.timers.join))",
                remedy: "leave consensus out: it follows from token then"
            )
        }
    }

    /// Timers and counts that are the default's when they are 0.
    private static let isDefaultWhenZero: Set<String> = [
        "token", "token_retransmits_before_loss_const", "token_retransmit", "hold", "join", "consensus", "merge", "fail_recv_const",
        "seqno_unchanged_const", "window_size", "max_messages", "miss_count_const", "max_network_delay", "netmtu",
    ]

    /// The timers of a ring of `generation`; the coefficient counts from the third node of a nodelist on
    /// (docs/protocol/totem-ring.md#timers).
    static func timers(
        _ generation: TotemGeneration,
        token: Int64?,
        coefficient: Int64 = 650,
        retransmits: Int = 4,
        nodes: Int
    ) -> TotemTimers {
        var timers = TotemTimers(generation, nodes: nodes)
        let more = generation >= .corosync2 ? coefficient * Int64(max(0, nodes - 2)) : 0
        let whole = Interval.milliseconds((token ?? TotemTimers(generation, nodes: 2).token.milliseconds) + more)
        let derived = TotemTimers(token: whole, retransmitsBeforeLoss: retransmits)
        timers.token = derived.token
        // What else follows from the token's time is fixed in 2005, and consensus in openais too (docs/protocol/totem-ring.md#timers).
        if generation > .totem2005 { (timers.tokenRetransmit, timers.hold) = (derived.tokenRetransmit, derived.hold) }
        if generation > .openais080 { timers.consensus = derived.consensus }
        return timers
    }

    private mutating func readInterfaces(_ totem: CorosyncSection, into conf: inout CorosyncConf) throws(ConfigurationError) {
        let limit =
            if isOverKnet {
                KnetConfiguration.linkLimit
            } else if generation == .corosync3 || generation == .totem2005 {
                1
            } else {
                RedundantRingConfiguration.interfaceLimit
            }
        // Nodes with two addresses have two networks even when no section says so.
        let count = min(limit, max(1, conf.nodes.map(\.addresses.count).max() ?? 1))
        conf.networks = (0..<count).map { defaultNetwork($0) }
        for section in totem.sections {
            guard section.name == "interface" else {
                warnings.append(ConfigurationWarning(section.place, "section totem.\(section.name) is unknown and has no effect"))
                continue
            }
            var ring = 0
            if generation == .corosync3, let entry = section.value("ringnumber"), entry.value != "0", section.value("linknumber") == nil {
                warnings.append(
                    ConfigurationWarning(entry.place, "ringnumber has no effect with corosync 3: the section is taken for the first ring")
                )
            } else if let entry = section.value("linknumber") ?? section.value("ringnumber") {
                guard entry.value == "0" || limit > 1 else {
                    throw ConfigurationError(
                        entry.place,
                        "has a second ring",
                        remedy: "\(generation.name) has one ring with udp and udpu: remove the section"
                    )
                }
                ring = Int(try number(entry, 0...Int64(limit - 1)))
            }
            // What a file says of a link that no node has is without effect, as in the daemons.
            if isOverKnet, ring >= count {
                warnings.append(ConfigurationWarning(section.place, "no node has ring\(ring)_addr: the section has no effect"))
                continue
            }
            while conf.networks.count <= ring { conf.networks.append(defaultNetwork(conf.networks.count)) }
            try read(section, into: &conf.networks[ring])
            if conf.networks[ring].group == TotemNetwork.broadcast, section.value("mcastport") == nil {
                // All networks have one broadcast address (docs/protocol/totem.md#multicast-address).
                conf.networks[ring].port = 5405 + 2 * UInt16(ring)
            }
        }
        guard conf.transport == .udp else {
            for index in conf.networks.indices { conf.networks[index].group = nil }
            return
        }
        let usesIPv6 = conf.addressOrder == .ipv6 || conf.nodes.contains { $0.address.contains(":") }
        for index in conf.networks.indices where conf.networks[index].group == nil {
            let family: IPAddress.Family = usesIPv6 ? .ipv6 : .ipv4
            let number = CmanOnTotemConfiguration.clusterID(of: conf.clusterName ?? "") &+ UInt16(index)
            conf.networks[index].group = Self.multicastAddress(ofCluster: number, family: family)
        }
    }

    /// A network of which nothing is said: each link of knet has a port of its own (`totemconfig.c:1678@cs3`).
    private func defaultNetwork(_ number: Int) -> TotemNetwork { TotemNetwork(port: 5405 + (isOverKnet ? UInt16(number) : 0)) }

    private mutating func read(_ section: CorosyncSection, into network: inout TotemNetwork) throws(ConfigurationError) {
        for entry in section.entries {
            switch entry.key {
            case "mcastport": network.port = UInt16(try number(entry, 1...65_535))
            case "ttl": network.hops = Int(try number(entry, 0...255))
            case "mcastaddr":
                guard let address = IPAddress(entry.value), address.isMulticast else {
                    throw ConfigurationError(
                        entry.place,
                        "mcastaddr: \(entry.value) is no multicast address",
                        remedy: "write e.g. 239.192.1.1"
                    )
                }
                network.group = address
            case "broadcast": if entry.value == "yes" { network.group = TotemNetwork.broadcast }
            case "ringnumber", "linknumber", "bindnetaddr": break
            default: warnIfUnknown(entry, in: "totem.interface")
            }
        }
    }

    /// The address that cman and corosync derive from the number of a cluster; a second ring has the next number's
    /// (docs/protocol/totem.md#multicast-address).
    static func multicastAddress(ofCluster number: UInt16, family: IPAddress.Family) -> IPAddress {
        switch family {
        case .ipv4: IPAddress(ipv4: 0xEFC0_0000 | UInt32(number >> 8) << 8 | UInt32(number % 255))
        case .ipv6: IPAddress(ipv6High: 0xFF15_0000_0000_0000, low: UInt64(number))
        }
    }

    mutating func warnIfUnknown(_ entry: CorosyncSection.Entry, in section: String) {
        guard !Self.withoutEffectOnTheWire.contains(entry.key), !isOverKnet || !Self.knetKeys.contains(entry.key) else { return }
        warnings.append(ConfigurationWarning(entry.place, "\(section).\(entry.key) is unknown and has no effect here"))
    }

    func milliseconds(_ entry: CorosyncSection.Entry) throws(ConfigurationError) -> Interval {
        .milliseconds(try number(entry, 1...3_600_000))
    }

    func flag(_ entry: CorosyncSection.Entry) throws(ConfigurationError) -> Bool { try number(entry, 0...1) == 1 }

    func number(_ entry: CorosyncSection.Entry, _ range: ClosedRange<Int64>) throws(ConfigurationError) -> Int64 {
        guard let number = Int64(entry.value), range.contains(number) else {
            throw ConfigurationError(
                entry.place,
                "\(entry.key): \(entry.value) is no number from \(range.lowerBound) to \(range.upperBound)",
                remedy: "mend it"
            )
        }
        return number
    }
}

extension CorosyncSection {
    /// The entry for `key` that counts: the last one.
    func value(_ key: String) -> Entry? { entries.last { $0.key == key } }
}
