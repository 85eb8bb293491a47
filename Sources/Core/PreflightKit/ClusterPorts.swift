import Configuration

/// The UDP ports that firewalls usually open for corosync.
package enum ClusterPorts {
    package static let open: ClosedRange<UInt16> = 5404...5412

    /// The option of `firewall-cmd` that opens them.
    package static let firewalldOption = "--add-port=5404-5412/udp"

    /// The ports of `networks`, for messages.
    package static func list(_ networks: [TotemNetwork]) -> String {
        Set(networks.map(\.port)).sorted().map { "\($0)" }.joined(separator: " and ")
    }
}
