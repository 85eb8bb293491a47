import BridgeConfiguration
import Bridging
import EngineKit
import Glibc
import LinuxRuntime
import Synchronization

/// Runs one fence method on a separate thread, so that its programs neither block the event loop nor inherit its
/// real-time priority. Their output is discarded, because a verbose agent prints passwords.
final class FenceRun: Sendable {
    enum Outcome: Sendable, Equatable {
        case succeeded
        case failed(String)
    }

    private let result = Mutex<Outcome?>(nil)
    private static let pollMicroseconds: UInt32 = 20_000

    /// Starts `calls` in order, until one fails or exceeds `timeout`. A bridge's separate host has no `side`.
    convenience init(_ calls: [FencePlan.Call], node: String, side: SideID?, timeout: Interval) {
        self.init {
            var outcome = Outcome.succeeded
            for call in calls where outcome == .succeeded {
                switch call {
                case .agent(let path, let device, let input):
                    outcome = Self.run(path, [], input: input, as: "\(path) (device \(device))", timeout: timeout)
                case .hook(let path):
                    let arguments = ["fence", node, side?.name ?? "bridge"]
                    outcome = Self.run(path, arguments, input: "", as: path, timeout: timeout)
                }
            }
            return outcome
        }
    }

    /// Starts one of the cluster's own tools.
    convenience init(tool: String, _ arguments: [String], timeout: Interval) {
        self.init {
            guard let path = ClusterTool.path(of: tool) else { return .failed("\(tool) is not installed") }
            return Self.run(path, arguments, input: "", as: tool, timeout: timeout)
        }
    }

    private init(_ work: @escaping @Sendable () -> Outcome) {
        do throws(SystemCallError) {
            try BackgroundThread.start { [self] in
                let outcome = work()
                result.withLock { $0 = outcome }
            }
        } catch {
            result.withLock { $0 = .failed("\(error)") }
        }
    }

    /// Nil while the method runs.
    var outcome: Outcome? { result.withLock { $0 } }

    private static func run(_ path: String, _ arguments: [String], input: String, as name: String, timeout: Interval)
        -> Outcome
    {
        let child: ChildProcess
        do { child = try ChildProcess(path, arguments, input: .pipe, output: .null, error: .null) } catch {
            return .failed("\(error)")
        }
        // The write fails only if the program does not read its input, and then its exit status decides.
        if let pipe = child.input { _ = SmallFile.write(input.utf8, to: pipe.descriptor.number) }
        child.closeInput()
        let deadline = MonotonicClock.now() + timeout
        while child.exitStatus() == nil, MonotonicClock.now() < deadline { usleep(pollMicroseconds) }
        if let status = child.exitStatus() {
            return status == 0 ? .succeeded : .failed("\(name) exited with status \(status)")
        }
        let id = child.processID
        kill(-id, SIGKILL)
        // A program that hangs in the kernel does not die at once.
        child.isDetached = (try? BackgroundThread.start { waitpid(id, nil, 0) }) != nil
        return .failed("\(name) did not finish within \(timeout), and was killed")
    }
}
