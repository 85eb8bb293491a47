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
    private(set) var machine: StandbyMachine
    private(set) var nextDeadline = Instant.zero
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
    private let legacyNodes: [IPAddress: UInt32]
    private var methods: [[FencePlan.Call]] = []
    private var timeout = Interval.zero
    private var run: FenceRun?
    private var lastSummary = ""
    private var farewells = 0

    private static let farewellCount = 4
    private static let pingPeriod = Interval.seconds(1)

    /// Nil if bridge.yaml has no standby.
    init?(_ settings: BridgeSettings, on local: LocalHost, registry: EventLoop.Registry, logger: Logger) throws {
        guard let pair = settings.standby else { return nil }
        let seat = try local.seat(in: pair, at: settings.place)
        host = pair[seat]
        peer = pair[seat.other]
        self.logger = logger
        let codec = try PairCodec(pair, of: settings)
        link = try PairLink(from: pair[seat].endpoint, to: pair[seat.other].endpoint, codec: codec, registry: registry)
        pings = try HostPings(settings.nodes.filter { $0 != local.node }.map { ($0.id, $0.totemAddress) })
        corosync = local.node.map { PortWatch(Endpoint($0.totemAddress, settings.corosyncConf.port)) }
        legacyNodes = Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.legacyAddress, $0.id) })
        file = try TenureFile(besideState: settings.stateFile, adminSocket: settings.adminSocket)
        let rules = StandbyRules(settings, seat: seat)
        let session = UInt64.random(in: 0 ... .max)
        let now = MonotonicClock.now()
        let stored = try file.read()
        machine =
            stored.map {
                StandbyMachine(rules, stored: $0.tenure, hasRebooted: $0.hasRebooted, session: session, at: now)
            } ?? StandbyMachine(rules, session: session, at: now)
        // The previous process may have been killed before its last write reached the disk.
        if !machine.isActive { try file.write(machine.tenure) }
        reconfigure(settings)
    }

    /// Applies reloaded timers and fence methods.
    func reconfigure(_ settings: BridgeSettings) {
        methods = FencePlan(settings).powerMethods(of: peer, settings.fencing)
        timeout = settings.fencing.timeout
        machine.rules = StandbyRules(settings, seat: machine.rules.seat)
        machine.rules.methods = methods.count
    }

    /// Whether the process may exit: it has said so often enough for one heartbeat to arrive, and cuts no fence short.
    var isDone: Bool { farewells >= Self.farewellCount && run == nil }

    /// Applies `change`, unless its result cannot be stored. The disk is written only when the term or the role
    /// changes, and at the first contact.
    func update(_ change: (inout StandbyMachine) -> Void) {
        var changed = machine
        change(&changed)
        if changed.tenure != machine.tenure {
            do { try file.write(changed.tenure) } catch {
                if storeFailure == nil { logger.error("\(error)") }
                storeFailure = "the bridge \(error): it cannot change its role until that is fixed"
                return
            }
            storeFailure = nil
            nextDeadline = .zero
        }
        machine = changed
    }

    func overhear(legacy source: IPAddress, at now: Instant) {
        if let node = legacyNodes[source] { machine.overhear(node, on: .legacy, at: now) }
    }

    func receive(at now: Instant) {
        for heartbeat in link.receive(at: now) { update { $0.receive(heartbeat, at: now) } }
    }

    /// Call it at `nextDeadline`, and `sendHeartbeat` once the proxies agree with the machine.
    func advance(to now: Instant) {
        surveyRing(at: now)
        if let outcome = run?.outcome {
            switch outcome {
            case .succeeded: logger.notice("fencing \(peer.name) succeeded")
            case .failed(let reason): logger.error("fencing \(peer.name) failed: \(reason)")
            }
            machine.finishFencing(succeeded: outcome == .succeeded, at: now)
            run = nil
        }
        var method: Int?
        update { method = $0.advance(to: now) }
        if let method {
            run = FenceRun(methods[method], node: peer.name, side: peer.node == nil ? nil : .totem, timeout: timeout)
        }
        nextDeadline = now + StandbyMachine.period
    }

    func sendHeartbeat() {
        if machine.state == .stopped { farewells += 1 }
        do { try link.send(machine.heartbeat(at: MonotonicClock.now())) } catch {
            logger.error("cannot send a heartbeat to \(peer.name): \(error)")
        }
    }

    private func surveyRing(at now: Instant) {
        for node in pings.answers() { machine.overhear(node, on: .totem, at: now) }
        guard !machine.isActive, nextPing <= now else { return }
        nextPing = now + Self.pingPeriod
        pings.ask()
        if let node = host.node, corosync?.isTaken == true { machine.overhear(node, on: .totem, at: now) }
    }

    // MARK: Reporting

    func status(at now: Instant) -> StandbyStatus {
        let other = machine.peer(at: now)
        var status = StandbyStatus(
            role: machine.isActive ? .active : .standby,
            host: host.name,
            peer: peer.name,
            state: machine.isActive ? other?.state ?? .noContact : machine.state
        )
        status.isAutomatic = machine.isActive ? other?.canFence ?? false : !methods.isEmpty
        status.isPeerActive = other?.state == .active
        status.awaitsConfirmation = machine.awaitsConfirmation(at: now)
        status.term = machine.tenure.term
        return status
    }

    /// The summary of the status, if it has changed since the last call.
    func news(at now: Instant) -> String? {
        guard machine.state != .stopped else { return nil }
        let summary = status(at: now).summary
        defer { lastSummary = summary }
        return summary == lastSummary || !machine.tenure.isPaired && machine.rules.seat == .first ? nil : summary
    }

    /// The problems that the status does not imply.
    func problems(at now: Instant) -> [String] {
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
    fileprivate init(_ settings: BridgeSettings, seat: Seat) {
        self.init(
            seat: seat,
            votes: settings.certainVotes,
            majority: settings.majority,
            delay: settings.fencingDelay,
            helloPeriod: settings.legacyTimers.hello
        )
        peerNode = settings.standby?[seat.other].node
        let nodes = settings.nodes.map {
            "\($0.id) \($0.name) \($0.legacyAddress) \($0.totemAddress) \($0.legacyVotes)"
        }
        let ports = settings.ports.map { "\($0.number) \($0.group) \($0.mapping)" }
        // FNV-1a, which detects mistakes. The heartbeat is authenticated anyway.
        files = (nodes + ports).joined(separator: "\n").utf8.reduce(0xCBF2_9CE4_8422_2325) {
            ($0 ^ UInt64($1)) &* 0x100_0000_01B3
        }
    }
}
