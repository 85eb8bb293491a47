import Applications
import DaemonQueries
import EngineKit
import LinuxRuntime
import PacemakerPreflight
import UpgradeModel

/// Asks the CIB, and the applications on this node, whether the replicas are in sync.
package struct ReplicaQuery {
    package enum Depth: Sendable {
        case cib
        /// The applications' tools need root, and do not work in a sandbox.
        case applications
    }

    let tools: DaemonQuery.Tools
    let depth: Depth

    /// `status` is the XML of crm_mon. Most clusters have no replicas, and are spared the query.
    func complete(_ state: inout PacemakerState, status: String) {
        let markers = [#"multi_state="true""#, "<bundle ", ":\(SAPEnqueue.agentType)\""]
        guard markers.contains(where: { status.contains($0) }) else { return }
        do {
            let cib = try PacemakerCIB(text: try output(of: "cibadmin", "--query"), file: "live CIB")
            let services = cib.replicatedServices
            state.replicaProblems = try services.flatMap(problems)
            state.ignoreFailures(startingWith: services.compactMap(\.expectedFailure))
        } catch {
            state.replicaProblems = ["the state of the replicas is unknown (\(error)): check them by hand"]
        }
    }

    private func problems(of service: ReplicatedService) throws -> [String] {
        let faults = service.faults(since: nil)
        guard faults.isEmpty, service.isRedundant, depth == .applications, service.application.answersQuickly else {
            return faults.map(\.text)
        }
        let node = try output(of: "crm_node", "--name").filter { !$0.isWhitespace }
        guard service.respondents.contains(node) else { return [] }
        let host = ApplicationHost(node: node) { command in
            let answer = try tools(command[0], Array(command.dropFirst()), true)
            return (answer.status, answer.output)
        }
        return try service.faults(in: service.application.ask(about: service, on: host), from: node).map(\.text)
    }

    private func output(of tool: String, _ option: String) throws -> String {
        try DaemonQuery(tools: tools).output(of: tool, [option])
    }
}

extension DaemonQuery {
    /// A query that also asks whether the replicas are in sync.
    package init(until deadline: Instant, depth: ReplicaQuery.Depth) {
        self.init(until: deadline) { state, status, tools in
            ReplicaQuery(tools: tools, depth: depth).complete(&state, status: status)
        }
    }
}
