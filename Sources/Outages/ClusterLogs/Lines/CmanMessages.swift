/// The cluster suites of RHEL 4, 5 and 6. The comments name the files of Red Hat's cluster repository.
extension MessageRule {
    /// membership.c and cnxman.c of cman-kernel. Each message follows `CMAN: `.
    static let kernelCman: [MessageRule] =
        quorum + [
            MessageRule(pattern: "removing node {} from the cluster : {}", kinds: removal),
            MessageRule(pattern: "node {} has been removed from the cluster : {}", kinds: removal),
            MessageRule(pattern: "node {} is not responding") { departure(of: $0[0], isClean: false) },
            MessageRule(pattern: "no HELLO from {},") { departure(of: $0[0], isClean: false) },
            MessageRule("node {} rejoining") { member($0[0], true) },
            MessageRule("got node {}") { member($0.word(0), true) },
            MessageRule("Waiting to join or form a Linux-cluster", .started(version: nil)),
            MessageRule("we are leaving the cluster.{}") { isClean($0[0]) ? .stopping : .killed(by: nil) },
            MessageRule("Being told to leave the cluster by node {}") { .killed(by: $0.number(0)) },
            MessageRule("killed by ", .killed(by: nil)),
            MessageRule("too many transition restarts", .cman(.transitionStuck)),
            MessageRule("Cluster membership rejected", .cman(.joinRefused(name: nil))),
            MessageRule("Been in JOINWAIT for too long", .cman(.joinRefused(name: nil))),
            MessageRule("Join request from {} rejected") { .cman(.joinRefused(name: $0[0])) },
            MessageRule("Rejecting cluster membership application from {}") { .cman(.joinRefused(name: $0.word(0))) },
            MessageRule("Quorum device {} timed out", .cman(.quorumDiskFailed)),
        ]

    /// totemsrp.c, main.c and clm.c of openais and corosync 1, and cman/daemon/commands.c.
    static let cmanOnTotem: [MessageRule] =
        quorum + [
            MessageRule("The token was lost in the OPERATIONAL state", .tokenLost),
            MessageRule("A processor joined or left the membership", .cman(.fragment(.ring))),
            MessageRule("New Configuration:", .cman(.fragment(.present))),
            MessageRule("Members Left:", .cman(.fragment(.left))),
            MessageRule("Members Joined:", .cman(.fragment(.joined))),
            MessageRule("r(0) ip({})") { .cman(.fragment(.address($0[0]))) },
            MessageRule("#011r(0) ip({})") { .cman(.fragment(.address($0[0]))) },
            MessageRule("AIS Executive Service: started", .started(version: nil)),
            MessageRule("Unloading all openais components", .stopping),
            MessageRule("Error reading CCS info", .configRejected),
            MessageRule("Failed to get an up-to-date config file", .configRejected),
            MessageRule(pattern: "cman killed by node {} because we rejoined") { values in
                [.killed(by: values.number(0)), .cman(.returnedWithState(name: nil))]
            },
            MessageRule("cman killed by node {}") { .killed(by: $0.number(0)) },
            MessageRule("Killing node {} because it has rejoined") { .cman(.returnedWithState(name: $0[0])) },
            MessageRule("Node {} not joined to cman because") { .cman(.returnedWithState(name: $0[0])) },
            MessageRule("Node {} conflict, remote") { .cman(.joinRefused(name: "node \($0[0])")) },
        ]

    static let cmanDaemons: [MessageRule] = fenced + qdiskd + rgmanager

    private static let quorum: [MessageRule] = [
        MessageRule("quorum lost, blocking activity", .quorum(false)),
        MessageRule("quorum regained, resuming activity", .quorum(true)),
    ]

    /// recover.c, agent.c and main.c of fence/fenced, and fence_node.c.
    private static let fenced: [MessageRule] = [
        MessageRule(pattern: "fencing node {}") { values in
            [member(unquoted(values.word(0)), false), .fencing(target: unquoted(values.word(0)), .requested)]
        },
        MessageRule("fence {} dev {} result: {}") { $0[2] == "success" ? nil : .fenceAgentError },
        MessageRule("agent {} reports: ", .fenceAgentError),
        MessageRule("fence {} {}") { values in
            fenceResults[values.word(1)].map { .fencing(target: unquoted(values[0]), $0) }
        },
        MessageRule("Fence of {} was {}") { values in
            fenceResults[values.word(1)].map { .fencing(target: unquoted(values[0]), $0) }
        },
        MessageRule(pattern: "{} not a cluster member after {} sec post_fail") { departure(of: $0[0], isClean: false) },
        MessageRule("{} not a cluster member after {} sec post_join") {
            .pacemaker(.fenceDecided(target: $0[0], .unseen))
        },
        MessageRule("cluster is down, exiting", .corosyncGone),
    ]

    private static let fenceResults: [String: LogEvent.FencingStep] = [
        "success": .succeeded, "successful": .succeeded, "overridden": .succeeded, "failed": .failed,
        "unsuccessful": .failed,
    ]

