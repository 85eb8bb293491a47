import EngineKit
import Glibc
import LinuxRuntime

/// Waits for the processes, and fails if one of them does.
extension Demonstration {
    /// For how many seconds a wait goes on after the last progress of any node.
    private static let timeout: Int64 = 40
    /// In microseconds.
    private static let pollInterval: UInt32 = 5000
    /// In milliseconds.
    private static let questionInterval: Int64 = 300

    /// Waits until `condition` holds, for as long as the nodes make progress.
    func wait(_ what: String, until condition: () throws -> Bool) throws {
        // A state that returns is no progress, or a membership that keeps changing would never time out.
        var seen: Set<[Int]> = []
        var lastProgress = MonotonicClock.now()
        while MonotonicClock.now() < lastProgress + .seconds(Self.timeout) {
            for node in nodes {
                node.poll()
                if seen.insert([node.id] + node.progress).inserted { lastProgress = MonotonicClock.now() }
            }
            if try condition() { return }
            try checkProcesses()
            usleep(Self.pollInterval)
        }
        throw Failure(description: "no progress for \(Self.timeout) s while waiting until: \(what)")
    }

    /// Runs a process that only computes, however long that takes, and returns its exit status.
    func complete(_ role: DemoRole, output name: String) throws -> Int32 {
        let process = try ChildProcess(executable, role.arguments, output: .file(files.path(name)))
        while true {
            if let status = process.exitStatus() { return status }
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

    /// A node misses the messages that the ring orders before its join of the group.
    func waitForListeners() throws {
        try wait("every node listens for messages") { nodes.allSatisfy(\.isListening) }
    }

    func waitForMessages(ignoring newcomer: DemoNode? = nil) throws {
        try wait("every message arrives") {
            nodes.allSatisfy { $0 === newcomer || traffic.hasReached($0) }
        }
        for node in nodes where node !== newcomer { try check(traffic.fault(of: node)) }
    }
}
