import CmanNode
import CmanWire
import EngineKit
import VirtualNetworking
import WireFormat

/// A transition that admits a node. If a member dies during one, kernels disagree about the new node (docs/protocol/cman-membership.md#b6).
struct Join {
    var began: Instant
    var ended: Instant?
    /// The form that the bug would take.
    var bug = HistoricalException.forgottenJoiner
}

/// A native legacy member that ran, and lost its membership.
struct Loss {
    enum Manner: Equatable {
        case dropped(CmanLeaveReason)
        case left(CmanLeaveReason)
        case hangs
    }

    var node: UInt32
    var manner: Manner
    var violation: Violation
    /// The join that may have caused it.
    var join: Join?
}

/// Watches for native legacy members that lose their membership while they run.
extension BridgedCluster {
    /// A disagreement about a new node shows at the next HELLO, and costs a node in the transition that follows.
    private static let wakeOfJoin = Interval.seconds(60)

    private func isRunningMember(_ node: UInt32) -> Bool {
        guard let host = legacyHosts.first(where: { nodeIDs[$0.number] == node }), let engine = host.engine else { return false }
        return engine.id == node && (engine.state == .member || engine.isInTransition)
    }

    /// Describes a NODEDOWN or KILL for a native member that runs; nil for any other datagram.
    func accusation(in datagram: UnsafeRawBufferPointer) -> String? {
        guard datagram[0] == CmanPort.membership, let packet = try? CmanPacket(reading: datagram) else { return nil }
        let node: UInt32
        switch packet.body {
        case .nodeDown(let message): node = message.nodeID
        case .kill: node = UInt32(bitPattern: packet.header.targetID)
        default: return nil
        }
        guard isRunningMember(node) else { return nil }
        return "proxy \(packet.header.sourceID) sends \(packet.body.name) for node \(node) at \(network.now.seconds)"
    }

    /// No scenario has an administrator kill a node, so a proxy has no reason to accuse one that runs, whatever the faults.
    func checkProxy(sending datagram: UnsafeRawBufferPointer) {
        if let detail = accusation(in: datagram) { violations.append(Violation("a proxy expels no native member", detail)) }
    }

    /// Follows joins in what a native member sends.
    func noteJoin(in datagram: UnsafeRawBufferPointer) {
        guard datagram[0] == CmanPort.membership, let packet = try? CmanPacket(reading: datagram) else { return }
        let isOpen = lastJoin != nil && lastJoin?.ended == nil
        switch packet.body {
        case .joinAck(let answer) where answer.type == CmanJoinAnswer.ok.rawValue && !isOpen: lastJoin = Join(began: network.now)
        case .startTrans(let start) where start.reason == CmanTransitionReason.deadMaster.rawValue && isOpen: lastJoin?.bug = .countedJoiner
        case .endTrans where isOpen: lastJoin?.ended = network.now
        default: break
        }
    }

    private func lose(_ node: UInt32, _ manner: Loss.Manner, _ detail: String, exception: HistoricalException? = nil) {
        let isRecent = lastJoin?.ended.map { network.now - $0 < Self.wakeOfJoin } ?? true
        let violation = Violation("no healthy native member is lost", detail, exception: exception)
        losses.append(Loss(node: node, manner: manner, violation: violation, join: isRecent || manner == .hangs ? lastJoin : nil))
    }

    /// The native member on `host` holds `node` for dead.
    func noteLoss(of node: UInt32, by host: Int, _ reason: CmanLeaveReason) {
        guard isRunningMember(node) else { return }
        // A member that runs acknowledges everything. Unless their link loses packets, a kernel that misses an acknowledgement has overwritten it
        // with a stale one (docs/protocol/cman.md#resending).
        let isKernelsFault = reason == .noResponse && history.profiles[host] == .kernel
        let detail = "node \(nodeIDs[host]) drops node \(node) at \(network.now.seconds): \(reason)"
        lose(node, .dropped(reason), detail, exception: isKernelsFault ? .staleAcknowledgement : nil)
    }

    /// The native member on `host` has left the cluster, or given up joining it.
    func noteExit(of host: Int, _ reason: CmanLeaveReason) {
        let records = history.records[legacyHosts[host].process] ?? []
        guard reason != .down, records.contains(where: { $0.fact == .joined(id: nodeIDs[host]) }) else { return }
        lose(nodeIDs[host], .left(reason), "node \(nodeIDs[host]) leaves at \(network.now.seconds): \(reason)")
    }

    /// A member that is still in a transition long after the faults have ended has to be rebooted.
    func noteHangingMembers() {
        for host in legacyHosts where host.engine?.isInTransition == true {
            lose(nodeIDs[host.number], .hangs, "node \(nodeIDs[host.number]) hangs in a transition at \(network.now.seconds)")
        }
    }
}
