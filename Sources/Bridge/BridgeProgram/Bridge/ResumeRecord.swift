import EngineKit
import LinuxRuntime
import Sides
import Synchronization

/// The engine's `ResumeState`, kept for the next process in case this one is killed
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
        state.checkpointBytes = Array(content.dropFirst(bytes.count).prefix(Int(clamping: trailer.pointee.length)))
        state.progress = trailer.pointee.hasProgress == 0 ? nil : trailer.pointee.progress
        return (state, now - confirmed)
    }

    /// Stores `state` unless this `revision` is stored. Call it before the engine's effects are carried out.
    func store(_ state: @autoclosure () -> ResumeState, revision: UInt64) {
        guard self.revision != revision else { return }
        self.revision = revision
        let state = state()
        let bytes = state.bytes
        let checkpoint = state.checkpointBytes
        discard()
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
    func discard() { header.pointee.length = 0 }
}
