/// UDP ports of a ring that is joined by relays.
package enum ClusterPorts {
    /// The range that firewalls usually open for corosync.
    static let open: ClosedRange<UInt16> = 5404...5412

    /// The option of `firewall-cmd` that opens it.
    package static let firewalldOption = "--add-port=5404-5412/udp"

    /// What a ring of corosync 2 with networks on `ports` takes: multicasts leave from the port below (totemudp.c:837@ne).
    static func taken(by ports: [UInt16]) -> Set<UInt16> { Set(ports.flatMap { [$0, $0 &- 1] }) }

    /// The relay's own port, where corosync 3 has its highest link at `port`.
    static func relay(above port: UInt16) -> UInt16 { port &+ 1 }

    /// A port for corosync 3 that is free, as is the relay's, beside a ring of corosync 2 with networks on `ports`. Each of the two that it has
    /// at most reaches two of these pairs at most.
    static func free(beside ports: [UInt16]) -> UInt16 {
        let taken = taken(by: ports)
        return [5406, 5410, 5408, 5412].first { taken.isDisjoint(with: [$0, relay(above: $0)]) } ?? 5414
    }
}
