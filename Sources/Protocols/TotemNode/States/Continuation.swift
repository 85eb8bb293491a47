import EngineKit
import TotemWire
import WireFormat

/// Where an operational processor stands in its ring.
package struct TotemStanding: Sendable, Hashable {
    /// The last message that was delivered.
    package var position: UInt32
    /// Whether a successor could do with `position` alone: every member has all of this processor's messages, and no
    /// message is half assembled.
    package var isResting: Bool
    /// Counts the visits of the token at which the processor has sent. Only those change its `OwnPackets`.
    package var sendings: UInt64
    /// Whether its `OwnPackets` have everything that it was given to send.
    package var isPacked: Bool
    /// Whether all of its packets have been sent, and have come back.
    package var hasDeliveredOwn: Bool
}

/// How far a processor has read the ring.
package struct TotemReading: Sendable, Hashable {
    /// The last message that was delivered.
    package var position: UInt32
    /// Every member has the messages up to this one.
    package var released: UInt32
    package var openMessages: [OpenMessage] = []

    /// That of a processor that is resting.
    package init(position: UInt32) {
        self.position = position
        released = position
    }
}

/// A processor's packets that a member may still lack. They end with a whole message.
package struct OwnPackets: Sendable, Hashable {
    /// Those that have their number in the ring.
    package var sent: [[UInt8]] = []
    /// Those that wait for the next token.
    package var waiting: [[UInt8]] = []

    package init() {}
}

/// What a processor notes for its successor.
struct Bequest: Sendable {
    var sendings: UInt64 = 0
    /// The numbers of `OwnPackets.sent`. Only a proxy keeps them.
    var sent: [UInt32] = []
    /// How many of the outgoing packets are `OwnPackets.waiting`.
    var waiting = 0
    /// Whether those are the predecessor's, and no ring has formed since.
    var isInherited = false
}

/// Lets a new process take a processor's place as a transitional member of the next ring.
///
/// Members keep a message until the token has shown that all have it. To them, the successor is a processor that has
/// lost the token, so recovery gives it whatever its predecessor had not received, and gives them its own packets.
extension TotemNode {
    /// Nil unless the ring is operational and synchronised.
    package var standing: TotemStanding? {
        guard state == .operational, !awaitsTransAck else { return nil }
        return TotemStanding(
            position: received.highDelivered,
            isResting: !precedes(passing.lastReleased, passing.lastSent) && !hasWaitingMessages
                && assemblies.isBetweenMessages,
            sendings: bequest.sendings,
            isPacked: packer.isEmpty && outgoing.count == bequest.waiting,
            hasDeliveredOwn: outgoing.isEmpty && !precedes(received.highDelivered, passing.lastSent)
        )
    }

    package var reading: TotemReading {
        var reading = TotemReading(position: received.highDelivered)
        reading.released = earlier(passing.lastReleased, received.highDelivered)
        reading.openMessages = assemblies.openMessages
        return reading
    }

    package var ownPackets: OwnPackets {
        func bytes(of packet: PacketStore.Handle) -> [UInt8] { packets.withBytes(packet) { Array($0) } }
        var own = OwnPackets()
        own.sent = bequest.sent.compactMap { regularQueue[$0] }.map(bytes(of:))
        own.waiting = outgoing.prefix(bequest.waiting).map(bytes(of:))
        return own
    }

    /// This visit of the token has sent the last `count` messages. It has flushed the packer before.
    mutating func noteSending(of count: UInt32) {
        guard count > 0, state != .recovery, companions != nil else { return }
        bequest.sendings += 1
        if !awaitsTransAck { bequest.waiting = outgoing.count }
        bequest.sent.removeFirst(bequest.sent.prefix { regularQueue[$0] == nil }.count)
        for distance in (0..<count).reversed() { bequest.sent.append(token.sequence &- distance) }
    }

    /// A ring has formed. If it continues nobody's but this host's, its members have seen this processor leave, and
    /// must not get what the predecessor was about to send.
    mutating func reviewBequest() {
        bequest.sent = []
        guard bequest.isInherited else { return }
        bequest.isInherited = false
        guard transitionalMembers.allSatisfy({ $0 == nodeID || companions?.contains($0) == true }) else { return }
        while bequest.waiting > 0, let packet = outgoing.popFirst() {
            packets.remove(packet)
            bequest.waiting -= 1
        }
    }

    /// Call it instead of `start`. Returns false, and does nothing, unless this processor can have been in that ring.
    package mutating func resume(
        _ ring: TotemRingID,
        members: [UInt32],
        reading: TotemReading,
        own: OwnPackets,
        at now: Instant,
        into effects: inout Output
    ) -> Bool {
        guard state == .idle, ring.sequence == configuration.storedRingSequence, members.contains(nodeID),
            members == identities.ordered(NodeList(members)),
            let id = ring.wire as? Dialect.Ring ?? ring.addressedWire as? Dialect.Ring,
            reading.position &- reading.released < UInt32(SortQueue.windowSize), own.waiting.count <= outgoing.room,
            (own.sent + own.waiting).allSatisfy({ storedMessage($0) != nil })
        else { return false }
        ringID = id
        oldRingID = id
        self.members = members
        newMembers = members
        gathering.processors = NodeList(members)
        regularQueue.removeAll(newHead: reading.released &+ 1, from: &packets)
        received = ReceivedRange(start: reading.position)
        assemblies.openMessages = reading.openMessages
        restore(own)
        restartPauseCheck(at: now)
        enterGather(at: now, into: &effects)
        handleOwnCopies(at: now, into: &effects)
        return true
    }

    private mutating func restore(_ own: OwnPackets) {
        for bytes in own.sent {
            guard let message = storedMessage(bytes), message.ring == ringID, regularQueue.contains(message.sequence),
                regularQueue[message.sequence] == nil, let packet = bytes.withUnsafeBytes({ packets.insert($0) })
            else { continue }
            regularQueue.insert(packet, at: message.sequence)
            if precedes(received.highSequence, message.sequence) { received.highSequence = message.sequence }
        }
        received.extend(over: regularQueue)
        for bytes in own.waiting {
            if let packet = bytes.withUnsafeBytes({ packets.insert($0) }) { outgoing.append(packet) }
        }
        bequest.waiting = outgoing.count
        bequest.isInherited = true
    }
}
