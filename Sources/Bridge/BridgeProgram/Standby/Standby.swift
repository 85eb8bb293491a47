import BridgeConfiguration
import BridgeStandby
import BridgeStatusAPI
import Bridging
import ClusterTransport
import CmanNode
import Configuration
import EngineKit
import LinuxRuntime
import Logging
import WireFormat

/// Connects `StandbyMachine` to the other bridge, the nodes, the fence programs and the disk. Both bridges of a pair
/// have one.
final class Standby {
    var nextDeadline = Instant.zero
    private let seat: Seat
    private let host: StandbySettings.Host
    private let peer: StandbySettings.Host
    private let logger: Logger
    private let link: PairLink
    private let file: TenureFile
    private var storeFailure: String?
    private let pings: HostPings
    private var nextPing = Instant.zero
    /// This host answers its own pings whether or not corosync runs.
    private let corosync: PortWatch?
    let legacyNodes: [IPAddress: UInt32]
    /// Nil unless both bridges run on nodes.
    let firewall: FirewallProbe?
    /// The same.
    let echoProbes: EchoProbes?
    private var methods: [[FencePlan.Call]] = []
    /// The other node's name in Pacemaker, if that is asked to fence it before `methods` are tried.
    private var pacemakerName: String?
    private var pacemaker = PacemakerFence()
    private var timeout = Interval.zero
    private var run: FenceRun?
    private var lastSummary = ""
    private var farewells = 0

    private static let farewellCount = 4
    private static let pingPeriod = Interval.seconds(1)

