import Bridging
import ClusterServices
import CmanNode
import TotemNode
import VirtualNetworking

/// The state of one node of a bridged cluster, on whichever side it lives.
extension BridgedCluster {
    func side(of node: Int) -> SideID { isLegacy[node] ? .legacy : .totem }

    package func isRunning(_ node: Int) -> Bool { legacyHosts[node].engine != nil || totemHosts[node].engine != nil }

    /// Whether a node that still runs has completed its leave.
    package func hasLeft(_ node: Int) -> Bool {
        legacyHosts[node].engine?.state == .left || totemHosts[node].engine?.state == .left
    }

    /// Whether the bridge has the address with which the node would start.
    package func isAddressHeld(of node: Int) -> Bool {
        bridgeHost?.held[side(of: node)]?.contains(nodeIDs[node]) == true
    }

    /// The ids of the members, ascending; nil unless the node is a member, and no membership change is under way.
    package func members(seenBy node: Int) -> [UInt32]? {
        if legacyHosts[node].engine?.state == .member { return members(of: legacyHosts[node]) }
        guard let engine = totemHosts[node].engine, engine.isSynchronised else { return nil }
        return parts?.totem.program.members(of: engine)
    }

    func members(of host: EngineHost<LegacyPart>) -> [UInt32] {
        host.engine?.members.filter { $0.state == .member }.map(\.id) ?? []
    }
}
