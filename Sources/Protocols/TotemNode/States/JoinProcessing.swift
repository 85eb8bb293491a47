import EngineKit
import TotemWire

/// The contents of a JOIN, as node ids.
struct ReceivedJoin: Sendable {
    var sender: UInt32
    var processors: NodeList
    var failed: NodeList
    var ringSequence: UInt64
    /// Whether the sender is leaving.
    var isLeave: Bool
}

extension TotemNode {
    /// message_handler_memb_join (docs/protocol/totem-ring.md#receiving-a-join).
    mutating func receiveJoin(_ join: ReceivedJoin, at now: Instant, into effects: inout Output) {
        // JOINs that queued up during a pause are stale (docs/protocol/totem-ring.md#gather). Over udp the daemons also
        // drop those that they find in front of a token, because they read them while handling it
        // (docs/protocol/totem-ring.md#receiving-a-join). Here such a JOIN, or a LEAVE, which is never repeated, has
        // been processed by the time the token is.
        if rules.flushesJoins, now - pauseCheck > configuration.timers.token / 2 {
            counters.joinsFlushed += 1
            return
        }
        highestRingSequence = max(highestRingSequence, join.ringSequence)
        switch state {
        case .operational:
            if !isOutdated(join) { process(join, at: now, into: &effects) }
        case .gather:
            process(join, at: now, into: &effects)
        case .commit:
            guard newMembers.contains(join.sender), join.ringSequence >= ringID.sequence else { return }
            process(join, at: now, into: &effects)
            enterGather(at: now, into: &effects)
        case .recovery:
            guard newMembers.contains(join.sender), join.ringSequence >= ringID.sequence else { return }
            process(join, at: now, into: &effects)
            abandonRecovery(at: now, into: &effects)
        case .idle, .left:
            break
        }
    }

    /// Whether a JOIN that reaches an operational ring is outdated (ignore_join_under_operational).
    private func isOutdated(_ join: ReceivedJoin) -> Bool {
        if join.failed.contains(nodeID) { return rules.ignoresOutdatedJoins || !repeatsWeaknesses }
        return rules.ignoresOutdatedJoins && members.contains(join.sender) && join.ringSequence < ringID.sequence
    }

    /// memb_join_process.
    private mutating func process(_ join: ReceivedJoin, at now: Instant, into effects: inout Output) {
        let sender = join.sender
        let processors = join.processors
        let failed = join.failed
        noteAccusations(in: join)
        if processors.isSameSet(as: gathering.processors), failed.isSameSet(as: gathering.failed) {
            if !join.isLeave { gathering.consensus.insert(sender) }
            if gathering.isAgreed, gathering.failedToReceive {
                gathering.failedToReceive = false
                gathering.processors = NodeList([nodeID])
                gathering.failed = NodeList()
                createCommitToken()
                enterCommit(at: now, into: &effects)
                return
            }
            if gathering.isAgreed, identities.first(of: gathering.candidates) == nodeID {
                createCommitToken()
                enterCommit(at: now, into: &effects)
            }
        } else if processors.isSubset(of: gathering.processors) && failed.isSubset(of: gathering.failed)
            || gathering.failed.contains(sender)
        {
            // The sender catches up when it receives this processor's JOIN, or else is ignored.
        } else {
            let known = gathering.processors.count + gathering.failed.count
            gathering.processors.merge(processors)
            merge(failed: failed, of: sender)
            failAccusers()
            // If GATHER were re-entered without any news, as in the daemons, two processors that disagree about the
            // fail list would answer every JOIN with a JOIN, and neither would ever give up on the other. The running
            // join and consensus timers send the same information at a reasonable rate.
            let isNews = gathering.processors.count + gathering.failed.count > known
            if isNews || state != .gather { enterGather(at: now, into: &effects) }
            return
        }
        // The JOIN of a member that restarts quickly has no news, yet its ring is gone.
        if state == .operational, rules.anyJoinEndsRing { enterGather(at: now, into: &effects) }
    }

    /// As a rule, only the fail list of a member of the last ring is trusted: processors from other rings cannot know.
    private mutating func merge(failed: NodeList, of sender: UInt32) {
        if failed.contains(nodeID), isNative(sender) {
            gathering.accusers.insert(sender)
            gathering.consensus = gathering.consensus.subtracting(NodeList([sender]))
        } else if failed.contains(nodeID) {
            gathering.failed.insert(sender)
        } else if rules.trustsNonMembers || members.contains(sender) {
            gathering.failed.merge(failed)
        }
    }
}
