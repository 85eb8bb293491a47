import Configuration
import EngineKit
import LinuxRuntime
import Logging
import RelayStatusAPI
import Reporting
import RingGateway
import StatusAPI
import UpgradeModel
import WireFormat

/// `ringbridge gateway`: two halves that are joined in memory, or one half and a connection to the other site.
public struct GatewayProcess: LoopParticipant {
    /// Why the gateway left its rings without being asked to.
    struct Refusal: Error, CustomStringConvertible {
        var description: String
    }

    private let halves: [GatewayHalf]
    private let link: SecureLink?
    private let journal: GatewayJournal
    private let endpoint: StatusEndpoint
    private let groups: [String]
    private var isLinkStarted = false
    /// The number of the link's connection.
    private var connection: UInt64?
    private var linkProblem = "the far gateway has not connected"
    private var failures = RefusalLog()
    private var failure: String?
    private var nextTick = Instant.zero
    /// Until then, output for the link accumulates.
    private var batchEnd: Instant?
    /// When the stop began.
    private var ending: Instant?

    /// The tokens of half n begin at n times this.
    private static let tokensOfHalf: UInt64 = 1 << 16
    private static let linkToken = EventLoop.Token(rawValue: 2 * tokensOfHalf)
    private static let tick = Interval.milliseconds(250)
    /// A ring over udp delivers a few messages at a time, and a write for each delivery costs more than the messages
    /// themselves.
    private static let batchTime = Interval.milliseconds(2)
    /// How long a clean leave may take.
    private static let leaveLimit = Interval.seconds(10)
    /// How long the far gateway may take to answer a goodbye by closing the connection.
    private static let goodbyeLimit = Interval.seconds(2)

    /// Runs until SIGTERM. Throws if the gateway cannot start, or has to leave a ring.
    public static func run(_ settings: GatewaySettings) throws {
        let excess = Privileges.membership.keep()
        let journal = GatewayJournal()
        if let excess { journal.logger.warning("\(excess)") }
        let loop = try EventLoop(handlingSignals: true)
        var process = try GatewayProcess(settings, registry: loop.registry, journal: journal)
        if settings.usesRealTimePriority, !settings.rings[0].node.local.address.isLoopback {
            for problem in RealTimePriority.acquire() { journal.logger.warning("\(problem)") }
        }
        for half in process.halves { half.start(at: MonotonicClock.now()) }
        ServiceReadiness.announce()
        try loop.run(&process)
        if let failure = process.failure { throw Refusal(description: failure) }
    }

    private init(_ settings: GatewaySettings, registry: EventLoop.Registry, journal: GatewayJournal) throws {
        try RuntimeDirectory.make(containing: settings.socket)
        endpoint = try StatusEndpoint(path: settings.socket, of: "gateway")
        self.journal = journal
        groups = settings.rings[0].gateway.groups
        halves = try settings.rings.enumerated().map { index, ring in
            let base = UInt64(index) * Self.tokensOfHalf
            return try GatewayHalf(
                ring,
                stateDirectory: settings.stateDirectory,
                registry: registry,
                tokenBase: base,
                journal: journal
            )
        }
        link = try settings.peer.map { try SecureLink($0, timeout: settings.rings[0].gateway.timeout) }
        if let link { try registry.watch(link.wakeUp.reading, as: Self.linkToken) }
    }

    public var nextDeadline: Instant? {
        halves.reduce(min(nextTick, batchEnd ?? nextTick)) { min($0, $1.nextDeadline ?? $0) }
    }

    public var isFinished: Bool {
        guard let ending else { return false }
        let elapsed = MonotonicClock.now() - ending
        let isDone = halves.allSatisfy(\.hasLeft) && (connection == nil || elapsed >= Self.goodbyeLimit)
        return isDone || elapsed >= Self.leaveLimit
    }

    public mutating func ready(_ token: EventLoop.Token, at now: Instant) {
        guard token != Self.linkToken else {
            for event in link?.takeEvents() ?? [] { handle(event, at: now) }
            return
        }
        let (index, rest) = token.rawValue.quotientAndRemainder(dividingBy: Self.tokensOfHalf)
        halves[Int(index)].ready(EventLoop.Token(rawValue: rest), at: now)
    }

