/// The cluster suites of RHEL 4, 5 and 6. docs/protocol/sources.md defines the tags of the source positions.
extension MessageRule {
    /// membership.c and cnxman.c of cman-kernel. Each message follows `CMAN: `.
    static let kernelCman: [MessageRule] =
        quorum + [
            // membership.c:1366@cman-kernel
            MessageRule(pattern: "removing node {} from the cluster : {}", kinds: removal),
            // membership.c:1737@cman-kernel
            MessageRule(pattern: "node {} has been removed from the cluster : {}", kinds: removal),
            // cnxman.c:463@cman-first
            MessageRule(pattern: "node {} is not responding") { departure(of: $0[0], isClean: false) },
            // membership.c:2789@cman-first
            MessageRule(pattern: "no HELLO from {},") { departure(of: $0[0], isClean: false) },
            MessageRule("node {} rejoining") { member($0[0], true) },  // membership.c:1671@cman-kernel
            MessageRule("got node {}") { member($0.word(0), true) },  // membership.c:1708@cman-kernel
            // membership.c:597@cman-kernel
            MessageRule("Waiting to join or form a Linux-cluster", .started(version: nil)),
            // cnxman.c:2761@cman-kernel
            MessageRule("we are leaving the cluster.{}") { isClean($0[0]) ? .stopping : .killed(by: nil) },
            // membership.c:2883@cman-kernel
            MessageRule("Being told to leave the cluster by node {}") { .killed(by: $0.number(0)) },
            MessageRule("killed by ", .killed(by: nil)),  // membership.c:1750@cman-kernel
            MessageRule("too many transition restarts", .cman(.transitionStuck)),  // membership.c:1262@cman-kernel
            // membership.c:2347@cman-kernel
            MessageRule("Cluster membership rejected", .cman(.joinRefused(name: nil))),
            // membership.c:455@cman-kernel
            MessageRule("Been in JOINWAIT for too long", .cman(.joinRefused(name: nil))),
            // membership.c:2394@cman-kernel
            MessageRule("Join request from {} rejected") { .cman(.joinRefused(name: $0[0])) },
            // membership.c:1201@cman-kernel
            MessageRule("Rejecting cluster membership application from {}") { .cman(.joinRefused(name: $0.word(0))) },
            MessageRule("Quorum device {} timed out", .cman(.quorumDiskFailed)),  // membership.c:3040@cman-kernel
        ]

    /// totemsrp.c, main.c and clm.c of openais and corosync 1, and cman/daemon/commands.c.
    static let cmanOnTotem: [MessageRule] =
        quorum + [
            MessageRule("The token was lost in the OPERATIONAL state", .tokenLost),  // totemsrp.c:1441@wt
            MessageRule("A processor joined or left the membership", .cman(.fragment(.ring))),  // totemsrp.c:1895@fl
            MessageRule("New Configuration:", .cman(.fragment(.present))),  // clm.c:514@wt
            MessageRule("Members Left:", .cman(.fragment(.left))),  // clm.c:518@wt
            MessageRule("Members Joined:", .cman(.fragment(.joined))),  // clm.c:523@wt
            MessageRule("r(0) ip({})") { .cman(.fragment(.address($0[0]))) },  // totempg.c:1326@wt
            MessageRule("#011r(0) ip({})") { .cman(.fragment(.address($0[0]))) },  // totempg.c:1326@wt
            MessageRule("AIS Executive Service: started", .started(version: nil)),  // main.c:463@wt
            MessageRule("Unloading all openais components", .stopping),  // service.c:310@wt
            MessageRule("Error reading CCS info", .configRejected),  // cmanccs.c:713@cman2
            MessageRule("Error reading configuration, cannot start", .configRejected),  // cmanconfig.c:297@cman3
            MessageRule("local node name {} not found in cluster.conf", .configRejected),  // cmanccs.c:477@cman2
            // commands.c:1028@cman2
            MessageRule("Can't read CCS to get updated config version", .cman(.configOutdated)),
            MessageRule("Can't get updated config version", .cman(.configOutdated)),  // commands.c:1194@cman3
            MessageRule("AIS Executive exiting (reason: {})") {  // service.c:413@wt
                .exited(status: $0[0].hasPrefix("finished") ? 0 : nil)
            },
            MessageRule("Failed to get an up-to-date config file", .configRejected),  // commands.c:1256@cman3
            MessageRule(pattern: "cman killed by node {} because we rejoined") { values in  // commands.c:2094@cman2
                [.killed(by: values.number(0)), .cman(.returnedWithState(name: nil))]
            },
            MessageRule("cman killed by node {}") { .killed(by: $0.number(0)) },  // commands.c:1857@cman2
            // commands.c:1729@cman2
            MessageRule("Killing node {} because it has rejoined") { .cman(.returnedWithState(name: $0[0])) },
            // commands.c:1735@cman2
            MessageRule("Node {} not joined to cman because") { .cman(.returnedWithState(name: $0[0])) },
            // commands.c:1481@cman2
            MessageRule("Node {} conflict, remote") { .cman(.joinRefused(name: "node \($0[0])")) },
        ]

