import CmanWire
import EngineKit

/// The state of the kernel's membership thread (`CmanProfileRules.blocksOnSend`).
///
/// The thread sleeps in `kcl_sendmsg` until the previous reliable message is acknowledged
/// (cnxman.c:2191-2228@cman-kernel). That takes four seconds if a node is dead. Meanwhile the node acknowledges and
/// sends HELLOs, but deaths and membership messages wait.
struct MembershipThread: Sendable {
    /// The node whose NODEDOWN waits to be sent. Its transition starts afterwards.
    var announcedDeath: UInt32?
    /// As master, it waits for ENDTRANS to be acknowledged before it enters the barrier
    /// (membership.c:929-939@cman-kernel).
    var awaitsAcknowledgements = false
    /// The thread is not scheduled. Only a replay sets this.
    var isStalled = false
}

extension CmanNode {
    /// Whether the thread sleeps in a send.
    var isThreadBlocked: Bool { thread.isStalled || queues.holdsThread }

    /// Whether `body` is sent by the thread itself. It passes one kind of STARTTRANS to the queue instead
    /// (membership.c:1333-1334@cman-kernel).
    func blocksThread(_ body: CmanBody) -> Bool {
        guard rules.blocksOnSend else { return false }
        if case .startTrans(let start) = body { return start.reason != CmanTransitionReason.anotherRemoveNode.rawValue }
        return body.kind?.port == CmanPort.membership
    }

    /// Runs the thread until it blocks or has nothing left to do: deaths first, then messages
    /// (membership.c:389-416@cman-kernel).
    mutating func runThread(into effects: inout CmanEffects) {
        while true {
            sendQueued(ofPrograms: false, into: &effects)
            if isThreadBlocked { return }
            if case .completing(let outcome) = role {
                guard thread.awaitsAcknowledgements, outstanding == nil else { return }
                thread.awaitsAcknowledgements = false
                if rules.abandonsBarrier == .beforeWaiting, !pendingDeaths.isEmpty {
                    abandonBarrier(outcome, into: &effects)
                } else {
                    enterCompletionBarrier(outcome, into: &effects)
                }
            } else if let node = thread.announcedDeath {
                thread.announcedDeath = nil
                actOnDeath(of: node, into: &effects)
            } else if role.takesPart, !pendingDeaths.isEmpty {
                let node = pendingDeaths.removeFirst()
                if let index = table.index(ofID: node), table[index].state == .member {
                    announceDeath(index, into: &effects)
                }
            } else if !handleDeferredMessage(into: &effects) {
                return
            }
        }
    }
}
