/// Tokens that came in this turn of the caller's loop.
///
/// A token must not overtake messages that were sent before it: the next node would ask for them again. The daemons read what waits before
/// they take a token; a relay has several sockets, and does the same over all of them.
struct HeldTokens: Sendable {
    /// Where a token came from.
    enum Origin: Sendable {
        /// From an old node.
        case old(UInt32)
        /// From the relay of an upgraded node.
        case relay(UInt32)
        /// From the daemon beside this relay, for a node.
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

    /// Hands out the tokens in the order in which they came.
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
