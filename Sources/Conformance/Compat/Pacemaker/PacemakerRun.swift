import Glibc
import Laboratory

/// Runs Pacemaker on the nodes of a cluster, and judges it after every step.
///
/// A Pacemaker that learns of its own fencing resets its machine. It runs only on the laboratory's hosts, which have
/// their own PID namespace and no /proc/sysrq-trigger.
final class PacemakerRun {
    private static let allNodes = 1...PacemakerScript.thirdNode
    private static let toolTimeout = Duration.seconds(20)

    private(set) var rules: [UpgradeRule] = []

    private let cluster: Cluster
    /// The daemons that must keep running.
    private var daemons: [Int: HostProgram] = [:]
    /// The CIB schema of the first node's build.
    private var schema: String?
    private var dc: Int?
    /// What every copy of the CIB must hold.
    private var written: [String: String] = [:]
    /// The node that may be fenced.
    private var victim: Int?

    init(on cluster: Cluster) { self.cluster = cluster }

    func perform(_ step: PacemakerStep) throws {
        switch step {
        case .start(let nodes):
            let isFirst = schema == nil
            victim = nil
            for node in nodes { daemons[node] = try launch(node) }
            if isFirst, let node = nodes.first {
                try cluster.ask { try disagreement(among: nodes) }
                // With so short a wait, a later node might call an election instead of joining.
                try require(["crm_attribute", "--name", "dc-deadtime", "--delete"], on: node)
                // The resource cannot start before the other members of the ring have been probed.
                return
            }
        case .rejoin(let node): try rejoin(node)
        case .stop(let node): try stop(node)
        case .stopDC: try dc.map(stop)
        case .changeCIB(let node):
            let name = "property-of-node\(node)"
            written[name] = "set"
            try require(["crm_attribute", "--name", name, "--update", "set"], on: node)
        case .setAttribute(let node): try setAttribute(on: node)
        case .move(let target, let node):
            // The scheduler may have put it there already, and crm_resource would refuse the move.
            guard locations != [target] else { break }
            try require(["crm_resource", "--move", "-r", PacemakerSetup.resource, "--node", "node\(target)"], on: node)
            try cluster.wait { locations == [target] ? nil : "the resource runs on \(locations)" }
            try require(["crm_resource", "--clear", "-r", PacemakerSetup.resource], on: node)
        case .fence(let target, _): try fence(target)
        }
        try awaitAgreement()
    }

    /// Acts as the power switch, and checks what must hold at all times.
    func serve() throws {
        let files = Files.names(in: cluster.sharedDirectory)
        for target in Self.allNodes {
            for executor in Self.allNodes {
                let request = PacemakerSetup.fenceRequest(for: "node\(target)", by: "node\(executor)")
                guard files.contains(request) else { continue }
                let event = "\(cluster.name(executor)) fences \(cluster.name(target))"
                guard target == victim else { throw RunFailure(.failed, event + " without a cause") }
                cluster.note(event)
                powerOff(target)
                unlink(cluster.sharedDirectory + "/" + request)
            }
        }
        let running = locations
        guard running.count <= 1 else { throw RunFailure(.failed, "the resource runs on \(running) at once") }
        for (node, daemon) in daemons {
            if let status = daemon.status { throw exit(of: node, status: status) }
        }
    }

    // MARK: Steps

    private func launch(_ number: Int) throws -> HostProgram {
        let node = try node(number)
        let isFirst = schema == nil
        if isFirst {
            let empty = try require(["cibadmin", "--empty"], on: number)
            schema = empty.firstMatch(of: /validate-with="([a-z0-9.-]+)"/).map { String($0.1) }
        }
        guard let schema else {
            throw RunFailure(.laboratory, "cibadmin --empty of \(node.build.name) names no schema")
        }
        let cib = PacemakerSetup.cib(schema: schema, isFirst: isFirst)
        try Command.require(
            node.host.enter + PacemakerSetup.installation(of: node.build, cib: cib),
            to: "set Pacemaker up"
        )
        let environment = ["env", "PCMK_logfile=" + PacemakerSetup.logFile, "PCMK_logfacility=none"]
        return try cluster.start(environment + node.build.command("pacemakerd"), on: number, logName: "pacemakerd")
    }

    private func stop(_ node: Int) throws {
        guard let daemon = daemons.removeValue(forKey: node) else { return }
        written[Self.attribute(of: node)] = nil
        daemon.signal(SIGTERM)
        try cluster.wait { daemon.status == nil ? "Pacemaker does not shut down on \(cluster.name(node))" : nil }
        if let status = daemon.status, status != 0 { throw exit(of: node, status: status) }
    }

    private func rejoin(_ number: Int) throws {
        let joiner = try node(number)
        let leaderNode = dc ?? number
        let leader = try node(leaderNode).build
        guard let own = joiner.build.pacemaker, let other = leader.pacemaker, own.isOlder(than: other) else {
            daemons[number] = try launch(number)
            return
        }
        // A Pacemaker that is refused takes its corosync down, and may be fenced for that.
        joiner.mayEnd = true
        victim = number
        let daemon = try launch(number)
        try cluster.ask { daemon.status == nil ? try disagreement(among: (daemons.keys + [number]).sorted()) : nil }
        guard let status = daemon.status else {
            daemons[number] = daemon
            joiner.mayEnd = false
            victim = nil
            return
        }
        guard own.isLockedOut(by: other, log: log(of: number) + log(of: leaderNode)) else {
            throw exit(of: number, status: status)
        }
        let name = joiner.build.name
        let rule = "once the DC runs \(leader.name), do not start a node with \(name) or roll one back"
        let evidence = "\(name) (\(own)) cannot join the DC (\(other)), as documented"
        rules.append(UpgradeRule(rule: rule, evidence: evidence))
        powerOff(number)
    }

