import EngineKit
import LinuxRuntime
import Sides
import Synchronization

/// The engine's `ResumeState` and its journal, kept for the next process in case this one is killed
/// (docs/internals/process-formats.md#the-resume-state).
final class ResumeRecord {
    private struct Header {
        /// The length of the state; 0 while it is being replaced.
        var length: UInt64
        /// When the state was last known to be true, in nanoseconds of the monotonic clock.
        var confirmed: UInt64
    }

    /// At the end of the memory, where releases without a checkpoint do not look.
    private struct Trailer {
        /// The length of the checkpoint, which follows the state.
        var length: UInt64
        /// 0 while there is no progress, or it is being replaced.
        var hasProgress: UInt64
        var progress: MessageProgress
    }

    /// Owns the memory.
    private let file: StateFile
    private let header: UnsafeMutablePointer<Header>
    private let trailer: UnsafeMutablePointer<Trailer>
    private let content: UnsafeMutableRawBufferPointer
    /// The engine's revision that is stored.
    private var revision: UInt64?
    private var progress: MessageProgress?
    /// That of the stored state, and the one that the journal names.
    private var stamp: (state: UInt64, journal: UInt64?) = (0, nil)
    private var writer = JournalWriter()
    /// The journal is begun afresh when it reaches this size, or at once if that is nil.
    private var journalLimit: Int?
    private var nextAttempt = Instant.zero
    /// Why there is no journal.
    private(set) var journalFailure: SystemCallError?

    private static let smallestJournalLimit = 4 << 20
    private static let retryInterval = Interval.seconds(1)

    init(in file: StateFile) {
        let size = MemoryLayout<Header>.size
        self.file = file
        header = file.annex.bindMemory(to: Header.self, capacity: 1)
        let end = StateFile.annexSize - MemoryLayout<Trailer>.stride
        trailer = (file.annex + end).bindMemory(to: Trailer.self, capacity: 1)
        content = UnsafeMutableRawBufferPointer(start: file.annex + size, count: end - size)
    }

    /// The state that the previous process left; nil if there is none, or it has another format.
    func read(at now: Instant) -> (state: ResumeState, age: Interval)? {
        let confirmed = Instant(nanoseconds: Int64(clamping: header.pointee.confirmed))
        let bytes = Array(content.prefix(Int(clamping: header.pointee.length)))
        guard var state = ResumeState(bytes: bytes) else { return nil }
        let checkpoint = Array(content.dropFirst(bytes.count).prefix(Int(clamping: trailer.pointee.length)))
        state.checkpointBytes = checkpoint
        state.progress = trailer.pointee.hasProgress == 0 ? nil : trailer.pointee.progress
        let stamp = ResumeState.stamp(of: bytes, checkpoint: checkpoint)
        try? file.log().read { state.adopt(journal: $0, stamp: stamp) }
        return (state, now - confirmed)
    }

    /// Stores `state` unless this `revision` is stored. Call it before the engine's effects are carried out.
    func store(_ state: @autoclosure () -> ResumeState, revision: UInt64) {
        guard self.revision != revision else { return }
        self.revision = revision
        let state = state()
        let bytes = state.bytes
        let checkpoint = state.checkpointBytes
        stamp.state = ResumeState.stamp(of: bytes, checkpoint: checkpoint)
        header.pointee.length = 0
        guard bytes.count + checkpoint.count <= content.count else { return }
        // The process may be killed between any two instructions.
        atomicMemoryFence(ordering: .sequentiallyConsistent)
        content.copyBytes(from: bytes + checkpoint)
        trailer.pointee.length = UInt64(checkpoint.count)
        write(state.progress)
        atomicMemoryFence(ordering: .sequentiallyConsistent)
        header.pointee.length = UInt64(bytes.count)
    }

    /// Replaces the progress of the stored state.
    func store(_ progress: MessageProgress?) {
        if progress != self.progress { write(progress) }
    }

    /// Stores all that a successor needs of `engine`. Call it before its `effects` are carried out.
    func store(_ engine: inout BridgeEngine, before effects: borrowing BridgeEffects, at now: Instant) {
        store(engine.resumeState, revision: engine.resumeRevision)
        store(engine.progress)
        // What nobody has been told of may be forgotten: its sender still has it.
        guard !effects.isEmpty || stamp.journal != stamp.state, nextAttempt <= now else { return }
        do {
            try extendJournal(&engine, before: effects)
            journalFailure = nil
        } catch {
            (journalFailure, journalLimit, stamp.journal) = (error, nil, nil)
            nextAttempt = now + Self.retryInterval
        }
    }

    private func extendJournal(_ engine: inout BridgeEngine, before effects: borrowing BridgeEffects)
        throws(SystemCallError)
    {
        let log = try file.log()
        let isAfresh = log.count >= journalLimit ?? 0
        if isAfresh { writer = JournalWriter() }
        engine.record(in: &writer, effects: effects, stamp: stamp.state)
        stamp.journal = stamp.state
        try writer.withFrame { frame throws(SystemCallError) in
            if isAfresh { try log.replace(with: frame) } else if !frame.isEmpty { try log.append(frame) }
        }
        if isAfresh { journalLimit = max(Self.smallestJournalLimit, 2 * log.count) }
    }

    private func write(_ progress: MessageProgress?) {
        self.progress = progress
        trailer.pointee.hasProgress = 0
        guard let progress else { return }
        atomicMemoryFence(ordering: .releasing)
        trailer.pointee.progress = progress
        atomicMemoryFence(ordering: .releasing)
        trailer.pointee.hasProgress = 1
    }

    /// Records that the state is still true.
    func confirm(at now: Instant) { header.pointee.confirmed = UInt64(clamping: now.nanoseconds) }

    /// Keeps the next process from resuming, until another revision is stored.
    func discard() {
        header.pointee.length = 0
        try? file.log().removeAll()
        journalLimit = nil
    }
}
