import CCompat
import FoundationEssentials
import Glibc
import Laboratory
import LinuxRuntime

/// What the hosts of a run are set up with.
struct ClusterLayout {
    /// Those of each node, from node 1 on, with their prefix lengths.
    var addresses: [[String]]
    var hasCorosync2: Bool
    var profile: CompatProfile
    var usesPacemaker = false
    /// corosync.conf, for a wiring and a `config_version`.
    var configuration: (Side.Wiring, Int) -> String
}

/// The hosts, daemons and network of one run. It belongs to one thread, and makes progress while that thread is in
/// ``wait(until:)``.
final class Cluster {
    /// A node whose daemon has been started.
    final class Node {
        let member: any Member
        let client: DeliveryAudit.Client
        let build: Build
        let host: Laboratory.Host.Access
        /// The relay and the guard.
        let companions: [HostProgram]
        var log = DeliveryLog()
        /// Whether its exit is no failure.
        var mayEnd = false

        init(
            _ member: any Member,
            client: DeliveryAudit.Client,
            build: Build,
            host: Laboratory.Host.Access,
            companions: [HostProgram]
        ) {
            self.member = member
            self.client = client
            self.host = host
            self.build = build
            self.companions = companions
        }
    }

    private final class OpenFile {
        let number: Int32

        init(_ number: Int32, to purpose: String) throws {
            guard number >= 0 else {
                throw RunFailure(.laboratory, "cannot \(purpose): \(String(cString: strerror(errno)))")
            }
            self.number = number
        }

        deinit { close(number) }
    }

    static let captureFile = "capture.pcap"
    private static let captureLimit = 256 << 20
    private static let captureHeaderLength: off_t = 24

    private(set) var nodes: [Int: Node] = [:]
    private(set) var timeline = Timeline()
    /// The names of the files that hold the run's keys, oldest first.
    private(set) var keyFiles: [String] = []
    /// The libraries that each build has loaded.
    private(set) var libraries: [String: Set<String>] = [:]
    /// Called whenever the clients have been served. It must not wait.
    var afterServing: (() throws -> Void)?
    /// How long the nodes may take to reach a state.
    let timeout: Duration

    private let layout: ClusterLayout
    private let directory: String
    private let program: CompatProgram
    private let watch = ComplaintWatch()
    private let laboratory: Laboratory
    private var hosts: [Int: Laboratory.Host] = [:]
    private var startupLines: [Int: Int] = [:]
    private var launches: [Int: [(build: String, firstLine: Int)]] = [:]
    private var booted: [Int: (side: Side, access: Laboratory.Host.Access)] = [:]
    /// Kept until the hosts are off: the parent of a host's process must outlive it, or that process may never be
    /// reaped.
    private var programs: [HostProgram] = []
    private let capture: OpenFile
    private let captured: OpenFile
    private let journal: OpenFile

    init(_ layout: ClusterLayout, directory: String, program: CompatProgram, timeout: Duration) throws {
        self.layout = layout
        self.directory = directory
        self.program = program
        self.timeout = timeout
        laboratory = try Laboratory(directory: directory + "/hosts")
        let flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC
        journal = try OpenFile(open(directory + "/steps.log", flags, 0o644), to: "create steps.log")
        captured = try OpenFile(open(directory + "/" + Self.captureFile, flags, 0o644), to: "create the capture")
        capture = try OpenFile(
            compat_capture_open(laboratory.switchNamespace, "br0", captured.number),
            to: "capture on the switch"
        )
        for (node, addresses) in zip(1..., layout.addresses) {
            hosts[node] = try laboratory.addHost("node\(node)", number: node, interfaces: [addresses])
        }
        try installNewKey()
    }

    var capturePath: String { directory + "/" + Self.captureFile }

    var keyPaths: [String] { keyFiles.map { directory + "/" + $0 } }

    var complaints: [Complaint] { watch.complaints }

    /// Writes a random authkey to every host, and keeps a copy.
    func installNewKey() throws {
        // The sizes that corosync-keygen writes.
        let key = (0..<(layout.hasCorosync2 ? 128 : 256)).map { _ in UInt8.random(in: 0...255) }
        let name = keyFiles.isEmpty ? "authkey" : "authkey-\(keyFiles.count + 1)"
        keyFiles.append(name)
        try Files.writeKey(key, to: directory + "/" + name)
        for host in hosts.values { try Files.writeKey(key, to: host.disk + "/etc/corosync/authkey") }
    }

