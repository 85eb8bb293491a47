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
        let byNode = Mutex<[String: AgentReply]>([:])
    }

    private let directory: PlanDirectory
    private let settings: SSHSession.Settings
    private let owner: AgentProtocol.Owner
    private let hooks: Hooks
    private let listener: (DriverEvent) -> Void
    private var nodes: [String: Rollout.Node] = [:]
    private var sessions: [String: SSHSession] = [:]

    /// `version` is what `ringbridge --version` prints.
    package init(for plan: Rollout, in directory: PlanDirectory, version: String, listener: @escaping (DriverEvent) -> Void) {
        // A handler, because hooks would inherit an ignored signal.
        signal(SIGPIPE) { _ in }
        (self.directory, self.listener) = (directory, listener)
        settings = SSHSession.Settings(version: version, configuration: plan.sshConfiguration, program: plan.program)
        owner = AgentProtocol.Owner(plan: plan.id, driver: "\(ThisHost.name):\(directory.path)")
        hooks = Hooks(directory: plan.hooks, planDirectory: directory.path, sshConfiguration: plan.sshConfiguration)
        learn(plan.nodes)
    }

    func learn(_ nodes: [Rollout.Node]) { for node in nodes { self.nodes[node.name] = node } }

    package var now: Double { Double(WallClock.now()) / 1e9 }

    package var isPauseRequested: Bool { directory.isPauseRequested }

    package func sleep(_ seconds: Double) { usleep(UInt32(seconds * 1e6)) }

    package func ask(_ requests: [String: AgentRequest]) -> [String: AgentReply] {
        let (replies, group) = (Replies(), DispatchGroup())
        for (name, request) in requests {
            let destination = nodes[name]?.destination ?? name
            let session = sessions[name] ?? SSHSession(to: destination, settings)
            sessions[name] = session
            group.enter()
            do {
                let contents = try Dictionary(request.files.map { ($0.name, try directory.content(of: $0)) }) { first, _ in first }
                let line = Array(
                    try JSON.line(AgentProtocol.Envelope(request, owner: owner, host: nodes[name]?.host, contents: contents)).utf8
                )
                try BackgroundThread.start {
                    let reply = session.ask(line, isRepeatable: request.isRepeatable, timeout: request.timeout)
                    replies.byNode.withLock { $0[name] = reply }
                    group.leave()
                }
            } catch {
                replies.byNode.withLock { $0[name] = AgentReply(failure: Obstacle(.stepFailed, "\(error)")) }
                group.leave()
            }
        }
        group.wait()
        return replies.byNode.withLock { $0 }
    }

    package func has(_ hook: Hook) -> Bool { hooks.has(hook) }

    package func call(_ hook: Hook, for node: Rollout.Node, run: String?, timeout: Double) -> HookResult {
        let limit = Interval.milliseconds(Int64(timeout * 1000))
        guard let run else { return hooks.ask(hook, about: node, timeout: limit) }
        // The hook may reboot the node, and a dead connection takes long to notice.
        sessions[node.name] = nil
        return hooks.run(hook, for: node, named: run, timeout: limit)
    }

    package func record(_ entry: JournalEntry) throws { try directory.append(entry) }

    package func save(cib: String, as name: String) throws -> String {
        try directory.write(Array(cib.utf8), as: name)
        return "\(directory.path)/\(name)"
    }

    package func tell(_ event: DriverEvent) { listener(event) }
}

extension AgentRequest {
    /// Whether it may be sent again without a gate in between.
    fileprivate var isRepeatable: Bool { if case .claim = self { true } else { !changesSomething } }

    /// ssh notices a dead connection by itself. This is for an agent that hangs.
    fileprivate var timeout: Interval {
        switch self {
        case .observe: .seconds(60)
        case .stop, .start, .removeRelay, .claim: .seconds(2000)
        default: .seconds(600)
        }
    }
}
