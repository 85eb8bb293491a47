extension MessageRule {
    /// sbd-common.c, sbd-inquisitor.c, sbd-md.c and sbd-cluster.c.
    static let sbd: [MessageRule] = [
        MessageRule("Rebooting system: {}") { .selfFenced(reason: "sbd reset the host (\($0[0]))") },
        MessageRule("Received command {} from {} on disk") { values in
            ["reset", "off", "crashdump"].contains(values[0])
                ? .selfFenced(reason: "\(values[1]) sent sbd the command \(values[0])") : nil
        },
        MessageRule("Latency: No liveness for {}") { $0.amount(0).map { .watchdogStarved(seconds: $0) } },
        MessageRule("Lost connection to corosync", .corosyncGone),
        MessageRule("Servant {} is outdated", .trouble(.sbdServant)),
        MessageRule("{} health check: UNHEALTHY", .trouble(.sbdServant)),
        MessageRule("Majority of devices lost", .trouble(.sbdServant)),
        MessageRule("mbox read failed", .trouble(.sbdServant)),
        MessageRule("No longer found a valid header", .trouble(.sbdServant)),
        MessageRule("Unable to read header", .trouble(.sbdServant)),
        MessageRule("Latency: {} on disk", .trouble(.sbdServant)),
    ]

    /// watchdog(8), and the multiplexer of Proxmox VE.
    static let watchdog: [MessageRule] = [
        MessageRule("shutting down the system because of error", .selfFenced(reason: "a test of watchdog(8) failed")),
        MessageRule("client {}watchdog expired", .selfFenced(reason: "a client of watchdog-mux stopped feeding it")),
    ]

    /// qdevice-model-net.c, qdevice-net-socket.c and qdevice-net-echo-request-timer.c. A new connection is logged only
    /// at debug level.
    static let qdevice: [MessageRule] = [
        MessageRule("Can't connect to qnetd host", .quorumDevice(isReachable: false)),
        MessageRule("Connect timeout", .quorumDevice(isReachable: false)),
        MessageRule("Server didn't send echo reply message on time", .quorumDevice(isReachable: false)),
        MessageRule("Unhandled error when reading from server", .quorumDevice(isReachable: false)),
        MessageRule("Server closed connection", .quorumDevice(isReachable: false)),
        MessageRule("Received init reply msg", .quorumDevice(isReachable: true)),
        MessageRule("Can't dispatch votequorum messages", .corosyncGone),
    ]

    /// The guard's `NodeFailure`, and the bridge's `BridgeLogText` and `Fencer`.
    static let ringbridge: [MessageRule] = [
        MessageRule(pattern: "{}: killed corosync to prevent a split brain") { _ in [.guardActed, .crashed] },
        MessageRule("fence method {} of {} failed: ") { .fencing(target: $0[1], .failed) },
        MessageRule("fence method {} of {} succeeded") { .fencing(target: $0[1], .succeeded) },
        MessageRule(pattern: "{} ({}) is up on the {} side") { values in
            [named(values[0], values.number(1)), .pacemaker(.peer(name: values[0], isMember: true))]
        },
        MessageRule(pattern: "{} ({}) is down on the {} side: {}") { values in
            values[3] == "unobserved"
                ? []
                : [named(values[0], values.number(1))]
                    + departure(of: values[0], isClean: ["left", "removed"].contains(values[3]))
        },
    ]

    /// systemd 219 writes "main process", later versions "Main process".
    static let systemd: [MessageRule] = [
        MessageRule("corosync.service: {}ain process exited, code={}, status={}") {
            $0[1] == "exited" ? .exited(status: $0.amount(2)) : .crashed
        },
        MessageRule("corosync.service: Failed with result 'exit-code'", .exited(status: nil)),
        MessageRule("Stopping corosync.service", .stopping),
        MessageRule("Stopping Corosync Cluster Engine", .stopping),
        MessageRule("pacemaker.service: {}ain process exited, code={}, status={}") {
            $0[1] != "exited" ? .pacemaker(.daemonDied("pacemakerd")) : $0.amount(2) == 0 ? nil : .pacemaker(.gaveUp)
        },
        MessageRule("Stopping pacemaker.service", .pacemaker(.stopping)),
        MessageRule("Stopping Pacemaker High Availability", .pacemaker(.stopping)),
        MessageRule("System is rebooting", .hostShuttingDown),
        MessageRule("System is powering down", .hostShuttingDown),
        MessageRule("Power key pressed", .hostShuttingDown),
        MessageRule("{}: A process of this unit has been killed by the OOM killer") {
            .trouble(.outOfMemory(process: $0[0]))
        },
    ]

    /// The kernel keeps 15 characters of a program's name.
    private static func pacemakerDaemon(inKernelLine start: String) -> String? {
        let daemons = ["based", "controld", "execd", "attrd", "fenced", "schedulerd", "remoted"].map {
            "pacemaker-\($0)"
        }
        let name = start.split(separator: " ").last?.prefix { $0 != "[" }
        return (daemons + daemonNames + ["pacemakerd"]).first { $0.prefix(15) == name }
    }

    /// A message may follow the kernel's uptime in brackets.
    static let kernel: [MessageRule] = [
        MessageRule("{}Linux version ", .booted),
        MessageRule(pattern: "{}Killed process {} ({})") { values in
            [.trouble(.outOfMemory(process: values[2])), values[2] == "corosync" ? .crashed : nil]
        },
        MessageRule("{}corosync[{}]: segfault at", .crashed),
        MessageRule("{}]: segfault at") { pacemakerDaemon(inKernelLine: $0[0]).map { .pacemaker(.daemonDied($0)) } },
        // The wordings of drivers/net in Linux 6.1. A bond that loses one of its interfaces goes on.
        MessageRule("{}Link is Down", .interfaceDown),
        MessageRule("{}Link is down", .interfaceDown),
        MessageRule("{}Link is DOWN", .interfaceDown),
        MessageRule("{}: link is down", .interfaceDown),
        MessageRule("{}: Link down", .interfaceDown),
        MessageRule("{}: Link Down", .interfaceDown),
        MessageRule("{}: Link DOWN", .interfaceDown),
        MessageRule("{}: link down", .interfaceDown),
        MessageRule("{}now running without any active interface", .interfaceDown),
        MessageRule("{}task {}:{} blocked for more than") { .trouble(.hungTask(process: $0[1])) },
        MessageRule("{}I/O error", .trouble(.storageError)),
        MessageRule("{}Remounting filesystem read-only", .trouble(.storageError)),
        MessageRule("{}Detected Hardware Unit Hang", .trouble(.networkCardHang)),
        MessageRule("{}Detected Tx Unit Hang", .trouble(.networkCardHang)),
        MessageRule("{}NETDEV WATCHDOG: {} timed out", .trouble(.networkCardHang)),
        MessageRule("{}soft lockup - CPU", .trouble(.lockup)),
        MessageRule("{}detected stall", .trouble(.lockup)),
        MessageRule("{}Kernel panic - not syncing", .trouble(.panic)),
        MessageRule("{}softdog: Initiating ", .selfFenced(reason: "the kernel's software watchdog expired")),
    ]
}
