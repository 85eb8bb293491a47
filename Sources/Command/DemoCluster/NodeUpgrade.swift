/// The upgrade of one node while messages flow, which the bridge and the relay share.
extension Demonstration {
    /// Stops node 3 and restarts it on `side`, while the other nodes keep sending. Their view must be `meanwhile`
    /// during its absence, and every node's view must be `afterwards` at the end.
    func upgradeNode3(
        to side: DemoNode.Side,
        meanwhile: DemoNode.View,
        _ without: String,
        afterwards: DemoNode.View,
        _ back: String,
        preparing prepare: () throws -> Void = {}
    ) throws {
        let old = try node(3)
        let others = nodes.filter { $0.id != 3 }
        traffic.broadcast(10, from: old, label: "b")
        for node in others { traffic.broadcast(10, from: node, label: "b") }
        try wait("node3's last messages are acknowledged") { old.confirmed >= 30 }
        // Messages that were confirmed to node3 must reach every node, even though it leaves immediately.
        try wait("node3 has everything that was sent so far") { traffic.hasReached(old) }
        try check(traffic.fault(of: old))
        old.send("quit")
        try wait("node3 has left its cluster") { old.hasLeft && old.exitStatus != nil }
        nodes.removeAll { $0 === old }
        try old.saveEvents()
        for node in others { traffic.broadcast(10, from: node, label: "c") }
        try waitForViews(without) { _ in meanwhile }
        showCluster()
        try waitForMessages()

        try prepare()
        let counts = traffic.counts
        let new = try DemoNode(3, side, executable: executable, files: files)
        nodes.append(new)
        new.send("listen \(DemoTraffic.port)")
        for node in others { traffic.broadcast(10, from: node, label: "d") }
        try waitForViews(back) { _ in afterwards }
        showCluster()
        try waitForMessages(ignoring: new)

        try waitForListeners()
        for node in nodes { traffic.broadcast(10, from: node, label: "e") }
        try waitForMessages(ignoring: new)
        try wait("node3 has received the last message of every node") {
            traffic.broadcasts.allSatisfy { sender, sent in
                sender == new.id || sent.last.map { last in new.messages.contains { $0.text == last } } ?? true
            }
        }
        // node3 receives the messages sent after it joined, and timing decides where in phase d that is.
        let joined = try firstHeard(by: new, since: counts)
        try check(traffic.fault(of: new, from: joined))
        for node in others { try check(traffic.fault(of: node)) }
        let total = traffic.counts.values.reduce(0, +)
        console.result("\(total) broadcasts in total: none lost, duplicated or out of order, even during the upgrade")
    }

    /// For each sender, how many of its broadcasts came before the first that `node` heard; at least `counts`.
    private func firstHeard(by node: DemoNode, since counts: [Int: Int]) throws -> [Int: Int] {
        var result: [Int: Int] = [:]
        for (sender, sent) in traffic.broadcasts where sender != node.id {
            guard let first = node.messages.first(where: { $0.source == sender })?.text,
                let position = sent.firstIndex(of: first)
            else {
                throw Failure(description: "\(node.title) received nothing from node\(sender)")
            }
            guard position >= counts[sender] ?? 0 else {
                throw Failure(description: "\(node.title) got \(first), which was sent before it started")
            }
            result[sender] = position
        }
        return result
    }
}
