import Glibc
import Synchronization

/// Numbers that survive a crash of the process. Storing one is a memory write without a system call.
///
/// They guarantee that no message is delivered twice after a restart: the last reliable sequence number accepted from
/// each legacy member, and the last ring sequence number of each processor.
///
/// The numbers are in memory that outlives the process, and a thread copies them to the file. Mapping the file itself
/// would block the writer while the file system is frozen, which backups of virtual machines do for seconds. A crash of
/// the host may lose the last writes; it counts as a partition.
public final class StateFile {
    /// The meaning of a number.
    public enum Kind: UInt32, Sendable {
        /// The last reliable sequence number accepted from a legacy member.
        case reliableSequence = 1
        /// The ring sequence number that a Totem processor stored last.
        case ringSequence = 2
        /// The highest expected votes that a node has seen (`expected_votes_tracking`).
        case expectedVotes = 3
        /// When a proxy last joined the legacy cluster of which this node was a member, and the node's role in that
        /// join.
        case partInJoin = 4
    }

    private struct Key: Hashable {
        var kind: Kind
        var node: UInt32
    }

    /// A number in the file. The kind is written last, so that a slot is either whole or free.
    struct Slot {
        var kind: UInt32
        var node: UInt32
        var value: UInt64
    }

    static let magic: UInt64 = 0x3153_5442_4749_5202
    private static let capacity = 8192
    /// The size of the slots, including the header slot, in bytes.
    static var size: Int { MemoryLayout<Slot>.stride * (capacity + 1) }
    /// The size of `annex`, in bytes.
    package static var annexSize: Int { 1 << 16 }

    private let slots: UnsafeMutableBufferPointer<Slot>
    private let copy: StateCopy
    private var sharedLog: SharedLog?
    private var places: [Key: Int] = [:]

    /// Opens the file at `path`, or creates it with mode 0600. Only one process may have it open.
    public init(path: String) throws(SystemCallError) {
        copy = try StateCopy(path: path)
        let first = copy.memory.start.bindMemory(to: Slot.self, capacity: Self.capacity + 1)
        slots = UnsafeMutableBufferPointer(start: first + 1, count: Self.capacity)
        for (index, slot) in slots.enumerated() {
            guard let kind = Kind(rawValue: slot.kind),
                places.updateValue(index, forKey: Key(kind: kind, node: slot.node)) == nil
            else {
                break
            }
        }
        copy.used.store(places.count, ordering: .releasing)
        try copy.begin()
    }

    deinit {
        // Before the file's lock is released, and the next process opens the log.
        sharedLog = nil
        copy.finish()
    }

    /// Stores the number of `kind` of `node`: one memory write, unless it is the first one. Returns false when the file
    /// is full.
    @discardableResult
    public func store(_ value: UInt64, _ kind: Kind, of node: UInt32) -> Bool {
        defer { copy.changes.add(1, ordering: .releasing) }
        let key = Key(kind: kind, node: node)
        if let place = places[key] {
            slots[place].value = value
            return true
        }
        let place = places.count
        guard place < slots.count else { return false }
        slots[place].node = node
        slots[place].value = value
        slots[place].kind = kind.rawValue
        places[key] = place
        copy.used.store(places.count, ordering: .releasing)
        return true
    }

    /// Memory that survives a crash of the process, but is never copied to the file. After a clean exit or a reboot it
    /// is zero.
    package var annex: UnsafeMutableRawPointer { copy.memory.start + Self.size }

    /// Whether the next process would find `annex`. If /dev/shm was full at the start, `log` tries again.
    package var isShared: Bool { copy.isShared.load(ordering: .relaxed) }

    /// Like `annex`, but of any size.
    package func log() throws(SystemCallError) -> SharedLog {
        try copy.share()
        if let sharedLog { return sharedLog }
        let log = try SharedLog(named: copy.name)
        sharedLog = log
        return log
    }

    /// Why the file lacks the latest numbers, which a crash of the host would then lose.
    package var writeFailure: SystemCallError? {
        let code = copy.failure.load(ordering: .relaxed)
        return code == 0 ? nil : SystemCallError("write the state file", code: code)
    }

    /// Every number of `kind`, by node.
    public func all(_ kind: Kind) -> [UInt32: UInt64] {
        var result: [UInt32: UInt64] = [:]
        for (key, place) in places where key.kind == kind { result[key.node] = slots[place].value }
        return result
    }
}
