import CmanWire
import WireFormat

/// The clusters whose packets have been recognised. cman has no magic number, so an ambiguous packet counts as cman
/// only if its cluster number has been seen on the same UDP port.
struct CmanConversations {
    private struct Key: Hashable {
        var port: UInt16
        var cluster: UInt16
        var hasShortHeader: Bool
    }

    /// The evidence about a cluster's generation.
    struct Memory: Equatable {
        /// The generations that have not been ruled out.
        var possible: CmanGenerations
        /// The generations that a joining node claims, until its request is refused.
        var claim: CmanGenerations?

        /// The generations to choose from.
        var likely: CmanGenerations { claim ?? possible }
    }

    /// A reliable message that may be retransmitted.
    private struct Sent {
        var source: IPAddress
        var sequence: UInt16
        var port: UInt8
        var digest: Int
        var frame: Int
        var time: Int64
    }

    private var known: [Key: Memory] = [:]
    private var recent: [Sent] = []
    private var oldest = 0

    /// The limits on remembered conversations, and on the reliable messages of all conversations together.
    private static let conversationLimit = 1024
    private static let recentLimit = 512

    /// Nil if the cluster has not been seen.
    func memory(port: UInt16, cluster: UInt16, hasShortHeader: Bool) -> Memory? {
        known[Key(port: port, cluster: cluster, hasShortHeader: hasShortHeader)]
    }

    mutating func remember(_ memory: Memory, port: UInt16, cluster: UInt16, hasShortHeader: Bool) {
        let key = Key(port: port, cluster: cluster, hasShortHeader: hasShortHeader)
        if known.count < Self.conversationLimit || known[key] != nil { known[key] = memory }
    }

    /// The time within which an identical message is a retransmission, in nanoseconds. A restarted node counts from 1
    /// again.
    private static let repetitionLimit: Int64 = 60_000_000_000

    /// The earlier frame with the same reliable message. Remembers a new message, and returns nil for it.
    mutating func repeated(
        _ header: CmanHeader,
        body: UnsafeRawBufferPointer,
        from source: IPAddress,
        frame: Int,
        time: Int64
    ) -> Int? {
        var hasher = Hasher()
        hasher.combine(bytes: body)
        let digest = hasher.finalize()
        for sent in recent where sent.sequence == header.sequence && sent.source == source {
            if sent.port == header.targetPort, sent.digest == digest, time &- sent.time < Self.repetitionLimit {
                return sent.frame
            }
        }
        let entry = Sent(
            source: source,
            sequence: header.sequence,
            port: header.targetPort,
            digest: digest,
            frame: frame,
            time: time
        )
        if recent.count < Self.recentLimit {
            recent.append(entry)
        } else {
            recent[oldest] = entry
            oldest = (oldest + 1) % Self.recentLimit
        }
        return nil
    }
}
