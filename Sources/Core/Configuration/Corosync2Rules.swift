import Reporting
import WireFormat

/// The nodes and rings with which corosync 2.4 does not start, on at least one of the nodes (totemconfig.c:1337@ne,
/// totem_config_validate).
extension CorosyncConfReader {
    /// `INTERFACE_MAX`.
    private static let ringLimit = 2

    mutating func checkAsCorosync2() {
        require(totem.value("rrp_mode"), oneOf: ["none", "active", "passive"])
        for node in conf.nodeSections where node.value("ring0_addr") == nil {
            refuse(node.place, "a node that has no ring0_addr", "add it")
        }
        checkNodeIDs()
        checkRings()
        // totemconfig.c:411@ne, totem_get_crypto.
        let isOff = totem.value("secauth")?.value == "off"
        func uses(_ key: String) -> Bool { totem.value(key).map { $0.value != "none" } ?? !isOff }
        if uses("crypto_cipher"), !uses("crypto_hash") {
            let place = (totem.value("crypto_hash") ?? totem.value("crypto_cipher"))?.place ?? totem.place
            refuse(place, "a cipher and no hash", "set crypto_hash: sha1, or crypto_cipher: none")
        }
        let threshold = given("rrp_problem_count_threshold")
        for key in ["rrp_problem_count_threshold", "rrp_problem_count_mcast_threshold"] {
            guard let entry = totem.value(key), given(key) ?? threshold.map({ $0 * 10 }) == 1 else { continue }
            refuse(entry.place, entry.line, "write at least 2")
        }
    }

    /// A ring exists if it has a `bindnetaddr`, or the node has an address on it (totemconfig.c:1003@ne).
    private mutating func checkRings() {
        let rings = configuredLinks
        guard !rings.isEmpty else {
            return refuse(totem.place, "neither a bindnetaddr nor a nodelist", "add one of them")
        }
        for ring in rings {
            let place = ring.addresses.first?.place ?? ring.settings.place
            if ring.number >= Self.ringLimit {
                refuse(place, "ring \(ring.number)", "use the numbers 0 and 1")
            } else if ring.number > 0, totem.value("rrp_mode")?.value ?? "none" == "none" {
                refuse(place, "a second ring and no rrp_mode", "set rrp_mode: passive")
            }
            for entry in ring.addresses { checkAddress(entry, for: .daemon) }
            if let entry = ring.settings.value("mcastport"), Int(entry.value) == 0 {
                refuse(entry.place, entry.line, "write a port such as 5405")
            }
            checkTTL(of: ring)
            if conf.transport == .udp { checkGroup(of: ring) }
        }
        guard conf.transport == .udp, rings.count > 1 else { return }
        let pair = rings.prefix(2).map(\.settings)
        let isBroadcast = pair.map { $0.value("broadcast")?.value == "yes" }
        let groups = pair.map { $0.value("mcastaddr")?.value }
        // A broadcast moves the default port of its own ring, and of the later one.
        let defaults = [5405, isBroadcast.contains(true) ? 5407 : 5405]
        let ports = zip(pair, defaults).map { $0.value("mcastport").flatMap { Int($0.value) } ?? $1 }
        if isBroadcast.contains(true) || groups[0] != nil && groups[0] == groups[1], abs(ports[0] - ports[1]) <= 1 {
            refuse(pair[1].place, "the same address and port on both rings", "choose an mcastport at least 2 away")
        }
    }
}