    static let cmanDaemons: [MessageRule] = fenced + qdiskd + rgmanager

    private static let quorum: [MessageRule] = [
        MessageRule("quorum lost, blocking activity", .quorum(false)),  // cnxman.c:2956@cman-kernel
        MessageRule("quorum regained, resuming activity", .quorum(true)),  // cnxman.c:2959@cman-kernel
    ]

    /// recover.c, agent.c and main.c of fence/fenced, and fence_node.c.
    private static let fenced: [MessageRule] = [
        MessageRule(pattern: "fencing node {}") { values in  // fence/fenced/recover.c:389@cluster2
            [member(unquoted(values.word(0)), false), .fencing(target: unquoted(values.word(0)), .requested)]
        },
        // fence/fenced/recover.c:373@cluster3
        MessageRule("fence {} dev {} result: {}") { $0[2] == "success" ? nil : .fenceAgentError },
        MessageRule("agent {} reports: ", .fenceAgentError),  // fence/fenced/agent.c:49@cluster2
        MessageRule("fence {} {}") { values in  // fence/fenced/recover.c:393@cluster2
            fenceResults[values.word(1)].map { .fencing(target: unquoted(values[0]), $0) }
        },
        MessageRule("Fence of {} was {}") { values in  // fence/fence_node/fence_node.c:123@cluster2
            fenceResults[values.word(1)].map { .fencing(target: unquoted(values[0]), $0) }
        },
        // fence/fenced/recover.c:353@cluster2
        MessageRule(pattern: "{} not a cluster member after {} sec post_fail") { departure(of: $0[0], isClean: false) },
        MessageRule("{} not a cluster member after {} sec post_join") {  // fence/fenced/recover.c:353@cluster2
            .pacemaker(.fenceDecided(target: $0[0], .unseen))
        },
        // fence/fenced/cpg.c:1856@cluster3
        MessageRule("daemon node {} kill due to stateful merge") { .cman(.returnedWithState(name: "node \($0[0])")) },
        MessageRule("cluster is down, exiting", .corosyncGone),  // fence/fenced/main.c:480@cluster2
    ]

    private static let fenceResults: [String: LogEvent.FencingStep] = [
        "success": .succeeded, "successful": .succeeded, "overridden": .succeeded, "failed": .failed,
        "unsuccessful": .failed,
    ]

    /// main.c and score.c of cman/qdisk.
    private static let qdiskd: [MessageRule] = [
        // cman/qdisk/main.c:259@cluster2
        MessageRule("Writing eviction notice for node {}") { $0.number(0).map { .cman(.evicted(node: $0)) } },
        // cman/qdisk/main.c:220@cluster2
        MessageRule("Node {} evicted") { $0.number(0).map { .cman(.evicted(node: $0)) } },
        MessageRule("Heuristic: {} DOWN", .cman(.heuristicFailed)),  // cman/qdisk/score.c:205@cluster2
        // cman/qdisk/main.c:898@cluster2
        MessageRule("Score insufficient for master operation", .cman(.scoreLost)),
        MessageRule("Error writing to quorum disk", .cman(.quorumDiskFailed)),  // cman/qdisk/main.c:1047@cluster2
        MessageRule("Error reading node ID block", .cman(.quorumDiskFailed)),  // cman/qdisk/disk_util.c:280@cluster2
        MessageRule("qdisk cycle took more than", .cman(.quorumDiskFailed)),  // cman/qdisk/main.c:1082@cluster2
        // cman/qdisk/iostate.c:104@cluster3
        MessageRule("qdiskd: {} (system call) has hung", .cman(.quorumDiskFailed)),
        // cman/qdisk/main.c:1063@cluster2
        MessageRule("Failed to {} within {} REBOOTING") { .selfFenced(reason: "qdiskd failed to \($0[0]) in time") },
    ]

