/// The mcasts that a capture lacks, judged by their numbers. Unlike a hole, each is known to have been sent. If the
/// capture also lacks its counterpart, nothing else shows that there was a message.
struct MissingMcasts {
    private var numbers: Set<UInt32> = []
    private var hasOverflowed = false
    /// Retransmissions and merged files can still supply this many.
    private static let limit = 1024

    var isEmpty: Bool { numbers.isEmpty && !hasOverflowed }

    /// `highest` is the ring's highest number before this mcast.
    mutating func record(_ number: UInt32, after highest: UInt32) {
        let step = Int(Int32(bitPattern: number &- highest))
        if step <= 0 {
            numbers.remove(number)
        } else if hasOverflowed || numbers.count + step > Self.limit {
            hasOverflowed = true
        } else {
            for offset in 1..<step { numbers.insert(highest &+ UInt32(offset)) }
        }
    }
}
