import CmanWire

/// Notices that the captures lack packets of kernel cman that have arrived, because their receivers acknowledge them.
struct MissedPacketWatch {
    private(set) var hasMissedAny = false
    /// The sequence number of each node's latest new message.
    private var latest: [UInt32: UInt16] = [:]

    /// A number that is further ahead belongs to another life of its node.
    private static let window: ClosedRange<UInt16> = 1...64
    private static let nodeLimit = 1024

    mutating func process(_ header: CmanHeader, from node: UInt32, to receiver: UInt32?, isRepeated: Bool) {
        if header.acknowledgement != 0, let receiver, let known = latest[receiver],
            Self.window.contains(header.acknowledgement &- known)
        {
            hasMissedAny = true
        }
        if header.sequence != 0, !isRepeated, latest[node] != nil || latest.count < Self.nodeLimit {
            latest[node] = header.sequence
        }
    }
}
