import TotemWire

/// The incomplete messages from one host (docs/protocol/knet.md#fragments).
struct Reassembly: Sendable {
    /// The result of adding a fragment.
    enum Outcome {
        /// Other fragments are missing.
        case incomplete
        /// It was the last one; these are the bytes of the message.
        case complete([UInt8])
        /// The fragment's number or size is invalid.
        case invalid
    }

    private struct Unfinished: Sendable {
        var sequence: UInt16
        var fragments: KnetFragments
    }

    /// KNET_DEFRAG_BUFFERS.
    static let limit = 32

    /// Oldest first.
    private var unfinished: [Unfinished] = []

    /// Adds a fragment of `data`'s message; `newest` is the highest sequence number that the host has sent. Memory
    /// comes from `buffers`.
    mutating func add(
        _ fragment: UnsafeRawBufferPointer,
        _ data: KnetData,
        newest: UInt16,
        buffers: inout BufferPool
    ) -> Outcome {
        guard 1...data.fragmentCount ~= data.fragmentSequence, data.fragmentCount < UInt8.max else { return .invalid }
        let index =
            unfinished.firstIndex { $0.sequence == data.sequence } ?? begin(data, newest: newest, buffers: &buffers)
        let isOfOneMessage = unfinished[index].fragments.count == Int(data.fragmentCount)
        switch isOfOneMessage
            ? unfinished[index].fragments.add(fragment, sequence: Int(data.fragmentSequence)) : .contradictory
        {
        case .stored, .repeated: return .incomplete
        case .complete: return .complete(remove(index))
        case .contradictory:
            buffers.give(remove(index))
            return .invalid
        }
    }

    /// Drops all incomplete messages, because the host restarted or is gone.
    mutating func removeAll(to buffers: inout BufferPool) {
        while !unfinished.isEmpty { buffers.give(remove(unfinished.count - 1)) }
    }

    private mutating func begin(_ data: KnetData, newest: UInt16, buffers: inout BufferPool) -> Int {
        for index in unfinished.indices.reversed() where newest &- unfinished[index].sequence > UInt16(Self.limit) {
            buffers.give(remove(index))
        }
        if unfinished.count == Self.limit { buffers.give(remove(0)) }
        unfinished.append(
            Unfinished(
                sequence: data.sequence,
                fragments: KnetFragments(count: Int(data.fragmentCount), buffer: buffers.take())
            )
        )
        return unfinished.count - 1
    }

    private mutating func remove(_ index: Int) -> [UInt8] {
        var message: [UInt8] = []
        unfinished[index].fragments.exchange(&message)
        unfinished.remove(at: index)
        return message
    }
}
