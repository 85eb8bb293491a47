import Glibc
import Laboratory

/// Performs the actions of a scenario at their times. It judges nothing: the fixture's checks read the capture.
final class ScenarioRun {
    private struct Process {
        var id: UInt32
        /// A handle can be in one group only.
        var handles: [String: CPGConnection] = [:]
    }

    /// A new ring still synchronises and measures its links for a moment.
    private static let settling = Duration.seconds(2)
    private static let firstProcessID: UInt32 = 1000
    /// Scenarios order their events by tens of milliseconds.
    private static let tick: UInt32 = 2000

    private let scenario: Scenario
    private let side: Side
    private let addresses: [[String]]
    private let cluster: Cluster
    private var processes: [Scenario.Client: Process] = [:]
    private var started: UInt32 = 0

    init(_ scenario: Scenario, side: Side, addresses: [[String]], on cluster: Cluster) {
        self.scenario = scenario
        self.side = side
        self.addresses = addresses
        self.cluster = cluster
    }

    func run() throws {
        cluster.afterServing = { [self] in
            for process in processes.values {
                for handle in process.handles.values { _ = try handle.poll() }
            }
        }
        defer { cluster.afterServing = nil }
        for action in scenario.setup { try perform(action) }
        try awaitRing()
        try cluster.restartCapture()
        var start = ContinuousClock.now
        for event in scenario.events {
            while ContinuousClock.now < start + event.time {
                usleep(Self.tick)
                try cluster.serve()
            }
            guard event.action != .end else { return }
            cluster.note("\(event.action)")
            // The laboratory's own delays must not shorten the time until the next event.
            start += try ContinuousClock().measure { try perform(event.action) }
            try cluster.serve()
        }
    }

    private func awaitRing() throws {
        let nodes = cluster.nodes.keys.sorted()
        // Until the ring has formed, an exit is a refusal or a failure, whatever the node's version.
        let versioned = nodes.filter { cluster.nodes[$0]?.mayEnd == true }
        for node in versioned { cluster.nodes[node]?.mayEnd = false }
        defer { for node in versioned { cluster.nodes[node]?.mayEnd = true } }
        for node in nodes {
            try cluster.ask {
                let members = try cluster.nodes[node]?.member.report().members
                return members == nodes.map { UInt32($0) } ? nil : "the nodes \(nodes) form no ring"
            }
        }
        if !nodes.isEmpty { try cluster.idle(for: Self.settling) }
    }

    private func perform(_ action: Scenario.Action) throws {
        switch action {
        case .start(let node, let version):
            try stop(node, signal: SIGKILL)
            try cluster.launch(node, side, version: version ?? 0, withClient: false)
            // With an outdated version, it has to exit.
            cluster.nodes[node]?.mayEnd = version != nil
        case .stop(let node): try stop(node, signal: SIGTERM)
        case .kill(let node): try stop(node, signal: SIGKILL)
        case .pause(let node): cluster.nodes[node]?.member.process.signal(SIGSTOP)
        case .resume(let node): cluster.nodes[node]?.member.process.signal(SIGCONT)
        case .partition(let nodes):
            try cluster.separate(nodes, from: (1...addresses.count).filter { !nodes.contains($0) })
        case .cut(let node, let link):
            try cluster.drop(["saddr", "daddr"].map { Self.match($0, addresses[node - 1][link]) })
        case .lose(let percent): try cluster.drop(["meta l4proto udp numgen random mod 100 < \(percent)"])
        case .limit(let node, let bytes):
            try cluster.drop(["oifname \(cluster.ports(of: [node])) udp length > \(bytes)"])
        case .heal: try cluster.drop([])
        case .join(let client, let group): try join(group, as: client)
        case .leave(let client, let group): processes[client]?.handles[group]?.leave()
        case .send(let client, let group, let count, let bytes):
            processes[client]?.handles[group]?.send(Load(tag: client.name, count: count, size: bytes), inParts: false)
        case .exit(let client): processes[client] = nil
        case .end: break
        }
    }

    /// An expression of nftables.
    private static func match(_ field: String, _ address: String) -> String {
        "\(address.contains(":") ? "ip6" : "ip") \(field) \(address)"
    }

    private func stop(_ node: Int, signal: Int32) throws {
        // The clients are not served any more, but they stay connected until their daemon has ended.
        let orphans = processes.filter { $0.key.node == node }
        for client in orphans.keys { processes[client] = nil }
        try withExtendedLifetime(orphans) { try cluster.stop(node, signal: signal) }
    }

    private func join(_ group: String, as client: Scenario.Client) throws {
        guard let host = cluster.nodes[client.node]?.host else {
            throw RunFailure(.laboratory, "the scenario starts a client on node \(client.node), which is down")
        }
        started += 1
        var process = processes[client] ?? Process(id: Self.firstProcessID + started)
        try cluster.wait {
            process.handles[group] = try CPGConnection(host: host.initPID, process: process.id, group: group)
            return process.handles[group] == nil ? "\(cluster.name(client.node)) accepts no CPG client" : nil
        }
        processes[client] = process
    }
}