    public mutating func finishTurn(at now: Instant) {
        for half in halves { half.work(at: now) }
        if let link { feed(link, at: now) } else { exchange(at: now) }
        failure = failure ?? halves.lazy.compactMap(\.failure).first
        if failure != nil { stopRequested(at: now) }
    }

    public mutating func advance(to now: Instant) {
        for half in halves { half.advance(to: now) }
        finishTurn(at: now)
        guard nextTick <= now else { return }
        nextTick = now + Self.tick
        if link != nil { do { try halves[0].engine.channel.checkSilence(at: now) } catch { drop("\(error)") } }
        publish(at: now)
    }

    public mutating func stopRequested(at now: Instant) {
        guard ending == nil else { return }
        ending = now
        if connection == nil { link?.stop() }
        for half in halves { half.leave(at: now) }
    }

    // MARK: Between the halves

    private mutating func exchange(at now: Instant) {
        guard halves.allSatisfy(\.isCarrying) else { return }
        if !isLinkStarted { for half in halves { half.engine.channel.connect(at: now) } }
        isLinkStarted = true
        for (sender, receiver) in [(halves[0], halves[1]), (halves[1], halves[0])] {
            let bytes = sender.engine.output(limit: SecureLink.bufferSize, at: now)
            guard !bytes.isEmpty else { continue }
            do { try receiver.engine.channel.receive(bytes, at: now) } catch { failure = "\(error)" }
            receiver.work(at: now)
        }
    }

    private mutating func feed(_ link: SecureLink, at now: Instant) {
        if !isLinkStarted, halves[0].isCarrying {
            isLinkStarted = true
            do { try link.start() } catch { failure = "\(error)" }
        }
        if let batchEnd, now < batchEnd { return }
        batchEnd = nil
        guard let connection, link.hasRoom else { return }
        let bytes = halves[0].engine.output(limit: SecureLink.bufferSize, at: now)
        guard !bytes.isEmpty else { return }
        link.send(bytes, on: connection)
        if bytes.count < SecureLink.bufferSize { batchEnd = now + Self.batchTime }
    }

    private mutating func handle(_ event: SecureLink.Event, at now: Instant) {
        switch event {
        case .opened(let number, let peer):
            connection = number
            halves[0].engine.channel.connect(at: now)
            journal.logger.info("\(peer) has authenticated")
        case .received(let bytes):
            do { try halves[0].engine.channel.receive(bytes, at: now) } catch { drop("\(error)") }
        case .closed(let reason): drop(reason)
        case .failed(let reason):
            let text = "\(reason); check that the far gateway runs, and has the same key"
            if connection == nil { linkProblem = text }
            if let others = failures.admit(at: now) { journal.logger.warning("\(text) (\(others) more suppressed)") }
        }
    }

    private mutating func drop(_ reason: String) {
        guard let number = connection.take() else { return }
        link?.close(number)
        halves[0].engine.channel.disconnect()
        guard ending == nil else {
            link?.stop()
            return
        }
        linkProblem = "connection lost: \(reason.visible)"
        journal.add(.link, .warning, side: halves[0].name, linkProblem)
    }

    // MARK: Status

    private func publish(at now: Instant) {
        var status = GatewayStatus(
            processID: endpoint.process.id,
            started: Double(endpoint.process.started) / 1e9,
            at: now
        )
        status.groups = groups
        status.sides = halves.map(\.status)
        journal.note(status.rings)
        status.events = journal.events.list
        for ring in status.rings {
            if ring.members.count < 2 {
                status.problems.append(
                    """
                    the gateway is alone in ring \(ring.name): check that the other nodes are up and list it, \
                    and check the network
                    """
                )
            } else if ring.quorum?.isQuorate == false {
                status.problems.append("ring \(ring.name) is \(ring.quorumText); start its missing nodes")
            }
        }
        for (half, side) in zip(halves, status.sides) {
            if side.far == nil {
                status.problems.append(
                    "\(half.name): \(link != nil && isLinkStarted ? linkProblem : "waiting to join the groups")"
                )
            }
            if half.engine.channel.isOverflowing {
                status.problems.append(
                    "\(half.name): the queue is full and messages are dropped: check the far side, or raise queueMiB"
                )
            }
        }
        endpoint.publish { [status] in (try? JSON.line(status)).map { Array($0.utf8) } }
    }
}
