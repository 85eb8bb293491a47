import EngineKit
import Glibc
import LinuxRuntime

/// Waits for the processes, and fails if one of them does.
extension Demonstration {
    /// The timeout of every wait, in seconds.
    private static let timeout: Int64 = 20
    /// In microseconds.
    private static let pollInterval: UInt32 = 5000
    /// In milliseconds.
    private static let questionInterval: Int64 = 300

    /// Waits until `condition` holds.
    func wait(_ what: String, until condition: () throws -> Bool) throws {
        let end = MonotonicClock.now() + .seconds(Self.timeout)
        while true {
            for node in nodes { node.poll() }
            if try condition() { return }
            try checkProcesses()
            guard MonotonicClock.now() < end else {
                throw Failure(description: "timed out after \(Self.timeout) s waiting until: \(what)")
            }
            usleep(Self.pollInterval)
        }
    }

    private func checkProcesses() throws {
        for node in nodes {
            if let status = node.exitStatus, status != 0 {
                throw Failure(description: "\(node.title) exited with status \(status)")
            }
        }
        if let status = joiner?.exitStatus(), status != 0 {
            throw Failure(
                description: "the relay or the bridge exited with status \(status); see relay.log and bridge.log"
            )
        }
    }

    func waitForViews(_ what: String, _ expected: (DemoNode) -> DemoNode.View) throws {
        var next = Instant.zero
        do {
            try wait(what) {
                if nodes.allSatisfy({ $0.view == expected($0) }) { return true }
                if MonotonicClock.now() >= next {
                    for node in nodes { node.ask() }
                    next = MonotonicClock.now() + .milliseconds(Self.questionInterval)
                }
                return false
            }
        } catch {
            listViews()
            throw error
        }
        console.result("\(what) (\(elapsed) s)")
    }

    func waitForMessages(ignoring newcomer: DemoNode? = nil) throws {
        try wait("every message arrives") {
            nodes.allSatisfy { $0 === newcomer || traffic.hasReached($0) }
        }
        for node in nodes where node !== newcomer { try check(traffic.fault(of: node)) }
    }
}
