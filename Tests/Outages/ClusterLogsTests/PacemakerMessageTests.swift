import ClusterLogs
import Testing

/// The messages of Pacemaker 1.1.12, 1.1.19, 2.0, 2.1 and 3.0, and of the kernel.
struct PacemakerMessageTests {
    private func expect(_ kind: LogEvent.Kind?, _ messages: String..., tag: String = "crmd[1]:  notice:") throws {
        for message in messages {
            let text =
                "Dec 26 14:00:00 elm corosync[1]: [QB    ] server name: cmap\nDec 26 14:00:00 elm \(tag) \(message)\n"
            #expect(try reader().read(["messages": text]).events.first?.kind == kind, "\(message)")
        }
    }

    private func result(_ action: PacemakerEvent.Action, _ outcome: PacemakerEvent.Outcome, on node: String? = "elm")
        -> LogEvent.Kind
    {
        .pacemaker(.result(.init("my_db", action, on: node, outcome)))
    }

    @Test func earlyReleases() throws {
        try expect(
            .fencing(target: "fir", .failed),
            "Peer fir was terminated (reboot) by elm for elm (ref=1a): Operation timed out",
            "remote_op_done: Operation reboot of fir by <no-one> for elm[1a]: Operation timed out"
        )
        try expect(
            .fencing(target: "fir", .succeeded),
            "Peer fir was terminated (reboot) by elm for elm (ref=1a): OK",
            "remote_op_done: Operation reboot of fir by elm for elm[1a]: OK"
        )
        try expect(
            .pacemaker(.planned(.init(.move, "db", on: "elm", to: "fir"))),
            "LogActions: Move resource db\t(Started elm -> fir)"
        )
        try expect(.pacemaker(.activeTwice(resource: "db")), "Resource ocf::pgsql:db appears to be active on 2 nodes.")
    }

    @Test func results() throws {
        try expect(
            result(.start, .succeeded),
            "process_lrm_event: Operation my_db_start_0: ok (node=elm, call=5, rc=0, cib-update=9, confirmed=true)",
            "Result of start operation for my_db on elm: 0 (ok)",
            "Result of start operation for my_db on elm: ok | rc=0 call=5",
            "Result of start operation for my_db on elm: OK"
        )
        try expect(
            result(.monitor, .timedOut),
            "Operation my_db_monitor_10000: Timed Out (node=elm, call=7, timeout=20000ms)",
            "Result of monitor operation for my_db on elm: Timed out after 20s (Resource agent did not complete within 20s)"
        )
        try expect(
            result(.stop, .timedOut, on: nil),
            "my_db_stop_0 process (PID 9) timed out",
            "my_db_stop_0[9] timed out after 20000ms"
        )
        try expect(
            result(.migrateTo, .failed("error"), on: nil),
            "LRM operation my_db_migrate_to_0 (call=3, rc=1) error"
        )
        try expect(result(.stop, .failed("error (busy)")), "Result of stop operation for my_db on elm: error (busy)")
        try expect(
            result(.monitor, .failed("not running")),
            "Result of monitor operation for my_db on elm: 7 (not running)"
        )
        try expect(
            result(.start, .failed("error")),
            "Transition 4 action 7 (my_db_start_0 on elm): expected 'ok' but got 'error'"
        )
    }

    @Test func exitReasonsInAnAgentsOutput() throws {
        try expect(
            .pacemaker(.agentError(resource: "my_db")),
            "my_db_start_0:812:stderr [ ocf-exit-reason:no space left ]",
            "my_db_start_0[812] error output [ ocf-exit-reason:no space left ]"
        )
        try expect(nil, "my_db_monitor_0:812:stderr [ ocf-exit-reason:not installed ]")
        try expect(
            result(.start, .failed("exit status 1")),
            "Updating failcount for my_db on elm after failed start: rc=1 (update=INFINITY)"
        )
    }