    private static func attribute(of node: Int) -> String { "attribute-of-node\(node)" }

    private func setAttribute(on node: Int) throws {
        let name = Self.attribute(of: node)
        written[name] = "set"
        try require(["attrd_updater", "--name", name, "--update", "set"], on: node)
        for peer in daemons.keys.sorted() {
            try cluster.ask {
                let answer = try run(["attrd_updater", "--query", "--name", name, "--all"], on: peer).output
                return answer.contains(#"value="set""#) ? nil : "the attribute has not reached \(cluster.name(peer))"
            }
        }
    }

    private func fence(_ target: Int) throws {
        let requester = PacemakerScript.thirdNode
        try cluster.ask {
            let answer = try run(["crm_resource", "--locate", "-r", "fence\(target)"], on: requester).output
            return answer.contains("is running on") ? nil : "the fence device of \(cluster.name(target)) does not start"
        }
        victim = target
        let command = try node(requester).build.command("stonith_admin") + ["--reboot", "node\(target)"]
        let request = try cluster.start(command, on: requester, logName: "stonith_admin")
        try cluster.wait { request.status == nil ? "\(cluster.name(requester)) gets no result of the fencing" : nil }
        guard request.status == 0 else { throw RunFailure(.failed, "stonith_admin \(request.ending ?? "")") }
        guard cluster.nodes[target] == nil else {
            throw RunFailure(.failed, "stonith_admin reports success, but \(cluster.name(target)) still has power")
        }
    }

    private func powerOff(_ node: Int) {
        daemons[node] = nil
        cluster.powerOff(node)
        unlink(cluster.sharedDirectory + "/" + PacemakerSetup.marker(of: "node\(node)"))
    }

    // MARK: Judgement

    /// The nodes on which the resource runs.
    private var locations: [Int] {
        let files = Files.names(in: cluster.sharedDirectory)
        return Self.allNodes.filter { files.contains(PacemakerSetup.marker(of: "node\($0)")) }
    }

    private func awaitAgreement() throws {
        try cluster.ask {
            if let problem = try disagreement(among: daemons.keys.sorted()) { return problem }
            return locations.contains { daemons[$0] != nil } ? nil : "the resource runs on no member"
        }
        cluster.note("the DC is \(dc.map(cluster.name) ?? "unknown"), and the resource runs on \(locations)")
    }

    private func disagreement(among members: [Int]) throws -> String? {
        var peer: CIBView?
        for node in members {
            guard cluster.nodes[node] != nil,
                let view = CIBView(xml: try run(["cibadmin", "--query"], on: node).output)
            else { return "cibadmin cannot read the CIB on \(cluster.name(node))" }
            if let problem = view.problem(members: members, values: written, peer: peer) {
                return "\(cluster.name(node)) \(problem)"
            }
            peer = view
        }
        dc = peer?.dc
        return nil
    }

    /// Fails if a daemon has crashed. pacemakerd restarts it, so the steps may have succeeded all the same.
    func checkForCrashes() throws {
        for node in Self.allNodes {
            guard let line = log(of: node).first(where: { $0.contains("Respawning ") }) else { continue }
            throw RunFailure(
                .failed,
                "a Pacemaker daemon has failed on \(cluster.name(node)): \(Self.message(in: line))"
            )
        }
    }

    private func exit(of node: Int, status: Int32) -> RunFailure {
        let cause = log(of: node).last { $0.contains("error: ") }.map { ": " + Self.message(in: $0) } ?? ""
        return RunFailure(.failed, "Pacemaker on \(cluster.name(node)) exited with status \(status)\(cause)")
    }

    private func log(of node: Int) -> [String] { Files.lines(cluster.pacemakerLog(of: node)) }

    private static func message(in line: String) -> Substring { line.split(separator: "\t").last ?? "" }

    // MARK: Tools

    private func node(_ number: Int) throws -> Cluster.Node {
        guard let node = cluster.nodes[number] else { throw RunFailure(.failed, "node \(number) is down") }
        return node
    }

    private func run(_ command: [String], on number: Int) throws -> (status: Int32, output: String) {
        let node = try node(number)
        let arguments = node.host.enter + node.build.command(command[0]) + command.dropFirst()
        let answer = try Command.run(arguments, timeout: Self.toolTimeout)
        guard ![126, 127].contains(answer.status) else {
            throw RunFailure(.laboratory, "\(command[0]) of \(node.build.name) does not run; install Pacemaker's tools")
        }
        return (answer.status, answer.lines.joined(separator: " "))
    }

    @discardableResult
    private func require(_ command: [String], on node: Int) throws -> String {
        let answer = try run(command, on: node)
        guard answer.status == 0 else {
            throw RunFailure(
                .failed,
                "\(command.joined(separator: " ")) fails on \(cluster.name(node)): \(answer.output)"
            )
        }
        return answer.output
    }
}