    /// Discards the packets that have been captured so far.
    func restartCapture() throws {
        try serve()
        guard ftruncate(captured.number, Self.captureHeaderLength) == 0, lseek(captured.number, 0, SEEK_END) >= 0 else {
            throw RunFailure(.laboratory, "cannot truncate the capture: \(String(cString: strerror(errno)))")
        }
    }

    /// Powers the hosts off and removes their disks.
    func end() {
        _ = compat_capture_drain(capture.number, captured.number)
        watch.read(during: timeline.currentStep)
        for host in hosts.values { host.powerOff() }
        nodes = [:]
        programs = []
        for node in hosts.keys where layout.usesPacemaker {
            rename(pacemakerLog(of: node), "\(directory)/node\(node)-pacemaker.log")
        }
        try? FileManager.default.removeItem(atPath: laboratory.directory)
    }

    /// Appends a line to steps.log.
    func note(_ text: String) {
        let line = Date().formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true)) + " " + text + "\n"
        _ = write(journal.number, line, line.utf8.count)
    }

    func beginStep(_ name: String) {
        note("step: \(name)")
        timeline.beginStep(name)
    }

    func log(of node: Int) -> DaemonLog {
        DaemonLog(lines: Files.lines("\(directory)/node\(node).log"), startupLines: startupLines[node])
    }

    /// The messages that each build has discarded as unknown.
    var discardedMessages: [String: Set<String>] {
        var discarded: [String: Set<String>] = [:]
        for (node, starts) in launches {
            // A node has one log, whichever builds it runs.
            var lines = log(of: node).lines[...]
            for (build, firstLine) in starts.reversed() {
                let own = DaemonLog(lines: Array(lines.dropFirst(firstLine)), startupLines: nil)
                discarded[build, default: []].formUnion(own.discardedMessages)
                lines = lines.prefix(firstLine)
            }
        }
        return discarded
    }

    // MARK: Waiting

    /// Serves the clients and the capture until `problem` returns nil. Throws the last problem after the timeout, and
    /// at once if a daemon exits.
    func wait(until problem: () throws -> String?) throws {
        let deadline = ContinuousClock.now + timeout
        while true {
            try serve()
            guard let problem = try problem() else { return }
            guard ContinuousClock.now < deadline else { throw RunFailure(.failed, problem) }
            usleep(40_000)
        }
    }

    /// Waits like ``wait(until:)``, but asks only twice a second, because each question starts a process.
    func ask(until problem: () throws -> String?) throws {
        try wait {
            guard let problem = try problem() else { return nil }
            try idle(for: .milliseconds(500))
            return problem
        }
    }

    /// Serves the clients and the capture for a while.
    func idle(for duration: Duration) throws {
        let end = ContinuousClock.now + duration
        while ContinuousClock.now < end {
            usleep(40_000)
            try serve()
        }
    }

    func serve() throws {
        watch.read(during: timeline.currentStep)
        let dropped = compat_capture_drain(capture.number, captured.number)
        guard dropped == 0 else {
            throw RunFailure(
                .laboratory,
                "the capture is incomplete: " + (dropped < 0 ? String(cString: strerror(errno)) : "lower --jobs")
            )
        }
        guard lseek(captured.number, 0, SEEK_CUR) < Self.captureLimit else {
            throw RunFailure(
                .failed,
                "the nodes flood the network: the capture has reached \(Self.captureLimit >> 20) MiB"
            )
        }
        for (number, node) in nodes {
            let entries = try node.member.poll()
            node.log.entries += entries
            for case .view(let members) in entries { note("node \(number): CPG members \(members)") }
            guard !node.mayEnd, let ending = node.member.ending else { continue }
            let status = node.log.entries.isEmpty ? node.member.process.status : nil
            if status == node.member.refusalStatus {
                let build = node.build.name
                throw RunFailure(.unsupported, "\(build) refuses the configuration, and \(ending)", refuser: build)
            }
            throw RunFailure(status == 126 || status == 127 ? .laboratory : .failed, "\(name(number)) \(ending)")
        }
        try afterServing?()
    }

    /// `node 2 (new)`.
    func name(_ node: Int) -> String { "node \(node)" + (booted[node].map { " (\($0.side.build.name))" } ?? "") }

    // MARK: Nodes

    /// Writes the configuration of a node, and keeps a copy.
    func configure(_ node: Int, _ side: Side, version: Int) throws {
        guard let disk = hosts[node]?.disk else { return }
        let files =
            [("corosync.conf", side.wiring)]
            + (side.wiring == .behindRelay ? [("corosync-old.conf", Side.Wiring.beforeRelay)] : [])
        for (file, wiring) in files {
            let text = layout.configuration(wiring, version)
            try Files.write(text, to: "\(disk)/etc/corosync/\(file)")
            try Files.write(text, to: "\(directory)/node\(node)-\(file)")
        }
    }

    /// Starts the daemon of a node, after booting the node into the build if necessary.
    func launch(_ node: Int, _ side: Side, version: Int, withClient: Bool = true) throws {
        let host = try boot(node, side)
        try configure(node, side, version: version)
        note("node \(node): starting \(side.build.name) \(side.build.version)")
        timeline.start(node, build: side.build.name)
        startupLines[node] = nil
        launches[node, default: []].append((side.build.name, self.log(of: node).lines.count))
        let companions = side.wiring == .behindRelay ? try startRelay(node) : []
        let log = "\(directory)/node\(node).log"
        let member: any Member =
            side.build.kind == .ours
            ? try OwnMember(node: node, dialect: side.dialect, program: program, on: host, log: log)
            : try DaemonMember(side.build, node: node, on: host, log: log)
        programs.append(member.process)
        try watch.follow(log, node: node, build: side.build.name)
        if withClient { try member.perform(.joinGroup) }
        let client = DeliveryAudit.Client(node: UInt32(node), start: programs.count)
        nodes[node] = Node(member, client: client, build: side.build, host: host, companions: companions)
    }

    /// Waits until an isolated node that has no client is up.
    func awaitLoneRing(of number: Int) throws {
        try ask {
            let members = try nodes[number]?.member.report().members
            return members == [UInt32(number)] ? nil : "\(name(number)) does not form a ring of its own"
        }
        startupLines[number] = log(of: number).lines.count
    }

    /// Waits until the node's client is in the group, and checks what the daemon has loaded.
    func awaitStart(of number: Int) throws {
        guard let node = nodes[number], let side = booted[number]?.side else { return }
        try wait { node.log.entries.isEmpty ? "the CPG client of \(name(number)) cannot join its group" : nil }
        startupLines[number] = log(of: number).lines.count
        guard node.build.kind != .ours, let process = node.member.process.identifier else { return }
        let loaded = LoadedLibraries.of(process: process)
        libraries[node.build.name, default: []].formUnion(loaded)
        note("node \(number): loaded \(loaded.sorted().joined(separator: " "))")
        let usesKnet = side.wiring == .behindRelay || side.wiring == .direct && !side.hasCorosync2
        if let fault = LoadedLibraries.fault(
            in: loaded,
            of: node.build,
            ownsKnet: node.build.ownsKnet,
            profile: layout.profile,
            usesKnet: usesKnet
        ) {
            try serve()
            throw fault
        }
    }

    /// Ends a node's daemon with SIGTERM or SIGKILL, and then its relay.
    func stop(_ number: Int, signal: Int32) throws {
        guard let node = nodes[number] else { return }
        node.mayEnd = true
        if signal == SIGTERM { node.member.disconnect() }
        // A guard that outlived its killed relay would start another.
        let programs = [node.member.process] + node.companions
        for program in signal == SIGKILL ? Array(programs.reversed()) : programs {
            program.signal(signal)
            try wait { program.status == nil ? "\(name(number)) does not exit after signal \(signal)" : nil }
        }
        nodes[number] = nil
    }

    func powerOff(_ node: Int) {
        hosts[node]?.powerOff()
        nodes[node] = nil
        booted[node] = nil
    }

    /// Starts a further program on a node, with its messages in `nodeN-NAME.log`.
    func start(_ arguments: [String], on node: Int, logName: String) throws -> HostProgram {
        guard let host = booted[node]?.access else { throw RunFailure(.laboratory, "node \(node) is off") }
        let started = try HostProgram(arguments, on: host, log: "\(directory)/node\(node)-\(logName).log")
        programs.append(started)
        return started
    }

    /// The directory that every node has as /mnt.
    var sharedDirectory: String { laboratory.sharedDirectory }

    /// Where this machine has a node's Pacemaker log until the run ends.
    func pacemakerLog(of node: Int) -> String { (hosts[node]?.disk ?? directory) + PacemakerSetup.logFile }

    private func boot(_ node: Int, _ side: Side) throws -> Laboratory.Host.Access {
        if let current = booted[node], current.side == side { return current.access }
        guard let host = hosts[node] else { throw RunFailure(.laboratory, "there is no node \(node)") }
        let needsProgram = side.build.kind == .ours || side.wiring == .behindRelay
        let access = try host.boot(needsProgram ? program.added(to: side.build.system) : side.build.system)
        if let script = side.build.preparation {
            try Command.require(access.enter + script, to: "mount \(side.build.location)")
        }
        booted[node] = (side, access)
        return access
    }

    private func startRelay(_ node: Int) throws -> [HostProgram] {
        func start(_ command: String, _ option: String) throws -> HostProgram {
            let files = ["--old", "/etc/corosync/corosync-old.conf", "--new", "/etc/corosync/corosync.conf"]
            let arguments = ["env", "RUNTIME_DIRECTORY=/run/ringbridge", program.path, command, option] + files
            return try self.start(arguments, on: node, logName: command)
        }
        let earlier = Files.lines("\(directory)/node\(node)-relay.log").count
        let guardian = try start("guard", "--no-reset")
        let relay = try start("relay", "--retry")
        try watch.follow(relay.log, node: node, build: "relay")
        try wait {
            if let ending = relay.ending {
                throw RunFailure(relay.status == 2 ? .unsupported : .laboratory, "the relay \(ending)")
            }
            return Files.lines(relay.log).dropFirst(earlier).contains { $0.contains("ready") }
                ? nil : "the relay of node \(node) does not start"
        }
        return [relay, guardian]
    }

    // MARK: The network

    /// Drops the packets that match one of these nftables expressions, and no others.
    func drop(_ matches: [String]) throws {
        let rules = matches.map { "\($0) counter drop\n" }.joined()
        let script =
            """
            add table bridge compat\ndelete table bridge compat\ntable bridge compat { chain forward { type filter \
            hook forward priority 0;\n\(rules)}\n}
            """
        try Command.require(laboratory.enterSwitch + ["nft", script], to: "filter packets with nft")
    }

    /// How many packets each expression of the latest ``drop(_:)`` has matched.
    func droppedPackets() throws -> [Int] {
        let lines = try Command.require(laboratory.enterSwitch + ["nft", "list table bridge compat"], to: "ask nft")
        return lines.compactMap { $0.firstMatch(of: /counter packets ([0-9]+)/).flatMap { Int($0.1) } }
    }

    /// The other running nodes that a node's daemon believes it can reach over a link.
    func peers(of node: Int, over link: Int) throws -> [Int] {
        try nodes[node]?.member.reachable(among: nodes.keys.sorted().filter { $0 != node }, over: link) ?? []
    }

    /// Has the switch deliver an Ethernet frame, which the capture does not record.
    func inject(_ frame: [UInt8]) throws {
        guard write(capture.number, frame, frame.count) == frame.count else {
            throw RunFailure(.laboratory, "cannot send a frame on the switch: \(String(cString: strerror(errno)))")
        }
    }

    /// Drops all packets between two groups of nodes.
    func separate(_ one: [Int], from other: [Int]) throws {
        try drop([(one, other), (other, one)].map { "iifname \(ports(of: $0)) oifname \(ports(of: $1))" })
    }

    /// The switch's ports of some nodes, as a set of nftables.
    func ports(of nodes: [Int]) -> String {
        "{ " + nodes.compactMap { hosts[$0] }.map { "\"\($0.interfaces[0].port)\"" }.joined(separator: ", ") + " }"
    }
}
