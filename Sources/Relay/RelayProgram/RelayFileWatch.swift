import Configuration
import EngineKit
import LinuxRuntime
import RelayConfiguration
import RelayStatusAPI
import RingRelay
import Synchronization
import TotemNode

/// Runs the relay's work that may block on a disk or the resolver on a separate thread: it writes the completion
/// record, and detects edits of the configuration.
final class RelayFileWatch: Sendable {
    /// A difference between the files and the running configuration.
    enum Edit: Equatable {
        case usable(RelayInputs, RelaySettings)
        /// `timeouts` are those of the new file, if that file alone is valid.
        case unusable(String, timeouts: SavedRelay.Timeouts?)
    }

    struct Result: Equatable {
        var edit: Edit?
        /// The later of the relay's completion and the recorded one.
        var completion: RelayCompletion
        var isRecorded = false
        var recordFailure: String?
        var running: SavedRelay.Timeouts?
    }

    /// Readable when `result` has changed.
    let wakeUp: WakeUp
    private let upgrade: CompletionRecord.Upgrade
    private let wanted: Mutex<(inputs: RelayInputs, completion: RelayCompletion)>
    private let latest: Mutex<Result>
    private let request: WakeUp

    init(_ inputs: RelayInputs, _ record: CompletionRecord) throws {
        wakeUp = try WakeUp()
        request = try WakeUp()
        upgrade = record.upgrade
        wanted = Mutex((inputs, record.completion))
        latest = Mutex(Result(completion: record.completion))
        try BackgroundThread.start { self.serve() }
    }

    var result: Result { latest.withLock { $0 } }

    /// Asks the thread to compare the files with the running configuration.
    func requestCheck(_ inputs: RelayInputs, _ completion: RelayCompletion) {
        wanted.withLock { $0 = (inputs, completion) }
        request.raise()
    }

    private func serve() {
        while true {
            request.wait()
            let (inputs, completion) = wanted.withLock { $0 }
            var next = record(completion)
            next.edit = result.edit
            next.running = RunningTimeouts.published
            publish(next)
            // After the commit, edits of the files no longer concern the relay.
            next.edit =
                next.completion.phase == .committed || inputs.isCurrent ? nil : examine(inputs, after: next.edit)
            publish(next)
        }
    }

    private func publish(_ next: Result) {
        guard next != result else { return }
        latest.withLock { $0 = next }
        wakeUp.raise()
    }

    private func record(_ completion: RelayCompletion) -> Result {
        let copies = CompletionRecord.Copy.allCases.map { copy in
            (try? CompletionRecord.read(copy)).flatMap { $0.upgrade.isSame(as: upgrade) ? $0.completion : nil }
                ?? RelayCompletion()
        }
        var result = Result(completion: copies.reduce(completion, max), isRecorded: true)
        guard copies[0] != result.completion else { return result }
        do {
            try CompletionRecord(result.completion, of: upgrade).write(.onDisk)
        } catch {
            result.isRecorded = false
            result.recordFailure = "\(error)"
        }
        return result
    }

    private func examine(_ running: RelayInputs, after previous: Edit?) -> Edit {
        if let previous, case .usable(let inputs, _) = previous, inputs.isCurrent { return previous }
        do throws(ConfigurationError) {
            var inputs = try RelayInputs(old: running.old.path, new: running.new.path, after: running)
            let settings = try RelaySettings(&inputs)
            return .usable(inputs, settings)
        } catch {
            let timers = try? CorosyncConf(contentsOf: running.new.path).timers
            let reason = "\(error)".split(separator: "\n").first.map(String.init) ?? ""
            return .unusable(
                reason,
                timeouts: timers.map { SavedRelay.Timeouts(token: $0.token, consensus: $0.consensus) }
            )
        }
    }
}
