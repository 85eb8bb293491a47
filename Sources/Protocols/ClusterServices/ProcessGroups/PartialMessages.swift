import TotemWire
import WireFormat

/// Puts together messages that came in pieces (`cpg.partial-mcast`). The daemons leave that to their clients
/// (docs/protocol/cpg.md#partial-mcast); here the processor is its own client.
struct PartialMessages: Sendable {
    /// Whose message it is.
    private struct Key: Hashable, Sendable {
        var group: CPGName
        var process: CPGProcess
    }

    private struct Assembly: Sendable {
        /// What is kept of the pieces so far.
        var bytes: [UInt8] = []
        /// What they had.
        var received = 0
        var total: Int
    }

    /// What a piece brought about.
    enum Outcome: Sendable {
        /// More is to come.
        case incomplete
        /// The message is whole: its bytes, or the first of them.
        case whole([UInt8])
        /// The piece does not follow the ones before it; what was there is thrown away.
        case broken
        /// Too many messages, or bytes of them, are under way at a time.
        case tableFull
    }

    /// Longest message that is put together, in bytes. The daemons know no limit, their clients that of their memory
    /// (corosync 3.1.7, lib/cpg.c, cpg_dispatch).
    static let largestMessage = 16 << 20
    /// Most messages under way at a time, and most bytes of them.
    static let assemblyLimit = 64
    static let byteLimit = 64 << 20

    /// Most bytes that are kept of a message, however long it is; nil keeps all.
    let keptBytes: Int?
    private var assemblies: [Key: Assembly] = [:]
    /// Bytes in them.
    private var byteCount = 0

    init(keptBytes: Int? = nil) { self.keptBytes = keptBytes }

    /// Takes `bytes`, the piece that `message` describes.
    mutating func receive(_ message: CPGPartialMulticast, _ bytes: UnsafeRawBufferPointer, from node: UInt32) -> Outcome {
        let key = Key(group: message.groupName, process: CPGProcess(node: node, pid: message.pid))
        let part = CPGPartialMulticast.Part(rawValue: message.type)
        let started = take(key)
        var assembly: Assembly
        if part == .first {
            guard assemblies.count < Self.assemblyLimit else { return .tableFull }
            assembly = Assembly(total: Int(message.msglen))
        } else {
            guard part != nil, let started else { return .broken }
            assembly = started
        }
        guard min(assembly.total, keptBytes ?? .max) <= Self.largestMessage, assembly.total == Int(message.msglen) else { return .broken }
        assembly.received += bytes.count
        guard assembly.received <= assembly.total else { return .broken }
        assembly.bytes.append(contentsOf: bytes.prefix((keptBytes ?? .max) - assembly.bytes.count))
        if part == .last { return assembly.received == assembly.total ? .whole(assembly.bytes) : .broken }
        guard byteCount + assembly.bytes.count <= Self.byteLimit else { return .tableFull }
        byteCount += assembly.bytes.count
        assemblies[key] = assembly
        return .incomplete
    }

    private mutating func take(_ key: Key) -> Assembly? {
        guard let assembly = assemblies.removeValue(forKey: key) else { return nil }
        byteCount -= assembly.bytes.count
        return assembly
    }

    /// Forgets the pieces of all processes of `nodes`, of those too that were in no group.
    mutating func remove(nodes: Set<UInt32>) {
        for key in assemblies.keys.filter({ nodes.contains($0.process.node) }) { _ = take(key) }
    }

    /// Forgets the pieces of `process` in group `name`.
    mutating func remove(_ process: CPGProcess, in name: CPGName) {
        _ = take(Key(group: name, process: process))
    }
}
