/// What a bridge reports.
package struct BridgeReport: Codable, Sendable {
    /// False for the standby, which does not know the cluster.
    package var isActive = true
    /// Whether the bridges could swap roles.
    package var isStandbyReady = false
    /// The ids of the nodes whose proxy is a member, and of those that have one in any phase.
    package var bridged: Set<UInt32> = []
    package var proxied: Set<UInt32> = []
    /// The ids of the failed nodes that it has yet to fence.
    package var unfenced: Set<UInt32> = []
    /// The `config_version` with which its proxies join; nil from the bridge of an earlier release.
    package var configVersion: Int?
    package var problems: [String] = []

    package init() {}
}