    /// Nil if bridge.yaml has no standby.
    init?(_ settings: BridgeSettings, on local: LocalHost, registry: EventLoop.Registry, logger: Logger) throws {
        guard let pair = settings.standby else { return nil }
        seat = try local.seat(in: pair, at: settings.place)
        host = pair[seat]
        peer = pair[seat.other]
        self.logger = logger
        let codec = try PairCodec(pair, of: settings)
        link = try PairLink(from: pair[seat].endpoint, to: pair[seat.other].endpoint, codec: codec, registry: registry)
        pings = try HostPings(settings.nodes.filter { $0 != local.node }.map { ($0.id, $0.totemAddress) })
        corosync = local.node.map { PortWatch(Endpoint($0.totemAddress, settings.corosyncConf.port)) }
        legacyNodes = Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.legacyAddress, $0.id) })
        let peerNode = pair[seat.other].node
        if let own = local.node, let other = settings.nodes.first(where: { $0.id == peerNode }) {
            let port = settings.corosyncConf.port
            firewall = FirewallProbe(source: own.totemAddress, target: other.totemAddress, port: port)
            let hosts = Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.id, $0.legacyAddress) })
            echoProbes = EchoProbes(from: own.totemAddress, toPort: port, of: hosts)
        } else {
            firewall = nil
            echoProbes = nil
        }
        file = try TenureFile(besideState: settings.stateFile, adminSocket: settings.adminSocket)
        // A bridge that has lost the first network can then still hand its proxies over.
        let second = [seat, seat.other].map { seat in
            pair[seat].node.flatMap { settings.secondAddresses[$0] }.map { Endpoint($0, pair[seat].endpoint.port) }
        }
        guard let own = second[0], let other = second[1] else { return }
        do { try link.addPath(from: own, to: other, registry: registry) } catch {
            logger.warning("heartbeats use only the first network: \(error); add that address, and restart the bridge")
        }
    }

    /// A machine with the term of the previous process.
    func restoredMachine(_ settings: BridgeSettings) throws -> StandbyMachine {
        let rules = reconfigure(settings)
        let session = UInt64.random(in: 0 ... .max)
        let now = MonotonicClock.now()
        let machine =
            try file.read().map {
                StandbyMachine(rules, stored: $0.tenure, hasRebooted: $0.hasRebooted, session: session, at: now)
            } ?? StandbyMachine(rules, session: session, at: now)
        // The previous process may have been killed before its last write reached the disk.
        if !machine.isActive { try file.write(machine.tenure) }
        return machine
    }

    /// Applies reloaded fence methods, and returns the machine's new rules.
    func reconfigure(_ settings: BridgeSettings) -> StandbyRules {
        let plan = FencePlan(settings)
        methods = plan.powerMethods(of: peer, settings.fencing)
        let asksPacemaker =
            host.node != nil && settings.totemClusterConf == nil && plan.alwaysCutsPower(of: peer, settings)
        pacemakerName = settings.nodes.first { asksPacemaker && $0.id == peer.node }.map(settings.ringName)
        timeout = settings.fencing.timeout
        var rules = StandbyRules(settings, seat: seat)
        rules.methods = methods.count + (pacemakerName == nil ? 0 : 1)
        return rules
    }

    /// Whether the process may exit: it has said so often enough for one heartbeat to arrive, and cuts no fence short.
    var isDone: Bool { farewells >= Self.farewellCount && run == nil }

    func store(_ tenure: Tenure) -> Bool {
        do { try file.write(tenure) } catch {
            if storeFailure == nil { logger.error("\(error)") }
            storeFailure = "the bridge \(error): it cannot change its role until that is fixed"
            return false
        }
        storeFailure = nil
        return true
    }

    func receive(at now: Instant) -> [PairHeartbeat] { link.receive(at: now) }

    /// Nil unless a fence method has ended since the last call.
    func takeFenceResult() -> Bool? {
        guard let outcome = run?.outcome else { return nil }
        switch outcome {
        case .succeeded: logger.notice("fencing \(peer.name) succeeded")
        case .failed(let reason): logger.error("fencing \(peer.name) failed: \(reason)")
        }
        run = nil
        return outcome == .succeeded
    }

    func fence(with method: Int, silentFor silence: Interval) {
        if method == 0, let node = pacemakerName {
            logger.notice("asking Pacemaker to fence \(peer.name)")
            let now = MonotonicClock.now()
            let arguments = pacemaker.arguments(toFence: node, silentFor: silence, timeout: timeout, at: now)
            // Pacemaker's own timeout comes first.
            run = FenceRun(tool: "stonith_admin", arguments, timeout: timeout * 2)
        } else {
            let calls = methods[pacemakerName == nil ? method : method - 1]
            run = FenceRun(calls, node: peer.name, side: peer.node == nil ? nil : .totem, timeout: timeout)
        }
    }

    /// Call it once the proxies agree with `machine`.
    func sendHeartbeat(of machine: StandbyMachine) {
        if machine.state == .stopped { farewells += 1 }
        do { try link.send(machine.heartbeat(at: MonotonicClock.now())) } catch {
            logger.error("cannot send a heartbeat to \(peer.name): \(error)")
        }
    }

    /// The upgraded nodes whose hosts have answered since the last call.
    func surveyRing(isActive: Bool, at now: Instant) -> Set<UInt32> {
        pacemaker.noteClocks(at: MonotonicClock.now())
        var nodes = pings.answers()
        guard !isActive, nextPing <= now else { return nodes }
        nextPing = now + Self.pingPeriod
        pings.ask()
        if let node = host.node, corosync?.isTaken == true { nodes.insert(node) }
        return nodes
    }

    // MARK: Reporting

    func status(of machine: StandbyMachine, at now: Instant) -> StandbyStatus {
        let other = machine.peer(at: now)
        let needsActiveHost = machine.needsActiveHost(at: now)
        var status = StandbyStatus(
            role: machine.isActive ? .active : .standby,
            host: host.name,
            peer: peer.name,
            state: needsActiveHost ? .noQuorum : machine.isActive ? other?.state ?? .noContact : machine.state
        )
        status.needsActiveHost = needsActiveHost ? true : nil
        status.isAutomatic = machine.isActive ? other?.canFence ?? false : !methods.isEmpty
        status.isPeerActive = other?.state == .active
        status.awaitsConfirmation = machine.awaitsConfirmation(at: now)
        status.isPeerDeaf = !machine.isActive && machine.hasPeerYielded(at: now) ? true : nil
        status.term = machine.tenure.term
        return status
    }

    /// The summary of the status, if it has changed since the last call.
    func news(of machine: StandbyMachine, at now: Instant) -> String? {
        guard machine.state != .stopped else { return nil }
        let summary = status(of: machine, at: now).summary
        defer { lastSummary = summary }
        return summary == lastSummary || !machine.tenure.isPaired && machine.rules.seat == .first ? nil : summary
    }

    /// The problems that the status does not imply.
    func problems(of machine: StandbyMachine, at now: Instant) -> [String] {
        var problems = storeFailure.map { [$0] } ?? []
        if let refusal = link.lastRefusal, now - refusal < StandbyMachine.lifetime {
            problems.append(
                "heartbeats from \(peer.name) fail authentication: give both hosts the same standby section and key"
            )
        }
        if machine.state == .ready, machine.peer(at: now)?.state != .active || machine.briefing?.isHealthy != true {
            problems.append("the bridge on \(peer.name) needs attention: run `ringbridge status` there")
        }
        return problems
    }
}

extension StandbyRules {
    init(_ settings: BridgeSettings, seat: Seat) {
        self.init(
            seat: seat,
            votes: settings.votes,
            delay: settings.fencingDelay,
            helloPeriod: settings.legacyTimers.hello
        )
        delayAfterRing = settings.fencingDelayAfterRing
        retransmissions = max(retransmissions, settings.legacyTimers.acknowledgementTimeout + .seconds(1))
        hostNode = settings.standby?[seat].node
        peerNode = settings.standby?[seat.other].node
        let nodes = settings.nodes.map {
            "\($0.id) \($0.name) \($0.legacyAddress) \($0.totemAddress) \($0.legacyVotes)"
        }
        let ports = settings.ports.map { "\($0.number) \($0.group) \($0.mapping)" }
        // Otherwise a takeover could drop knet's second link.
        let links =
            settings.corosyncConf.knet == nil ? [] : settings.nodes.compactMap { settings.secondAddresses[$0.id] }
        // FNV-1a, which detects mistakes. The heartbeat is authenticated anyway.
        files = FNV64.of((nodes + ports + links.map { "\($0)" }).joined(separator: "\n").utf8)
    }
}
