import Reporting
import TotemWire
import WireFormat

/// Settings that the daemons reject although they have no effect on the wire. Without these checks, an administrator
/// would find out only when corosync fails to start on a node that has already left the cluster. `corosync -t` is the
/// reference.
extension CorosyncConfReader {
    /// Values that corosync 3 accepts, by path (coroparse.c:581@cs3, main_config_parser_cb).
    private static let choices: KeyValuePairs<String, [String]> = [
        "totem.ip_version": ["ipv4", "ipv6", "ipv4-6", "ipv6-4"],
        "system.qb_ipc_type": ["native", "shm", "socket"],
        "system.sched_rr": ["yes", "no"],
        "system.move_to_root_cgroup": ["yes", "no", "auto"],
        "system.allow_knet_handle_fallback": ["yes", "no"],
    ]

    mutating func checkAsDaemon() {
        if let entry = totem.value("version") {
            if entry.value != "2" { refuse(entry.place, "\(entry.line)\(entry.hint())", "write version: 2") }
        } else if generation >= .corosync2 {
            refuse(totem.place, "a totem section that has no version", "add version: 2")
        }
        if generation >= .corosync2, conf.transport == .udp, conf.clusterName == nil,
            !totem.sections.contains(where: { $0.value("mcastaddr") != nil || $0.value("broadcast")?.value == "yes" })
        {
            refuse(totem.place, "multicast and neither mcastaddr nor cluster_name", "add one of them")
        }
        guard generation == .corosync3 else { return }
        for (path, values) in Self.choices {
            guard let entry = conf[path], !values.contains(entry.value) else { continue }
            refuse(entry.place, "\(entry.line)\(entry.hint(values))", "use \(Phrase.list(values, conjunction: "or"))")
        }
        if !isOverKnet { checkWithoutKnet() }
    }

    private mutating func checkWithoutKnet() {
        for key in ["crypto_cipher", "crypto_hash", "secauth"] {
            guard let entry = totem.value(key), !["none", "off"].contains(entry.value) else { continue }
            refuse(entry.place, "\(entry.line) unless the transport is knet", "remove \(key), or use transport: knet")
        }
        for section in totem.sections where section.name == "interface" {
            if conf.transport == .udpu, let entry = section.value("ttl"), entry.value != "1" {
                refuse(entry.place, "\(entry.line) and transport udpu", "remove ttl, which is for multicast")
            }
            if let entry = section.value("knet_link_priority"), entry.value != "1" {
                refuse(entry.place, "\(entry.line) unless the transport is knet", "remove it")
            }
        }
        // With udp the default is IPv4 only (totemconfig.c:915@cs3, totem_config_get_ip_version).
        let order = conf.addressOrder
        guard let node = conf.nodes.first(where: { IPAddress($0.address).map { !order.allows($0.family) } ?? false })
        else { return }
        let origin = totem.value("ip_version") == nil ? ", the default for udp" : ""
        refuse(
            node.place,
            "ring0_addr: \(node.address) and ip_version: \(order.rawValue)\(origin)",
            "set ip_version: \(order == .ipv4 ? "ipv6" : "ipv4") in the totem section"
        )
    }

    /// Records that the daemon does not start with `setting`.
    private mutating func refuse(_ place: ConfigurationPlace, _ setting: String, _ remedy: String) {
        conflict(place, "corosync does not start with \(setting)", remedy)
    }
}
