extension MessageRule {
    /// Pacemaker 1.1 to 3.0: the controller, the fencer, and the cluster layer that all daemons share.
    static let pacemaker: [MessageRule] = [
        MessageRule("Node {} state is now {}nodeid={}") { named($0[0], $0.number(2)) },
        MessageRule("Node {} is now known as {}") { named($0.word(1), $0.number(0)) },
        MessageRule("Quorum lost", .quorum(false)),
        MessageRule("Quorum acquired", .quorum(true)),
        MessageRule("Requesting fencing ({}) of node {}") { fencing($0[0], $0.word(1), .requested) },
        MessageRule("Requesting fencing ({}) targeting node {}") { fencing($0[0], $0.word(1), .requested) },
        MessageRule("Client {} wants to fence ({}) {}") { fencing($0[1], $0.word(2), .requested) },
        MessageRule("Peer {} was terminated ({})") { fencing($0[1], $0[0], .succeeded) },
        MessageRule("Peer {} was not terminated ({})") { fencing($0[1], $0[0], .failed) },
        MessageRule("Operation {} targeting {} for {}@{}: {}", fencingResult),
        MessageRule("Operation {} of {} for {}@{}: {}", fencingResult),
        MessageRule("Connection to the CPG API failed", .corosyncGone),
    ]

    private static func named(_ name: String, _ node: UInt32?) -> LogEvent.Kind? {
        guard let node, node != 0, name != "(null)" else { return nil }
        return .peerNamed(node: node, name: name)
    }

    private static func fencing(_ action: String, _ target: String, _ step: LogEvent.FencingStep) -> LogEvent.Kind? {
        // The action "on" is unfencing. The result of a single device has its process id here, and is not final.
        guard ["reboot", "off", "poweroff"].contains(action.filter { $0 != "'" }) else { return nil }
        return .fencing(target: target.filter { $0 != "'" }, step)
    }

    @Sendable private static func fencingResult(_ values: Values) -> LogEvent.Kind? {
        guard !values[4].hasPrefix("Result arrived too late") else { return nil }
        return fencing(values[0], values.word(1), values.word(4) == "OK" ? .succeeded : .failed)
    }

    /// sbd-common.c, sbd-md.c and sbd-cluster.c.
    static let sbd: [MessageRule] = [
        MessageRule("Rebooting system: {}") { .selfFenced(reason: "sbd reset the host (\($0[0]))") },
        MessageRule("Received command {} from {} on disk") { values in
            ["reset", "off", "crashdump"].contains(values[0]) ? .selfFenced(reason: "\(values[1]) sent sbd the command \(values[0])") : nil
        },
        MessageRule("Latency: No liveness for {}") { $0.amount(0).map { .watchdogStarved(seconds: $0) } },
        MessageRule("Lost connection to corosync", .corosyncGone),
    ]

    /// qdevice-model-net.c, qdevice-net-socket.c and qdevice-net-echo-request-timer.c. A new connection is logged only at debug level.
    static let qdevice: [MessageRule] = [
        MessageRule("Can't connect to qnetd host", .quorumDevice(isReachable: false)),
        MessageRule("Connect timeout", .quorumDevice(isReachable: false)),
        MessageRule("Server didn't send echo reply message on time", .quorumDevice(isReachable: false)),
        MessageRule("Unhandled error when reading from server", .quorumDevice(isReachable: false)),
        MessageRule("Server closed connection", .quorumDevice(isReachable: false)),
        MessageRule("Received init reply msg", .quorumDevice(isReachable: true)),
        MessageRule("Can't dispatch votequorum messages", .corosyncGone),
    ]

    /// systemd 219 writes "main process", later versions "Main process".
    static let systemd: [MessageRule] = [
        MessageRule("corosync.service: {}ain process exited, code={}, status={}") {
            $0[1] == "exited" ? .exited(status: $0.amount(2)) : .crashed
        },
        MessageRule("Stopping corosync.service", .stopping),
        MessageRule("Stopping Corosync Cluster Engine", .stopping),
    ]

    /// A message may follow the kernel's uptime in brackets.
    static let kernel: [MessageRule] = [
        MessageRule("{}Linux version ", .booted),
        MessageRule("{}Killed process {} (corosync)", .crashed),
        MessageRule("{}corosync[{}]: segfault at", .crashed),
        MessageRule("{}Link is Down", .interfaceDown),
        MessageRule("{}: Link down", .interfaceDown),
    ]
}
