import CmanNode
import CmanWire
import EngineKit
import VirtualNetworking
import WireFormat

/// Watches for native legacy members that lose their membership while they run.
extension BridgedCluster {
    private static let keepsMembers = "no healthy native member is lost"

    private func isRunningMember(_ node: UInt32) -> Bool {
        guard let host = legacyHosts.first(where: { nodeIDs[$0.number] == node }), let engine = host.engine else { return false }
        return engine.id == node && (engine.state == .member || engine.isInTransition)
    }

    /// No scenario has an administrator kill a node, so a proxy has no reason to send NODEDOWN or KILL for one that runs, whatever the faults.
    func checkProxy(sending datagram: UnsafeRawBufferPointer) {
        guard datagram[0] == CmanPort.membership, let packet = try? CmanPacket(reading: datagram) else { return }
        let node: UInt32
        switch packet.body {
        case .nodeDown(let message): node = message.nodeID
        case .kill: node = UInt32(bitPattern: packet.header.targetID)
        default: return
        }
        guard isRunningMember(node) else { return }
        let detail = "proxy \(packet.header.sourceID) sends \(packet.body.name) for node \(node) at \(network.now.seconds)"
        violations.append(Violation("a proxy expels no native member", detail))
    }

    /// Follows joins in what a native member sends.
    func noteJoin(in datagram: UnsafeRawBufferPointer) {
        guard datagram[0] == CmanPort.membership, let packet = try? CmanPacket(reading: datagram) else { return }
        switch packet.body {
        case .startTrans(let start) where start.reason == CmanTransitionReason.newNode.rawValue: isJoinOpen = true
        case .startTrans(let start) where start.reason == CmanTransitionReason.deadMaster.rawValue && isJoinOpen:
            afterBrokenJoin = .countedJoiner
        case .endTrans(let end):
            isJoinOpen = false
            if end.newNodeID != 0 { scheduleCheck(ofJoin: end.generation) }
        default: break
        }
    }

    /// A member that has not finished the join of `generation` by now is about to give up another one.
    func checkJoin(_ generation: UInt32) {
        guard legacyHosts.contains(where: { $0.engine?.generation == generation && $0.engine?.isInTransition == true }) else { return }
        afterBrokenJoin = .forgottenJoiner
    }

    /// The native member on `host` holds `node` for dead.
    func noteLoss(of node: UInt32, by host: Int, _ reason: CmanLeaveReason) {
        guard isRunningMember(node) else { return }
        // A member that runs acknowledges everything. Unless their link loses packets, a kernel that misses an acknowledgement has overwritten it
        // with a stale one (docs/protocol/cman.md#resending).
        let isKernelsFault = reason == .noResponse && history.profiles[host] == .kernel
        let detail = "node \(nodeIDs[host]) drops node \(node) at \(network.now.seconds): \(reason)"
        expulsions.append(Violation(Self.keepsMembers, detail, exception: isKernelsFault ? .staleAcknowledgement : afterBrokenJoin))
    }

    /// The native member on `host` has left the cluster, or given up joining it.
    func noteExit(of host: Int, _ reason: CmanLeaveReason) {
        let records = history.records[legacyHosts[host].process] ?? []
        guard reason != .down, records.contains(where: { $0.fact == .joined(id: nodeIDs[host]) }) else { return }
        let detail = "node \(nodeIDs[host]) leaves at \(network.now.seconds): \(reason)"
        expulsions.append(Violation(Self.keepsMembers, detail, exception: afterBrokenJoin))
    }

    /// A member that is still in a transition long after the faults have ended has to be rebooted.
    func noteHangingMembers() {
        for host in legacyHosts where host.engine?.isInTransition == true {
            let detail = "node \(nodeIDs[host.number]) hangs in a transition at \(network.now.seconds)"
            expulsions.append(Violation(Self.keepsMembers, detail, exception: afterBrokenJoin))
        }
    }
}
