import Dispatch
import LinuxRuntime
import Synchronization

/// Runs jobs that mostly wait, each on a thread of its own.
package enum Parallel {
    private final class Results<Value: Sendable>: Sendable {
        let byIndex = Mutex<[Int: Value]>([:])
    }

    /// Returns the results in the order of `jobs`. A job that gets no thread runs on this one, as does `meanwhile`.
    package static func run<Value: Sendable>(_ jobs: [@Sendable () -> Value], meanwhile: () -> Void = {})
        -> [Value]
    {
        let results = Results<Value>()
        let group = DispatchGroup()
        for (index, job) in jobs.enumerated() {
            group.enter()
            let work: @Sendable () -> Void = {
                let value = job()
                results.byIndex.withLock { $0[index] = value }
                group.leave()
            }
            do { try BackgroundThread.start(work) } catch { work() }
        }
        while group.wait(timeout: .now() + .milliseconds(250)) == .timedOut { meanwhile() }
        return results.byIndex.withLock { values in jobs.indices.compactMap { values[$0] } }
    }
}
