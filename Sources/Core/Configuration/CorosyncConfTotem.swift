import EngineKit
import Reporting
import TotemNode
import TotemWire

/// The timers and other plain values of the totem section.
extension CorosyncConfReader {
    /// Keys that are read here, or that do not concern the ring.
    private var totemKeys: Set<String> {
        var keys: Set<String> = [
            "version", "cluster_name", "ip_version", "transport", "crypto_cipher", "crypto_hash", "secauth", "netmtu",
            "config_version",
            "token", "token_coefficient", "token_retransmits_before_loss_const", "token_retransmit", "hold", "join",
            "consensus", "merge",
            "fail_recv_const", "seqno_unchanged_const", "window_size", "max_messages", "miss_count_const", "rrp_mode",
            "threads",
            "block_unlisted_ips", "cluster_uuid", "vsftype", "clear_node_high_bit",
        ]
        if generation > .totem2005 { keys.formUnion(["heartbeat_failures_allowed", "max_network_delay"]) }
        if generation >= .corosync2 { keys.insert("cancel_token_hold_on_retransmit") }
        if generation < .corosync3 {
            keys.formUnion(CorosyncConf.redundantRingKeys + ["crypto_type", "crypto_accept", "keyfile", "nodeid"])
        }
        return isOverKnet ? keys.union(Self.knetKeys) : keys
    }

    mutating func readTotem() {
        conf.clusterName = totem.value("cluster_name")?.value
        conf.usesRealTimePriority = root.sections.last { $0.name == "system" }?.value("sched_rr")?.value != "no"
        conf.usesYKD = generation == .openais080 && totem.value("vsftype")?.value == "ykd"
        conf.addressOrder = AddressOrder(totem.value("ip_version")?.value, generation, conf.transport)
        if let size = count("netmtu", Int64(CorosyncConf.smallestMTU)...65_535) { conf.networkMTU = Int(size) }
        if let version = number("config_version", in: totem, 0...Int64.max) { conf.configVersion = UInt64(version) }
        readTimers()
        warnOfKeys(in: totem, path: "totem.", besides: totemKeys)
    }

    private mutating func readTimers() {
        if let token = count("token", 30...3_600_000) { conf.baseToken = .milliseconds(token) }
        if let coefficient = number("token_coefficient", in: totem, 0...600_000) {
            conf.tokenCoefficient = .milliseconds(coefficient)
        }
        let retransmits = count("token_retransmits_before_loss_const", 1...1000).map { Int($0) }
        // corosync counts the nodes of link 0, even if there is no such link (totemconfig.c:322@cs3).
        let counted = generation >= .corosync2 && conf.linkNumbers[0] == 0 ? conf.nodes.count : 0
        let added = conf.tokenCoefficient * Int64(max(0, counted - 2))
        var timers = Self.timers(generation, token: conf.baseToken + added, retransmits: retransmits)
        if let retransmit = timeout("token_retransmit") {
            timers.tokenRetransmit = retransmit
            // The first openais held the token for a fixed time.
            if generation > .totem2005 { timers.hold = TotemTimers.hold(for: retransmit) }
        }
        if let time = timeout("hold") { timers.hold = time }
        if let time = timeout("join") { timers.join = time }
        if let time = timeout("consensus") { timers.consensus = time }
        if let time = timeout("merge") { timers.merge = time }
        if let limit = count("fail_recv_const", 1...1_000_000) { timers.failToReceive = Int(limit) }
        if let limit = count("seqno_unchanged_const", 1...1_000_000) { timers.sequenceUnchanged = UInt32(limit) }
        if let limit = count("window_size", 1...10_000) { timers.windowSize = UInt32(limit) }
        if let limit = count("max_messages", 1...10_000) { timers.maxMessages = UInt32(limit) }
        if let limit = count("miss_count_const", 1...Int64(UInt32.max)) {
            // Each member counts for itself, so members need not agree on it.
            timers.missCount = UInt8(clamping: limit)
            if limit > UInt8.max {
                warn(
                    conf.place(of: "totem.miss_count_const"),
                    "miss_count_const: \(limit) counts as 255 for ring members that Ringbridge runs"
                )
            }
        }
        if generation > .totem2005 {
            if let limit = number("heartbeat_failures_allowed", in: totem, 0...1000) {
                timers.heartbeatFailuresAllowed = Int(limit)
            }
            if let time = timeout("max_network_delay") { timers.maxNetworkDelay = time }
        }
        if generation >= .corosync2, let entry = totem.value("cancel_token_hold_on_retransmit") {
            timers.cancelsHoldOnRetransmit = entry.value == "yes"
        }
        conf.timers = timers
        // The only relation between timers that the daemons enforce (docs/protocol/totem-ring.md#timers).
        guard timers.consensus < timers.join else { return }
        conflict(
            totem.value("consensus")?.place ?? totem.place,
            "consensus (\(timers.consensus.milliseconds) ms) is shorter than join (\(timers.join.milliseconds) ms)",
            "set consensus to at least \(timers.join.milliseconds), or lower join"
        )
    }

    /// 0 selects the default (totemconfig.c:311@cs3, totem_volatile_config_read).
    private mutating func count(_ key: String, _ range: ClosedRange<Int64>) -> Int64? {
        number(key, in: totem, range, zeroIsDefault: true)
    }

    private mutating func timeout(_ key: String) -> Interval? { milliseconds(key, in: totem, zeroIsDefault: true) }

    /// The timers that follow from the effective token timeout (docs/protocol/totem-ring.md#timers).
    static func timers(_ generation: TotemGeneration, token: Interval, retransmits: Int? = nil) -> TotemTimers {
        var timers = TotemTimers(generation, nodes: 0)
        let derived =
            retransmits.map { TotemTimers(token: token, retransmitsBeforeLoss: $0) } ?? TotemTimers(token: token)
        timers.token = token
        // Retransmit and hold were fixed in 2005, and consensus in openais too.
        if generation > .totem2005 {
            timers.tokenRetransmit = derived.tokenRetransmit
            timers.hold = derived.hold
        }
        if generation > .openais080 { timers.consensus = derived.consensus }
        return timers
    }
}

extension CorosyncConf {
    /// The least `netmtu` that Ringbridge accepts.
    package static let smallestMTU = 576
}