    /// rg_state.c, restree.c and main.c of rgmanager/src/daemons.
    private static let rgmanager: [MessageRule] = [
        // rg_state.c:1817@rg2
        MessageRule("Service {} is now running on member {}") { result($0[0], .start, on: "node \($0.word(1))") },
        MessageRule("Migration of {} to {} completed") { result($0[0], .migrateFrom, on: $0[1]) },  // groups.c:935@rg2
        MessageRule("Service {} started") { result($0[0], .start) },  // rg_state.c:825@rg2
        MessageRule("Service {} is stopped") { result($0[0], .stop) },  // rg_state.c:1369@rg2
        MessageRule("Service {} is recovering") { result($0[0], .stop) },  // rg_state.c:1369@rg2
        MessageRule(pattern: "Service {} is disabled") { values in  // rg_state.c:1369@rg2
            [.pacemaker(.disabled(resource: service(values[0]))), result(values[0], .stop)]
        },
        // rg_state.c:1369@rg2
        MessageRule("Service {} is failed") { .pacemaker(.abandoned(resource: service($0[0]))) },
        MessageRule(pattern: "Marking {} as 'disabled', but") { values in  // rg_state.c:1318@rg2
            [result(values[0], .stop, .failed("error")), .pacemaker(.abandoned(resource: service(values[0])))]
        },
        // rg_state.c:599@rg2
        MessageRule("#43: Service {} has failed") { .pacemaker(.abandoned(resource: service($0[0]))) },
        // rg_state.c:1297@rg2
        MessageRule("Stopping service {}") { .cman(.fragment(.stopping(service: service($0.word(0))))) },
        MessageRule("#68: Failed to start {};") { result($0[0], .start, .failed("error")) },  // rg_state.c:831@rg2
        MessageRule("#12: RG {} failed to stop") { result($0[0], .stop, .failed("error")) },  // rg_state.c:1359@rg2
        MessageRule(pattern: "Taking over service {} from down member {}") { values in  // rg_state.c:659@rg2
            let plan = PacemakerEvent.Plan(.move, service(values[0]), on: values.word(1))
            return plan.node == "(null)" ? [] : [member(plan.node, false), .pacemaker(.planned(plan))]
        },
        MessageRule("State change: Local UP", .pacemaker(.started)),  // main.c:246@rg2
        MessageRule("State change: {} UP") { member($0[0], true) },  // main.c:258@rg2
        MessageRule("State change: {} DOWN") { member($0[0], false) },  // main.c:224@rg2
        MessageRule("Member {} shutting down", .pacemaker(.shutdownRequested(node: nil))),  // main.c:531@rg2
        MessageRule("#1: Quorum Dissolved", .quorum(false)),  // main.c:146@rg2
        MessageRule("Quorum Regained", .quorum(true)),  // main.c:164@rg2
        MessageRule("#67: Shutting down uncleanly", .corosyncGone),  // main.c:623@rg2
        MessageRule("Resource Group Manager Starting", .pacemaker(.started)),  // main.c:966@rg2
        MessageRule("Shutting down", .pacemaker(.stopping)),  // main.c:1024@rg2
        MessageRule("Shutdown complete", .pacemaker(.stopped)),  // main.c:1031@rg2
        MessageRule("Disconnecting from CMAN", .pacemaker(.stopped)),  // main.c:1267@rg3
        MessageRule(
            "Watchdog: Daemon died, rebooting",  // watchdog.c:89@rg2
            .selfFenced(reason: "rgmanager died, and its watchdog reset the host")
        ),
        MessageRule("{} on {} \"{}\" returned ", failure),  // restree.c:419@rg2
        MessageRule("{} on {}:{} timed out after", failure),  // rgmanager/src/daemons/restree.c:427@cluster3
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
