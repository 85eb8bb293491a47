import EngineKit
import TotemWire
import WireFormat

/// Lets a new process take a processor's place as a transitional member of the next ring.
///
/// Members keep a message until the token has shown that all have it. To them, the successor is a processor that has
/// lost the token, so recovery gives it whatever its predecessor had not received.
extension TotemNode {
    /// The last message that was delivered. Nil unless a successor could do with that number alone: every member has
    /// all of this processor's messages, and no message is half assembled.
    package var restingPosition: UInt32? {
        guard state == .operational, !awaitsTransAck, !precedes(passing.lastReleased, passing.lastSent),
            !hasWaitingMessages, assemblies.isBetweenMessages
        else { return nil }
        return received.highDelivered
    }

    /// Call it instead of `start`. Returns false, and does nothing, unless this processor can have been in that ring.
    package mutating func resume(
        _ ring: TotemRingID,
        members: [UInt32],
        position: UInt32,
        at now: Instant,
        into effects: inout Output
    ) -> Bool {
        guard state == .idle, ring.sequence == configuration.storedRingSequence, members.contains(nodeID),
            members == identities.ordered(NodeList(members)),
            let id = ring.wire as? Dialect.Ring ?? ring.addressedWire as? Dialect.Ring
        else { return false }
        ringID = id
        oldRingID = id
        self.members = members
        newMembers = members
        gathering.processors = NodeList(members)
        regularQueue.removeAll(newHead: position &+ 1, from: &packets)
        received = ReceivedRange(start: position)
        restartPauseCheck(at: now)
        enterGather(at: now, into: &effects)
        handleOwnCopies(at: now, into: &effects)
        return true
    }
}
