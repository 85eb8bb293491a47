/// Tokens received in this iteration of the caller's loop.
///
/// A token must not overtake messages that were sent before it, or the next node would request their retransmission.
/// The daemons drain their socket before they process a token; a relay does the same across all its sockets.
struct HeldTokens: Sendable {
    /// Where a token came from.
    enum Origin: Sendable {
        /// From an old node.
        case old(UInt32)
        /// From the relay of an upgraded node.
        case relay(UInt32)
        /// From the local daemon, for a node.
        case daemon(to: UInt32)
    }

    private var bytes: [UInt8] = []
    private var tokens: [(origin: Origin, range: Range<Int>)] = []

    var isEmpty: Bool { tokens.isEmpty }

    mutating func hold(_ token: UnsafeRawBufferPointer, from origin: Origin) {
        let start = bytes.count
        bytes.append(contentsOf: token)
        tokens.append((origin, start..<bytes.count))
    }

    /// Calls `body` with each token, in order of arrival.
    func forEach(_ body: (UnsafeRawBufferPointer, Origin) -> Void) {
        bytes.withUnsafeBytes { bytes in
            for token in tokens { body(UnsafeRawBufferPointer(rebasing: bytes[token.range]), token.origin) }
        }
    }

    /// Forgets them and keeps the memory.
    mutating func removeAll() {
        bytes.removeAll(keepingCapacity: true)
        tokens.removeAll(keepingCapacity: true)
    }
}
