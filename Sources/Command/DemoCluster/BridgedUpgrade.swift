import BridgeProgram
import BridgeStatusAPI
import ClusterTransport
import EngineKit
import Glibc
import LinuxRuntime
import StatusAPI

/// The upgrade from kernel cman to a Totem ring, across the bridge.
extension Demonstration {
    private static let complete = DemoNode.View(
        members: Array(1...DemoFiles.names.count),
        isQuorate: true,
        votes: DemoFiles.names.count,
        needed: 4
    )

    func upgradeAcrossBridge() throws {
        introduceBridge()
        try startMembers()
        try startBridge()
        try exchangeMessages()
        try moveNode3()
        try checkOrder()
        try stopBridgedCluster()
        try checkCapture()
    }

    private func introduceBridge() {
        console.introduce(
            "The bridge joins kernel cman and \(files.ring.rawValue) into one cluster",
            "The bridge is the real program. The nodes are emulated: `ringbridge node` processes that talk over UDP."
        )
        console.write(
            """
            network  legacy \(files.legacyAddress(1))-\(files.legacyAddress(6)) port \(site.legacyPort), \
            Totem \(files.totemAddress(1))-\(files.totemAddress(6)) port \(site.totemPort)
            timers   set for the demonstration:
                     legacy \(DemoFiles.legacyTimers.dropFirst(2).dropLast(2))
                     (defaults: 16 s, 16 s, 30 s, 5 s, 5 s, 21 s, 15 s, 10 s, 5 s)
                     Totem token \(DemoFiles.token) ms (corosync 3: 3000 ms, and 650 ms for every node above two)
            """,
            .detail
        )
    }

    private func startMembers() throws {
        console.begin("start the six nodes, without a bridge")
        for id in 1...3 { nodes.append(try DemoNode(id, .legacy, executable: executable, files: files)) }
        for id in 4...6 {
            let node = try DemoNode(id, .totem, executable: executable, files: files)
            nodes.append(node)
            // The first cman on Totem admits one node at a time.
            guard files.ring == .totem2005 else { continue }
            try wait("node\(id) is a member") {
                if node.view?.votes == id - 3 { return true }
                node.ask()
                usleep(100_000)
                return false
            }
        }
        try waitForViews("each side forms its own three-node cluster") { node in
            DemoNode.View(
                members: node.side == .legacy ? [1, 2, 3] : [4, 5, 6],
                isQuorate: false,
                votes: 3,
                needed: 4
            )
        }
        showCluster()
        for node in nodes { node.send("listen \(DemoTraffic.port)") }
        try waitForListeners()
    }

    private func startBridge() throws {
        console.begin("start the bridge")
        joiner = try ChildProcess(
            executable,
            DemoRole.bridge(configuration: files.path("bridge.yaml")).arguments,
            input: .pipe,
            output: .null,
            error: .file(files.path("bridge.log"))
        )
        try waitForViews("every node lists all six, and is quorate") { _ in Self.complete }
        showCluster()
    }

    private func exchangeMessages() throws {
        console.begin("send messages both ways: 20 from every node to all, and two to single nodes")
        for node in nodes { traffic.broadcast(20, from: node, label: "a") }
        traffic.unicast("only-for-node5", from: try node(1), to: 5)
        traffic.unicast("only-for-node2", from: try node(6), to: 2)
        try waitForMessages()
        console.result("each node got the 100 broadcasts of the others, once and in order, and only its own unicasts")
    }

    private func moveNode3() throws {
        console.begin("upgrade node3, while the others keep sending")
        try upgradeNode3(
            to: .totem,
            meanwhile: DemoNode.View(members: [1, 2, 4, 5, 6], isQuorate: true, votes: 5, needed: 4),
            "the other five nodes stay quorate",
            afterwards: Self.complete,
            "node3 has rejoined on the Totem side; the cluster has six nodes again",
            preparing: {
                try wait("the proxy of node3 has released its address") {
                    bridgeStatus()?.totem.proxies.contains { $0.id == 3 } == false
                }
            }
        )
    }

    private func checkOrder() throws {
        let rings = nodes.filter { $0.side == .totem && $0.id != 3 }
        let orders = rings.map { $0.messages.filter { $0.target == 0 } }
        try check(orders.allSatisfy { $0 == orders.first } ? nil : "the Totem nodes delivered in different orders")
        console.result("node4, node5 and node6 delivered all messages in the same order", .detail)
    }

    private func stopBridgedCluster() throws {
        console.begin("shut down cleanly", .detail)
        try stopJoiner("bridge")
        try stopNodes()
        console.result("the bridge and all nodes exited with status 0", .detail)
        forgetCluster()
    }

    private func bridgeStatus() -> StatusDocument? {
        try? StatusCoding.decode(StatusEndpoint.ask(files.path("bridge.sock"), timeout: .seconds(2)))
    }
}
