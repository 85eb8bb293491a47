/// One Linux bridge per network, in namespaces of their own that last as long as this object.
final class Switch: Sendable {
    let namespaces: Namespaces

    init(networks: Int) throws(LaboratoryError) {
        namespaces = try Namespaces(setup: "cd /; mount -n -t tmpfs dev dev")
        // No router asks for multicast memberships here, so a bridge that snoops on them would forget them.
        try namespaces.ip(
            ["link set lo up"] + (0..<networks).map { "link add br\($0) up type bridge mcast_snooping 0" }
        )
    }

    deinit { namespaces.end() }
}
