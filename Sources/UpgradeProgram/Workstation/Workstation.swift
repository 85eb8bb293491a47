import Dispatch
import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import Synchronization
import UpgradeAgent
import UpgradeEngine

/// The real surroundings of the driver: nodes over ssh, hooks, and the plan's directory.
package final class Workstation: UpgradeSite {
    private final class Replies: Sendable {
        let byNode = Mutex<[String: AgentProtocol.Response]>([:])
    }

    private let directory: PlanDirectory
    private let settings: SSHSession.Settings
    private let owner: AgentProtocol.Owner
    package let hooks: Set<Hook>
    private let hookRunner: Hooks
    private let listener: (DriverEvent) -> Void
    private var nodes: [String: Rollout.Node] = [:]
    private var sessions: [String: SSHSession] = [:]

    /// `version` is what `ringbridge --version` prints.
    package init(
        for plan: Rollout,
        in directory: PlanDirectory,
        version: String,
        listener: @escaping (DriverEvent) -> Void
    ) {
        // A handler, because hooks would inherit an ignored signal.
        signal(SIGPIPE) { _ in }
        self.directory = directory
        self.listener = listener
        settings = SSHSession.Settings(version: version, configuration: plan.sshConfiguration, program: plan.program)
        owner = AgentProtocol.Owner(plan: plan.id, driver: "\(ThisHost.name):\(directory.path)")
        hooks = Set(Hooks.expected(by: plan))
        hookRunner = Hooks(
            directory: plan.hooks,
            planDirectory: directory.path,
            sshConfiguration: plan.sshConfiguration
        )
        learn(plan.nodes)
    }

    func learn(_ nodes: [Rollout.Node]) { for node in nodes { self.nodes[node.name] = node } }

    package var now: Double { Double(WallClock.now()) / 1e9 }

    package var isPauseRequested: Bool { directory.isPauseRequested }

    package func sleep(_ seconds: Double) { usleep(UInt32(seconds * 1e6)) }

    package func exchange(_ request: AgentRequest, with names: [String]) -> [String: AgentReply] {
        let replies = Replies()
        let group = DispatchGroup()
        for name in Set(names) {
            let session = sessions[name] ?? SSHSession(to: nodes[name]?.destination ?? name, settings)
            sessions[name] = session
            group.enter()
            do {
                let line = try line(request, for: name)
                try BackgroundThread.start {
                    let response = session.ask(line, isRepeatable: request.isRepeatable, timeout: request.timeout)
                    replies.byNode.withLock { $0[name] = response }
                    group.leave()
                }
            } catch {
                replies.byNode.withLock { $0[name] = .init(.failure(Obstacle(.stepFailed, "\(error)")), log: []) }
                group.leave()
            }
        }
        group.wait()
        var responses = replies.byNode.withLock { $0 }
        if case .change(let change) = request {
            for name in names {
                do { try log(responses[name]?.log, of: change, on: name) } catch {
                    responses[name]?.reply = .failure(Obstacle(.stepFailed, "on the workstation: \(error)"))
                }
            }
        }
        return responses.mapValues(\.reply)
    }

    private func line(_ request: AgentRequest, for name: String) throws -> [UInt8] {
        let contents = try Dictionary(request.files.map { ($0.name, try directory.content(of: $0)) }) { first, _ in
            first
        }
        let envelope = AgentProtocol.Envelope(
            request,
            owner: owner,
            node: name,
            host: nodes[name]?.host,
            contents: contents
        )
        return Array(try JSON.line(envelope).utf8)
    }

    /// Without `records` from the node, any of the change's commands may have run.
    private func log(_ records: [CommandRecord]?, of change: NodeChange, on node: String) throws {
        let note = "no reply: \(NodePaths.commandLog) on the node shows whether it ran"
        let unconfirmed = change.operations.map { CommandRecord(node: node, command: $0.text, status: nil, note: note) }
        for var record in records ?? unconfirmed {
            record.node = node
            try record.append(to: "\(directory.path)/\(PlanDirectory.commandLog)")
        }
    }

    package func call(_ hook: Hook, for node: Rollout.Node, run: String, timeout: Double) -> HookResult {
        // The hook may reboot the node, and a dead connection takes long to notice.
        sessions[node.name] = nil
        return hookRunner.run(hook, for: node, named: run, timeout: .seconds(Int64(timeout)))
    }

    package func state(ofRun run: String) -> HookRunState { hookRunner.state(ofRun: run) }

    package func checkHealth(of node: Rollout.Node, standby: String?, timeout: Double) -> HookResult {
        hookRunner.ask(.healthy, about: node, standby: standby, timeout: .seconds(Int64(timeout)))
    }

    package func save(_ step: StepStatus?) throws { try directory.save(step) }

    package func record(_ entry: JournalEntry) throws { try directory.append(entry) }

    package func save(cib: String, as name: String) throws -> String {
        try directory.write(Array(cib.utf8), as: name)
        return "\(directory.path)/\(name)"
    }

    package func report(_ event: DriverEvent) { listener(event) }
}

extension AgentRequest {
    /// Whether it may be sent again without a gate in between.
    fileprivate var isRepeatable: Bool {
        switch self {
        case .query, .change(.claim): true
        case .change: false
        }
    }

    /// ssh notices a dead connection by itself. This is for an agent that hangs.
    fileprivate var timeout: Interval {
        switch self {
        case .query(.observe): .seconds(60)
        case .change(.stop), .change(.start), .change(.removeRelay), .change(.claim): .seconds(2000)
        case .query, .change: .seconds(600)
        }
    }
}
