import Configuration
import Reporting

/// The section totem, from corosync 2 over udpu to corosync 3.
extension ConversionEditor {
    /// Keys that corosync 3 does not read, or has no use for, and why it can do without. `rrp_mode` must stay: corosync 3 ignores it,
    /// but dlm_controld reads it from cmap to choose between SCTP and TCP, and all nodes have to choose the same.
    private static let obsolete: [(keys: [String], reason: String)] = [
        (["nodeid"], "ids stand in the nodelist"),
        (["clear_node_high_bit"], "every node has its id in the nodelist"),
        (["threads"], "there are no threads for encryption"),
        (["vsftype"], "there is no virtual synchrony filter"),
        (["crypto_type"], "crypto_cipher says it"),
        (
            [
                "rrp_token_expired_timeout", "rrp_problem_count_timeout", "rrp_problem_count_threshold",
                "rrp_problem_count_mcast_threshold", "rrp_autorecovery_check_timeout",
            ],
            "there are no redundant rings"
        ),
    ]

    mutating func convertTotem(_ ring: RingSettings, to transport: CorosyncConversion.Transport, port: UInt16, nodes: [RingNode]) {
        switch transport {
        case .knet:
            set("transport", "knet", because: "it is what corosync 3 has by itself, and changing it later needs a stop of the cluster")
        case .udpu: set("transport", "udpu", because: "there is no multicast between the relay and corosync 3")
        }
        convertProtection(for: transport)
        for (keys, reason) in Self.obsolete {
            for key in keys { leaveOut(key, because: reason) }
        }
        convertToken(ring, nodes: nodes.count)
        convertMTU(ring)
        if settings["totem.ip_version"] == nil, settings.hasHostNames, !settings.usesIPv6 {
            set("ip_version", "ipv4", because: "corosync 3 would ask for the IPv6 addresses of host names first")
        }
        for section in settings.interfaces.filter({ $0.key > 0 }).values.flatMap(\.sections) { lines.remove(section) }
        convertInterface(port: port)
        if ring.ports.count > 1, transport == .knet {
            addToTotem(["interface {", "    linknumber: 1", "    mcastport: \(port)", "}"])
            note(.changed, "the second ring becomes the second link of knet, which takes it when the first one fails")
        }
        note(
            .toDo,
            "UDP ports \(port) (corosync 3) and \(ClusterPorts.relay(above: port)) (relay) must be open between all nodes, beside \(Set(ring.ports).sorted().map { "\($0)" }.joined(separator: " and ")); "
                + "`firewall-cmd \(ClusterPorts.firewalldOption)` opens the usual range"
        )
    }

    /// The time in force stays. Where the number of nodes adds to it, the whole time is written down.
    private mutating func convertToken(_ ring: RingSettings, nodes: Int) {
        let isWhole = settings["totem.token_coefficient"]?.value == "0" || nodes <= 2
        set("token", "\(ring.token)", because: "the time in force on old nodes, in ms; corosync 2 and 3 have different defaults")
        if !isWhole { set("token_coefficient", "0", because: "token has the whole time already") }
    }

    private mutating func convertMTU(_ ring: RingSettings) {
        let size = PacketSizes.unfragmented(beside: settings, ring)
        set(
            "netmtu",
            "\(size)",
            comment: "While a node has corosync 2: larger packets would need IP fragments.",
            because: "packets grow on their way to corosync 2, and must not need IP fragments; take it out when all nodes are upgraded"
        )
    }

    private mutating func convertProtection(for transport: CorosyncConversion.Transport) {
        let isProtected = settings.isProtected
        let path = settings.keyPath
        guard transport == .knet else {
            for key in ["secauth", "crypto_cipher", "crypto_hash", "keyfile"] {
                leaveOut(key, because: "corosync 3 encrypts knet only")
            }
            if isProtected {
                note(.toDo, "mind that upgraded nodes talk without encryption and authentication: only knet has them")
                note(.toDo, "copy the key \(path) of the old nodes to each upgraded one, readable by root only: the relay needs it")
            }
            return
        }
        leaveOut("secauth", as: .changed, because: "crypto_cipher and crypto_hash take its place")
        let cipher = settings["totem.crypto_cipher"]?.value ?? ""
        let hash = settings["totem.crypto_hash"]?.value ?? ""
        let reason = "knet is encrypted and authenticated"
        set("crypto_cipher", ["aes128", "aes192", "aes256"].contains(cipher) ? cipher : "aes256", because: reason)
        set("crypto_hash", ["sha256", "sha384", "sha512"].contains(hash) ? hash : "sha256", because: reason)
        note(
            .toDo,
            isProtected
                ? "copy the key \(path) of the old nodes to each upgraded one, readable by root only: it stays the same"
                : "unless there is one, make a key once with `corosync-keygen -k \(path)`, and copy it to all nodes, readable by root only"
        )
    }

    /// One link, on a port of its own.
    private mutating func convertInterface(port: UInt16) {
        let reason = "old nodes keep their port while nodes of both kinds are there"
        guard let interface = settings.interfaces[0]?.sections.last else {
            addToTotem(["interface {", "    linknumber: 0", "    mcastport: \(port)", "}"])
            return note(.changed, "mcastport: \(port) is new: \(reason)")
        }
        for other in settings.interfaces[0]?.sections.dropLast() ?? [] {
            lines.remove(other)
            note(.leftOut, other.place, "interface: the one in line \(interface.place.line ?? 0) says the rest")
        }
        for entry in interface.entries {
            guard ["ringnumber", "bindnetaddr", "mcastaddr", "mcastport", "broadcast", "ttl"].contains(entry.key) else { continue }
            entry.place.line.map { lines.remove($0) }
            if !["ringnumber", "mcastport"].contains(entry.key) {
                let reason = entry.key == "bindnetaddr" ? "the nodelist has the addresses" : "there is no multicast"
                note(.leftOut, entry.place, "\(entry.key): \(entry.value): \(reason)")
            }
        }
        for section in interface.sections where section.name == "member" { lines.remove(section) }
        lines.add(["linknumber: 0", "mcastport: \(port)"], to: interface)
        note(.changed, interface.place, "mcastport: \(port): \(reason)")
    }
}
