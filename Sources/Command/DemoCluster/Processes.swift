import Glibc
import LinuxRuntime

/// Finds and ends the processes of the current cluster.
extension Demonstration {
    func node(_ id: Int) throws -> DemoNode {
        guard let node = nodes.first(where: { $0.id == id }) else {
            throw Failure(description: "node\(id) is not running")
        }
        return node
    }

    func stopNodes() throws {
        for node in nodes { node.send("quit") }
        try wait("all nodes have left") { nodes.allSatisfy { $0.exitStatus != nil } }
        for node in nodes {
            try node.saveEvents()
            try check(node.exitStatus == 0 ? nil : "\(node.title) exited with status \(node.exitStatus ?? -1)")
        }
    }

    func stopJoiner(_ name: String) throws {
        joiner?.send(signal: SIGTERM)
        try wait("the \(name) has exited") { joiner?.exitStatus() != nil }
        try check(joiner?.exitStatus() == 0 ? nil : "the \(name) exited with status \(joiner?.exitStatus() ?? -1)")
    }

    /// Makes room for the next cluster, once all processes of this one have exited.
    func forgetCluster() {
        joiner = nil
        nodes = []
        traffic = DemoTraffic()
    }

    /// Kills the remaining processes by process id, and keeps the files.
    func killProcesses() {
        for node in nodes {
            node.poll()
            // Writing fails only if the directory is gone too.
            try? node.saveEvents()
            node.kill()
        }
        joiner?.send(signal: SIGKILL)
    }
}
