/// A partly reassembled message.
package struct KnetFragments: Sendable {
    /// The result of adding a fragment.
    package enum Outcome: Sendable {
        case stored
        case repeated
        case complete
        /// It is inconsistent with earlier fragments.
        case contradictory
    }

    /// KNET_MAX_PACKET_SIZE: no message is longer.
    package static let messageLimit = 65_536

    /// How many fragments it has.
    package let count: Int
    /// The number of fragments received.
    package private(set) var received = 0
    /// The received fragments, each at its offset. The last one waits in `last` if it arrives before the fragment size
    /// is known.
    private var bytes: [UInt8]
    private var last: [UInt8] = []
    private var lastSize: Int?
    private var size: Int?
    private var present: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)

    /// A message of `count` fragments that reuses `buffer`.
    package init(count: Int, buffer: consuming [UInt8]) {
        self.count = count
        bytes = buffer
        bytes.removeAll(keepingCapacity: true)
    }

    /// Memory that it holds.
    var bytesHeld: Int { bytes.count + last.count }

    /// Adds fragment `sequence`, from 1 to `count`. All but the last have the same size
    /// (docs/protocol/knet.md#fragments).
    package mutating func add(_ fragment: UnsafeRawBufferPointer, sequence: Int) -> Outcome {
        guard !isPresent(sequence) else { return .repeated }
        if sequence == count {
            lastSize = fragment.count
            if size == nil { last.append(contentsOf: fragment) }
        } else {
            guard fragment.count > 0, size == nil || size == fragment.count else { return .contradictory }
            size = fragment.count
        }
        if let size {
            let lastSize = lastSize ?? 0
            guard (count - 1) * size + lastSize <= Self.messageLimit, lastSize <= size else { return .contradictory }
            store(fragment, at: (sequence - 1) * size)
        }
        markPresent(sequence)
        received += 1
        guard received == count, let size else { return .stored }
        if !last.isEmpty { last.withUnsafeBytes { store($0, at: (count - 1) * size) } }
        return .complete
    }

    /// Swaps the received bytes with a reusable buffer.
    package mutating func exchange(_ buffer: inout [UInt8]) {
        swap(&bytes, &buffer)
    }

    private mutating func store(_ fragment: UnsafeRawBufferPointer, at offset: Int) {
        // Fast path: fragments nearly always arrive in order.
        guard offset != bytes.count else { return bytes.append(contentsOf: fragment) }
        let end = offset + fragment.count
        if bytes.count < end { bytes.append(contentsOf: [UInt8](repeating: 0, count: end - bytes.count)) }
        bytes.withUnsafeMutableBytes {
            UnsafeMutableRawBufferPointer(rebasing: $0[offset..<end]).copyMemory(from: fragment)
        }
    }

    private func isPresent(_ sequence: Int) -> Bool {
        let bit: UInt64 = 1 << UInt64(sequence & 63)
        switch sequence >> 6 {
        case 0: return present.0 & bit != 0
        case 1: return present.1 & bit != 0
        case 2: return present.2 & bit != 0
        default: return present.3 & bit != 0
        }
    }

    private mutating func markPresent(_ sequence: Int) {
        let bit: UInt64 = 1 << UInt64(sequence & 63)
        switch sequence >> 6 {
        case 0: present.0 |= bit
        case 1: present.1 |= bit
        case 2: present.2 |= bit
        default: present.3 |= bit
        }
    }
}