    @Test func failedProbes() throws {
        try expect(
            result(.monitor, .failed("unknown error")),
            "Result of probe operation for my_db on elm: 1 (unknown error)",
            "Operation my_db_monitor_0: unknown error (node=elm, call=5, rc=1)"
        )
        try expect(result(.monitor, .timedOut), "Result of probe operation for my_db on elm: Timed Out after 20s")
        try expect(
            .pacemaker(.foundRunning(resource: "db", node: "elm")),
            "Result of probe operation for db on elm: ok",
            "Transition 3 action 5 (db_monitor_0 on elm): expected 'not running' but got 'ok'"
        )
        try expect(
            .pacemaker(.notInstalled(resource: "db", node: "elm")),
            "Result of probe operation for db on elm: not installed"
        )
        try expect(nil, "Action 5 (db_monitor_0) on elm failed (target: 7 vs. rc: 0): Error")
    }

    @Test func routineResultsAreNoEvents() throws {
        try expect(
            nil,
            "Result of probe operation for db on elm: not running",
            "Operation db_monitor_0: not running (node=elm, call=5, rc=7)",
            "Result of monitor operation for db on elm: 8 (master)",
            "Result of monitor operation for db on elm: Promoted",
            "Result of monitor operation for db on elm: Cancelled",
            "Result of notify operation for db on elm: ok",
            "pacemaker-execd[9] exited with status 0 (OK)"
        )
    }

    @Test func decisions() throws {
        try expect(
            .pacemaker(.planned(.init(.move, "db", on: "elm", to: "fir"))),
            "LogActions: Move    db#011(Started elm -> fir)",
            "LogAction:  * Move       db     ( elm -> fir )",
            "Actions: Move       db     (            elm -> fir )  due to node availability"
        )
        try expect(
            .pacemaker(.fenceDecided(target: "elm", .nodeLost)),
            "pe_fence_node: Node elm will be fenced because the node is no longer part of the cluster",
            "Cluster node elm will be fenced: peer is no longer part of the cluster",
            " * Fence (reboot) elm 'peer is no longer part of the cluster'"
        )
        try expect(
            .pacemaker(.fenceDecided(target: "elm", .resourceFailed("db"))),
            "Cluster node elm will be fenced: db:1 failed there"
        )
        try expect(
            .pacemaker(.thresholdReached(resource: "db", node: "elm")),
            "Forcing db away from elm after 1000000 failures (max=3)",
            "db cannot run on elm due to reaching migration threshold (clean up resource to allow again)"
        )
        try expect(
            .pacemaker(.recordedFailure(.init("db", .stop, on: "elm", .failed("unknown error")), isOld: nil)),
            "Processing failed op stop for db:0 on elm: unknown error",
            "Processing failed stop of db on elm: unknown error | rc=1"
        )
    }

    @Test func daemonsAndAdministrators() throws {
        try expect(
            .pacemaker(.daemonDied("crmd")),
            "Child process crmd terminated with signal 9 (pid=5, core=0)",
            "The crmd process (5) terminated with signal 11 (core=1)",
            "The crmd process (5) exited: Generic Pacemaker error (201)"
        )
        try expect(.pacemaker(.daemonDied("pacemaker-based")), "pacemaker-based[5] terminated with signal 9 (Killed)")
        try expect(
            .peerNamed(node: 2, name: "fir"),
            "Node fir[2] - state is now lost (was member)",
            "Purged 1 peer with id=2 and/or uname=fir from"
        )
        try expect(.pacemaker(.administration(resource: "db")), "Invoked: crm_resource --ban --resource db")
        try expect(
            .pacemaker(.maintenance(isOn: true)),
            "Transition 3 aborted by options-maintenance-mode doing create maintenance-mode=true: x"
        )
        try expect(.trouble(.highLoad), "High CPU load detected: 12.300000")
        try expect(.pacemaker(.agentError(resource: "db")), "ERROR: Couldn't unmount /srv", tag: "Filesystem(db)[7]:")
    }

    @Test func theKernel() throws {
        try expect(
            .trouble(.hungTask(process: "jbd2/sda1")),
            "[9.1] INFO: task jbd2/sda1:312 blocked for more than 120 seconds.",
            tag: "kernel:"
        )
        try expect(.trouble(.storageError), "blk_update_request: I/O error, dev sdb, sector 8", tag: "kernel:")
        try expect(
            .trouble(.networkCardHang),
            "NETDEV WATCHDOG: eth0 (igb): transmit queue 0 timed out",
            tag: "kernel:"
        )
        try expect(.trouble(.lockup), "watchdog: BUG: soft lockup - CPU#1 stuck for 23s!", tag: "kernel:")
    }
}
