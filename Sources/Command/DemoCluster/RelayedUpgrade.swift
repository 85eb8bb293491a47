import EngineKit
import FoundationEssentials
import Glibc
import LinuxRuntime

/// The upgrade from corosync 2 to corosync 3, through a relay.
///
/// On the loopback interface every node's address is local, so the upgraded node's packets reach its relay without
/// routing rules. Only one node can be upgraded this way.
extension Demonstration {
    package func upgradeThroughRelay() throws {
        console.introduce(
            "The relay keeps corosync 2 and corosync 3 in one ring",
            "The relay is the real program. The nodes are emulated, as above."
        )
        console.begin("start three corosync 2 nodes")
        for id in 1...3 { nodes.append(try DemoNode(id, .corosync2, executable: executable, files: files)) }
        let all = DemoNode.View(members: [1, 2, 3], isQuorate: true, votes: 3, needed: 2)
        try waitForViews("they form a ring") { _ in all }
        showCluster()
        for node in nodes { node.send("listen \(DemoTraffic.port)") }
        try waitForListeners()
        for node in nodes { traffic.broadcast(20, from: node, label: "a") }
        try waitForMessages()

        console.begin("upgrade node3 and give it a relay, while the others keep sending")
        try upgradeNode3(
            to: .corosync3,
            meanwhile: DemoNode.View(members: [1, 2], isQuorate: true, votes: 2, needed: 2),
            "the other two nodes stay quorate",
            afterwards: all,
            "node3 has rejoined as a corosync 3 node; all three nodes are in one ring",
            preparing: startRelay
        )
        let orders = nodes.filter { $0.id != 3 }.map { $0.messages.filter { $0.target == 0 } }
        try check(orders.allSatisfy { $0 == orders.first } ? nil : "node1 and node2 delivered in different orders")
        try stopNodes()
        try stopJoiner("relay")
        forgetCluster()
    }

    private func startRelay() throws {
        let log = files.path("relay.log")
        // The relay keeps its heartbeat file there. The default directory belongs to root.
        setenv("RUNTIME_DIRECTORY", files.path, 1)
        defer { unsetenv("RUNTIME_DIRECTORY") }
        joiner = try ChildProcess(
            executable,
            ["relay", "--old", files.path("relay-old.conf"), "--new", files.path("relay-new.conf"), "--node", "node3"],
            output: .null,
            error: .file(log)
        )
        // The demo stands in for the guard, which would kill a real corosync of this host if the relay failed.
        let heartbeat = try Heartbeat(path: files.path("relay.beat"))
        try wait("the relay is ready") {
            heartbeat.watch(at: MonotonicClock.now())
            return (try? String(contentsOfFile: log, encoding: .utf8))?.contains("ready") ?? false
        }
    }
}
