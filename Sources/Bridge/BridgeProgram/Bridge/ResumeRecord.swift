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

    /// Owns the memory.
    private let file: StateFile
    private let header: UnsafeMutablePointer<Header>
    private let content: UnsafeMutableRawBufferPointer
    /// The engine's revision that is stored.
    private var revision: UInt64?

    init(in file: StateFile) {
        let size = MemoryLayout<Header>.size
        self.file = file
        header = file.annex.bindMemory(to: Header.self, capacity: 1)
        content = UnsafeMutableRawBufferPointer(start: file.annex + size, count: StateFile.annexSize - size)
    }

    /// The state that the previous process left; nil if there is none, or it has another format.
    func read(at now: Instant) -> (state: ResumeState, age: Interval)? {
        let confirmed = Instant(nanoseconds: Int64(clamping: header.pointee.confirmed))
        let bytes = Array(content.prefix(Int(clamping: header.pointee.length)))
        return ResumeState(bytes: bytes).map { ($0, now - confirmed) }
    }

    /// Stores `state` unless this `revision` is stored. Call it before the engine's effects are carried out.
    func store(_ state: @autoclosure () -> ResumeState, revision: UInt64) {
        guard self.revision != revision else { return }
        self.revision = revision
        let bytes = state().bytes
        discard()
        guard bytes.count <= content.count else { return }
        // The process may be killed between any two instructions.
        atomicMemoryFence(ordering: .sequentiallyConsistent)
        content.copyBytes(from: bytes)
        atomicMemoryFence(ordering: .sequentiallyConsistent)
        header.pointee.length = UInt64(bytes.count)
    }

    /// Records that the state is still true.
    func confirm(at now: Instant) { header.pointee.confirmed = UInt64(clamping: now.nanoseconds) }

    /// Keeps the next process from resuming, until another revision is stored.
    func discard() { header.pointee.length = 0 }
}
