import Sides
import WireFormat

/// The state that a bridge leaves for its successor, its checkpoint and journal, and the queries of programs.
struct ResumeTarget: FuzzTarget {
    /// A state without native members, whose view has only the proxy of node 1.
    static var seed: [UInt8] {
        func zeros(_ count: Int) -> [UInt8] { Array(repeating: 0, count: count) }
        let proxies: [UInt8] = [1, 0, 1] + zeros(13)
        let nodes: [UInt8] = [1, 0, 1, UInt8(ascii: "a"), 2, 0, 0, 1, 1, 0, 0, 0, 1, 0, 0, 0]
        return Array([[1], zeros(11), proxies, nodes, zeros(24)].joined())
    }

    /// A checkpoint of an empty ring, with progress.
    static let checkpointSeed: [UInt8] = (0..<51).map { $0 == 0 || $0 == 42 ? 1 : 0 }

    /// A frame with the stamp 0, and the slot of an empty message.
    static let journalSeed: [UInt8] = (0..<54).map { [0: 50, 4: 1, 5: 1, 15: 4, 33: 1][$0] ?? 0 }

    func run(_ input: UnsafeRawBufferPointer) {
        if let state = ResumeState(bytes: Array(input)) { expectSame(state.bytes, input, "resume state") }
        var state = ResumeState(bytes: Self.seed)
        state?.checkpointBytes = Array(input)
        if let bytes = state?.checkpointBytes, !bytes.isEmpty { expectSame(bytes, input, "checkpoint") }
        state?.adopt(journal: input, stamp: 0)
        if input.count == QueryMessage.byteCount, let bytes = try? QueryMessage(reading: input).bytes() {
            expectSame(bytes, input, "query")
        }
    }
}