    /// main.c and score.c of cman/qdisk.
    private static let qdiskd: [MessageRule] = [
        MessageRule("Writing eviction notice for node {}") { $0.number(0).map { .cman(.evicted(node: $0)) } },
        MessageRule("Node {} evicted") { $0.number(0).map { .cman(.evicted(node: $0)) } },
        MessageRule("Heuristic: {} DOWN", .cman(.heuristicFailed)),
        MessageRule("Score insufficient for master operation", .cman(.heuristicFailed)),
        MessageRule("Error writing to quorum disk", .cman(.quorumDiskFailed)),
        MessageRule("Error reading node ID block", .cman(.quorumDiskFailed)),
        MessageRule("qdisk cycle took more than", .cman(.quorumDiskFailed)),
        MessageRule("qdiskd: {} (system call) has hung", .cman(.quorumDiskFailed)),
        MessageRule("Failed to {} within {} REBOOTING") { .selfFenced(reason: "qdiskd failed to \($0[0]) in time") },
    ]

    /// rg_state.c, restree.c and main.c of rgmanager/src/daemons.
    private static let rgmanager: [MessageRule] = [
        MessageRule("Service {} is now running on member {}") { result($0[0], .start, on: "node \($0.word(1))") },
        MessageRule("Service {} started") { result($0[0], .start) },
        MessageRule("Service {} is stopped") { result($0[0], .stop) },
        MessageRule("Service {} is recovering") { result($0[0], .stop) },
        MessageRule(pattern: "Service {} is disabled") { values in
            [.pacemaker(.disabled(resource: service(values[0]))), result(values[0], .stop)]
        },
        MessageRule("Service {} is failed") { .pacemaker(.abandoned(resource: service($0[0]))) },
        MessageRule(pattern: "Marking {} as 'disabled', but") { values in
            [result(values[0], .stop, .failed("error")), .pacemaker(.abandoned(resource: service(values[0])))]
        },
        MessageRule("#43: Service {} has failed") { .pacemaker(.abandoned(resource: service($0[0]))) },
        MessageRule("Stopping service {}") { .cman(.fragment(.stopping(service: service($0.word(0))))) },
        MessageRule("#68: Failed to start {};") { result($0[0], .start, .failed("error")) },
        MessageRule("#12: RG {} failed to stop") { result($0[0], .stop, .failed("error")) },
        MessageRule(pattern: "Taking over service {} from down member {}") { values in
            let plan = PacemakerEvent.Plan(.move, service(values[0]), on: values.word(1))
            return plan.node == "(null)" ? [] : [member(plan.node, false), .pacemaker(.planned(plan))]
        },
        MessageRule("State change: Local UP", .pacemaker(.started)),
        MessageRule("State change: {} UP") { member($0[0], true) },
        MessageRule("State change: {} DOWN") { member($0[0], false) },
        MessageRule("Member {} shutting down", .pacemaker(.shutdownRequested(node: nil))),
        MessageRule("#1: Quorum Dissolved", .quorum(false)),
        MessageRule("#67: Shutting down uncleanly", .corosyncGone),
        MessageRule("Resource Group Manager Starting", .pacemaker(.started)),
        MessageRule("Shutting down", .pacemaker(.stopping)),
        MessageRule("Shutdown complete", .pacemaker(.stopped)),
        MessageRule("Disconnecting from CMAN", .pacemaker(.stopped)),
        MessageRule("Watchdog: Daemon died", .selfFenced(reason: "rgmanager died, and its watchdog reset the host")),
        MessageRule("{} on {} \"{}\" returned ", failure),
        MessageRule("{} on {}:{} returned ", failure),
        MessageRule("{} on {}:{} timed out after", failure),
    ]

    private static func unquoted(_ name: String) -> String { name.filter { $0 != "\"" } }

    private static func service(_ name: String) -> String { String(name.trimmingPrefix("service:")) }

    private static func member(_ name: String, _ isMember: Bool) -> LogEvent.Kind {
        .pacemaker(.peer(name: name, isMember: isMember))
    }

    /// The reasons of `cman_tool leave`, with and without `remove`.
    private static func isClean(_ reason: String) -> Bool {
        ["", "Shutdown", "Removed"].contains(reason.filter { $0 != " " })
    }

    static func departure(of name: String, isClean: Bool) -> [LogEvent.Kind?] {
        [.peerLeft(name: name, isClean: isClean), member(name, false)]
    }

    @Sendable private static func removal(_ values: Values) -> [LogEvent.Kind?] {
        departure(of: values[0], isClean: isClean(values[1]))
    }

    @Sendable private static func failure(_ values: Values) -> LogEvent.Kind? {
        let action = values[0] == "status" ? .monitor : PacemakerEvent.Action(rawValue: values[0])
        return action.map { .cman(.fragment(.failure($0, resource: values[2]))) }
    }

    private static func result(
        _ name: String,
        _ action: PacemakerEvent.Action,
        on node: String? = nil,
        _ outcome: PacemakerEvent.Outcome = .succeeded
    ) -> LogEvent.Kind {
        .pacemaker(.result(PacemakerEvent.Operation(service(name), action, on: node, outcome)))
    }
}
