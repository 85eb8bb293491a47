import TotemWire
import WireFormat

/// Reassembles fragmented messages (`cpg.partial-mcast`). The daemons leave that to their clients
/// (docs/protocol/cpg.md#partial-mcast); here the processor is its own client.
struct PartialMessages: Sendable {
    /// Identifies a message's sender.
    private struct Key: Hashable, Sendable {
        var group: CPGName
        var process: CPGProcess
    }

    private struct Assembly: Sendable {
        /// The bytes kept so far.
        var bytes: [UInt8] = []
        /// The number of bytes received, including those not kept.
        var received = 0
        var total: Int
    }

    /// The result of receiving a fragment.
    enum Outcome: Sendable {
        /// More is to come.
        case incomplete
        /// The message is complete: its bytes, or only the first `keptBytes`.
        case whole([UInt8])
        /// The fragment is out of sequence, and the partial message was discarded.
        case broken
        /// Too many messages or bytes are being reassembled at once.
        case tableFull
    }

    /// The largest message to reassemble, in bytes. The daemons have no limit, and their clients are limited only by
    /// memory (corosync 3.1.7, lib/cpg.c, cpg_dispatch).
    static let largestMessage = 16 << 20
    /// The limits on messages and bytes being reassembled at once.
    static let assemblyLimit = 64
    static let byteLimit = 64 << 20

    /// The maximum number of bytes kept of a message; nil keeps all.
    let keptBytes: Int?
    private var assemblies: [Key: Assembly] = [:]
    /// The total size of the assemblies.
    private var byteCount = 0

    init(keptBytes: Int? = nil) { self.keptBytes = keptBytes }

    /// Adds `bytes`, the fragment that `message` describes.
    mutating func receive(_ message: CPGPartialMulticast, _ bytes: UnsafeRawBufferPointer, from node: UInt32) -> Outcome
    {
        let key = Key(group: message.groupName, process: CPGProcess(node: node, pid: message.pid))
        let part = CPGPartialMulticast.Part(rawValue: message.type)
        let started = removeAssembly(key)
        var assembly: Assembly
        if part == .first {
            guard assemblies.count < Self.assemblyLimit else { return .tableFull }
            assembly = Assembly(total: Int(message.msglen))
        } else {
            guard part != nil, let started else { return .broken }
            assembly = started
        }
        guard min(assembly.total, keptBytes ?? .max) <= Self.largestMessage, assembly.total == Int(message.msglen)
        else { return .broken }
        assembly.received += bytes.count
        guard assembly.received <= assembly.total else { return .broken }
        assembly.bytes.append(contentsOf: bytes.prefix((keptBytes ?? .max) - assembly.bytes.count))
        if part == .last { return assembly.received == assembly.total ? .whole(assembly.bytes) : .broken }
        guard byteCount + assembly.bytes.count <= Self.byteLimit else { return .tableFull }
        byteCount += assembly.bytes.count
        assemblies[key] = assembly
        return .incomplete
    }

    private mutating func removeAssembly(_ key: Key) -> Assembly? {
        guard let assembly = assemblies.removeValue(forKey: key) else { return nil }
        byteCount -= assembly.bytes.count
        return assembly
    }

    /// Discards the fragments of all processes on `nodes`, including processes that were in no group.
    mutating func remove(nodes: Set<UInt32>) {
        for key in assemblies.keys.filter({ nodes.contains($0.process.node) }) { _ = removeAssembly(key) }
    }

    /// Forgets the pieces of `process` in group `name`.
    mutating func remove(_ process: CPGProcess, in name: CPGName) {
        _ = removeAssembly(Key(group: name, process: process))
    }
}
