import Dissection

/// A message for a cman port, in the same terms on both sides.
struct PortMessage {
    var port: UInt8
    /// Nil in a `raw` group, which has no header.
    var sourcePort: UInt8?
    /// 0 for all nodes.
    var target: UInt32
    var length: Int
    /// Of the payload.
    var digest: UInt64
    var mark: Mark
    /// Its place in the ring's order; nil on the legacy side.
    var order: DeliveryOrder?
    /// Its sender's number for it; nil on the ring.
    var sequence: UInt16?

    func precedes(_ other: PortMessage) -> Bool {
        if let order, let otherOrder = other.order { return order < otherOrder }
        // Two files can have neighbours the wrong way round. Other numbers may be those of another process.
        if let sequence, let otherSequence = other.sequence,
            abs(mark.seconds(since: other.mark)) < Circumstances.settling,
            let lead = Int8(exactly: Int16(bitPattern: otherSequence &- sequence))
        {
            return lead > 0
        }
        return mark.frame < other.mark.frame
    }
}

/// What the packets of either side mean.
enum Observation {
    case joined(Member)
    case departed(Member)
    /// Another process of the bridge has taken over a legacy proxy, which stays a member.
    case resumed
    /// Its votes are known, or have changed.
    case votes(Member)
    /// It has set the expected votes of its side.
    case expectedVotes(Member, UInt32, former: UInt32?)
    case opened(Member, port: UInt8)
    case closed(Member, port: UInt8)
    /// The role is that of the sender, which need not be a member any more.
    case message(PortMessage, from: Member, role: Member.Role)
}
