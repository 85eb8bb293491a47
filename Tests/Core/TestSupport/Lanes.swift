import Foundation
import Synchronization
import Testing

/// Runs a suite's blocking tests concurrently, each on its own thread, up to a limit.
///
/// Swift Testing has one thread per core. A test that blocked one of them while it waits for a program would delay all
/// other tests.
package struct Lanes: SuiteTrait, TestTrait, TestScoping {
    /// Runs every piece of a task on a new thread.
    private final class Threads: TaskExecutor {
        static let shared = Threads()

        func enqueue(_ job: consuming ExecutorJob) {
            let job = UnownedJob(job)
            Thread.detachNewThread {
                // Lanes mostly wait, and the programs that they start must meet their timeouts beside CPU-bound tests.
                // This requires root.
                _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, -10)
                job.runSynchronously(on: self.asUnownedTaskExecutor())
            }
        }
    }

    /// Counts the lanes that are free, and lets the others wait in order.
    private final class Gate: Sendable {
        private struct State {
            var free: Int
            var waiting: [CheckedContinuation<Void, Never>] = []
        }

        private let state: Mutex<State>

        init(_ count: Int) { state = Mutex(State(free: count)) }

        func enter() async {
            await withCheckedContinuation { continuation in
                let mayGo = state.withLock { state in
                    guard state.free > 0 else {
                        state.waiting.append(continuation)
                        return false
                    }
                    state.free -= 1
                    return true
                }
                if mayGo { continuation.resume() }
            }
        }

        func leave() {
            let next: CheckedContinuation<Void, Never>? = state.withLock { state in
                guard !state.waiting.isEmpty else {
                    state.free += 1
                    return nil
                }
                return state.waiting.removeFirst()
            }
            next?.resume()
        }
    }

    package var isRecursive: Bool { true }

    private let gate: Gate

    /// `count` tests at a time.
    package init(_ count: Int) { gate = Gate(count) }

    package func scopeProvider(for test: Test, testCase: Test.Case?) -> Self? { testCase == nil ? nil : self }

    package func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        // Also covers the code between two tests, because Swift Testing's own threads are busy.
        try await withTaskExecutorPreference(Threads.shared) {
            await gate.enter()
            defer { gate.leave() }
            try await function()
        }
    }
}
