import ClusterLogs
import Masking
import OutageLedger
import Reporting
import TotemWire

/// What all readers of one node's log need.
struct LogContext {
    let roster: Roster
    let wording: Wording
    let timeouts: Timeouts
    /// When any node lost the token.
    let tokenLosses: [Int64]
    let hasLinks: Bool
    let hasRings: Bool

    func quote(_ event: LogEvent) -> String {
        let text = String(Secrets.masked(event.text).drop { $0 == " " }.prefix(200)).visible
        return "\(wording.host(roster[event])) logged \"\(text)\" (\(Citation(event).text))"
    }

    func fact(_ kind: Fact.Kind, _ event: LogEvent, about hosts: [Host] = [], before: Int64 = 0, until: Int64 = 0)
        -> Fact
    {
        let sighting = Sighting(event, roster)
        return Fact(
            kind,
            hosts,
            from: sighting.dated(sighting.time - before),
            until: Moment(time: max(until, sighting.time)),
            quote(event)
        )
    }
}

/// Reads one node's log, line by line, into entries of the ledger.
struct NodeLog {
    let host: Host
    let usesKnet: Bool
    private(set) var contacts: [Contact] = []
    private(set) var events: [NodeEvent] = []
    private(set) var rings: [Ring] = []
    private(set) var facts: [Fact] = []
    private(set) var runs: [LoggedRun] = []
    /// When corosync logged that it was at work.
    private(set) var activity: [Int64] = []
    /// The rings that dropped a node at the first attempt, with the time at which the token had stopped.
    private(set) var drops: [(ring: Int, onset: Int64)] = []
    /// When it lost the token, or formed a ring.
    private(set) var unrest: [Int64] = []
    private(set) var isRunning: Bool?
    private(set) var started: LogEvent?
    private(set) var last: LogEvent?
    private(set) var members: Set<Host>?
    /// All hosts that it has shared a ring with since it started.
    private(set) var met: Set<Host> = []
    private(set) var isQuorate = false
    private(set) var hasLostQuorum = false
    private(set) var settings: [Setting: String] = [:]
    /// The settings of its latest earlier run in which it had met other nodes, and those nodes.
    private(set) var former: (settings: [Setting: String], peers: Set<Host>)?
    /// The node ids (knet) or addresses (udpu) of its nodelist.
    private(set) var listed: Set<String> = []
    private(set) var rejections: [LogEvent] = []
    /// The lines that count only in a series.
    private(set) var retransmits: [LogEvent] = []
    private(set) var needlessRings: [LogEvent] = []
    private(set) var repeatedIDs: [(event: LogEvent, hosts: Set<Host>)] = []

    private let context: LogContext
    private let writer: LogHost?
    private var run: LoggedRun?
    private var lastLine: Int64?
    /// Since when the token has been away, and the line that first said so.
    private var tokenLost: Sighting?
    private var hasTimedOut = false
    private var sequence: UInt64?
    /// The line that began a clean shutdown which is still in progress.
    private var shutdown: LogEvent?
    private var managerStarted: Int64?
    /// By peer and link. A link of nil stands for all.
    private var down: [Host: [Int?: Sighting]] = [:]
    /// The peers that knet reaches, and since when.
    private var reached: [Host: Sighting] = [:]
    /// The links that knet has brought up to each peer since the start.
    private var linked: [Host: Set<Int>] = [:]
    /// The members that it has lost by name.
    private var removed: Set<Host> = []
    private var faultyRings: [UInt8: LogEvent] = [:]
    private var deviceLost: LogEvent?
    private var hasQuorumDevice = false
    private var wasLeftCleanly = false
    private var largestMTU = 0

    /// A host that boots later than this after Pacemaker's stop may have failed in the meantime.
    private static let longestReboot = 30 * 60 * Span.second
    /// corosync logs a stuck message or a faulty ring only after failures that began about this long before.
    private static let errorLead = 5 * Span.second

    private var timeouts: Timeouts { context.timeouts }
    private var name: String { context.wording.host(host) }
    /// knet gives a link up after half of the token timeout, and notices that with its next ping.
    private var linkLag: Int64 { timeouts.token / 20 * 17 + ClockTime.resolution }

    init(_ lines: [LogEvent], of host: Host, _ writer: LogHost?, _ context: LogContext) {
        self.host = host
        self.writer = writer
        self.context = context
        // A node whose links all stay up logs nothing about them.
        let transport = lines.lazy.compactMap { if case .transport(let name) = $0.kind { name } else { nil } }.last
        usesKnet = lines.contains(where: \.kind.isAboutLink) || context.hasLinks && transport ?? "knet" == "knet"
        for index in lines.indices { process(lines[index], following: lines[(index + 1)...]) }
        let end = max(writer?.last ?? 0, lines.last?.time ?? 0)
        endRun(at: Moment(time: end).time, isComplete: false)
    }

    /// Rings list node ids, so a writer whose id is unknown counts as one of the members of its own rings.
    func hasMet(_ other: NodeLog) -> Bool {
        other.host.node == nil ? !met.isDisjoint(with: other.met) : met.contains(other.host)
    }

    private static func span(milliseconds: Int) -> Int64 {
        Int64(min(max(milliseconds, 0), 1 << 30)) * Span.millisecond
    }

    private mutating func note(_ kind: NodeEvent.Kind, _ event: LogEvent, of other: Host? = nil) {
        events.append(NodeEvent(kind, of: other ?? host, Sighting(event, context.roster), context.quote(event)))
    }

    private mutating func process(_ event: LogEvent, following: ArraySlice<LogEvent>) {
        let now = Sighting(event, context.roster)
        switch event.kind {
        case .lastLine: return lastLine = now.time
        case .pacemaker(.peer(let name, let isMember)):
            // Without lists of members, a lost token and then a name are all that shows a loss.
            let hasFailed = tokenLost.map { now.time - $0.time < timeouts.recovery } ?? false
            if !context.hasRings, isMember || hasFailed { process(peer: name, isMember: isMember, event) }
            return
        case .hostShuttingDown, .pacemaker(.stopped): return shutdown = event
        case .pacemaker(.started):
            (shutdown, managerStarted) = (nil, now.time)
            // Without its lines, corosync may have been restarted too.
            if started == nil { isQuorate = false }
            return
        case .interfaceDown, .trouble(.networkCardHang): return note(.carrierLost, event)
        case .trouble(.panic): return note(.panicked, event)
        case .booted, .started: processStart(event, following: following)
        case .stopping, .exited, .crashed, .corosyncGone, .configRejected, .killed:
            processEnd(event, following: following)
        case .quorumDevice(let isReachable):
            if isReachable { closeDevice(at: now.time) } else if isRunning != false { deviceLost = deviceLost ?? event }
        default:
            if isRunning != false {
                run = run ?? LoggedRun(first: min(writer?.first ?? now.time, now.time), lastOfDaemon: now)
                run?.lastOfDaemon = now
            }
            processWork(event, following: following)
        }
        last = event
    }

    // MARK: Starts and ends

    private mutating func processStart(_ event: LogEvent, following: ArraySlice<LogEvent>) {
        let now = Sighting(event, context.roster)
        // Syslog often ends before corosync does. The last line of a clean reboot then comes from Pacemaker or systemd.
        if let shutdown, isRunning != false, now.time - shutdown.time <= Self.longestReboot {
            note(.stopped, shutdown)
            isRunning = false
        }
        shutdown = nil
        let lastSign = run.map { max($0.lastOfDaemon.time, event.kind == .booted ? lastLine ?? 0 : 0) } ?? lastLine
        let wasRunning = isRunning == true || isRunning == nil && run != nil
        endRun(at: lastLine ?? lastSign ?? now.time, isComplete: true)
        lastLine = nil
        guard case .started(let version) = event.kind else {
            events.append(NodeEvent(.booted, of: host, now, context.quote(event)).after(lastSign))
            return isRunning = false
        }
        if wasRunning || following.first?.kind.isRejection != true {
            events.append(
                NodeEvent(.started, of: host, now, context.quote(event)).after(wasRunning ? lastSign : now.time)
            )
        }
        if met.count > 1 { former = (settings, met.subtracting([host])) }
        (isRunning, started, members, met) = (true, event, [], [])
        (settings, listed, rejections, linked, sequence) = ([:], [], [], [:], nil)
        if let major = version?.first(where: \.isNumber) { settings[.version] = String(major) }
        run = LoggedRun(first: now.time, lastOfDaemon: now)
    }

    private mutating func processEnd(_ event: LogEvent, following: ArraySlice<LogEvent>) {
        let sequel = following.prefix { $0.time - event.time <= DaemonTime.stop }.prefix { !$0.kind.isStart }
        let kind: NodeEvent.Kind
        switch event.kind {
        case .killed: return note(.killed, event)
        case _ where event.kind.isRejection:
            endRun(at: event.time, isComplete: true)
            return isRunning = false
        case .stopping, .exited(status: 0): kind = .stopped
        // An excerpt can lack the first line of a clean stop.
        case .corosyncGone where sequel.contains(where: { $0.kind == .exited(status: 0) }): return
        default: kind = .crashed
        }
        if isRunning != false { note(kind, event) }
        endRun(at: Moment(time: event.time).time, isComplete: true)
        isRunning = false
    }

    /// Closes everything that was in progress when corosync ended, or its log did.
    private mutating func endRun(at time: Int64, isComplete: Bool) {
        let isCalm = down.values.allSatisfy(\.isEmpty) && tokenLost == nil && last?.kind != .failedToReceive
        // A log can be cut off before the line that no link is left. If it has the node's start, it shows all links.
        for (peer, links) in down where started != nil && links[nil] == nil && !links.isEmpty {
            guard linked[peer]?.allSatisfy({ links[$0] != nil }) == true else { continue }
            down[peer]?[nil] = links.values.max { $0.time < $1.time }
        }
        for (peer, links) in down {
            for link in links.keys { close(peer, link, at: time, isOpen: true) }
        }
        for peer in reached.keys { lose(peer, at: run?.lastOfDaemon.time ?? 0) }
        for ring in faultyRings.keys { closeRing(ring, at: time) }
        closeDevice(at: time)
        if let tokenLost, hasTimedOut {
            facts.append(Fact(.stalled, [], from: tokenLost, until: Moment(time: time), "the ring stalled"))
        }
        if var run {
            run.lastOfHost = max(time, run.lastOfDaemon.time)
            (run.endsCalmly, run.isComplete, run.hasSystemdLines) = (
                isCalm, isComplete, writer?.hasSystemdLines == true
            )
            runs.append(run)
        }
        (run, tokenLost, hasTimedOut) = (nil, nil, false)
        if isComplete { (isQuorate, hasLostQuorum) = (false, false) }
    }

    // MARK: Work

    private mutating func processWork(_ event: LogEvent, following: ArraySlice<LogEvent>) {
        let now = Sighting(event, context.roster)
        switch event.kind {
        case .shutDownByAdministrator(let node): note(.stopped, event, of: .node(node))
        case .peerLeft(let name, isClean: true): note(.stopped, event, of: context.roster[name: name])
        case .peerLeft(let name, _) where !context.hasRings: process(peer: name, isMember: false, event)
        case .reloaded: settings[.timeouts] = nil
        case .configVersion:
            let until = now.time + DaemonTime.stop
            facts.append(
                context.fact(.settingDiffers, event, about: [host], until: until).with {
                    $0.settings = [.configVersion]
                }
            )
        case .transport(let name): settings[.transport] = name
        case .crypto(let cipher, let hash): (settings[.cipher], settings[.hash]) = (cipher, hash)
        case .localAddress(_, let port?): settings[.port] = settings[.port] ?? "\(port)"
        case .timeouts(let token?, _): settings[.timeouts] = "\(token) ms"
        case .quorumDeviceAwaited: hasQuorumDevice = true
        case .peerAddress(let address): listed.insert(address)
        case .membership: processRing(event, following: following)
        case .members(let nodes): processMembers(nodes.sorted(), event)
        case .quorum(let isQuorate): processQuorum(isQuorate, event)
        // A node that is alone logs this while it waits to join.
        case .tokenLate(let milliseconds) where members?.count ?? 2 > 1:
            loseToken(at: now.dated(now.time - Self.span(milliseconds: milliseconds)), now.time)
        case .tokenLost:
            loseToken(at: now, now.time)
            hasTimedOut = true
        case .notScheduled(let milliseconds):
            let since = now.time - Self.span(milliseconds: milliseconds)
            events.append(
                NodeEvent(.paused, of: host, now.dated(since), context.quote(event)).after(since, until: now.time)
            )
            for peer in reached.keys {
                lose(peer, at: since)
            }
        case .retransmitList: retransmits.append(event)
        case .failedToReceive:
            facts.append(context.fact(.messagesStuck, event, before: Self.errorLead).with { $0.hosts = [host] })
        case .gatherStuck: facts.append(context.fact(.reformed, event, before: 2 * Self.errorLead))
        case .link(let peer, let link, let isUp): processLink(.node(peer), Int(link), isUp: isUp, now)
        case .linkEnabled(let peer, let link) where down[.node(peer)]?[Int(link)] != nil:
            processLink(.node(peer), Int(link), isUp: true, now)
        case .noActiveLinks(let peer):
            listed.insert("\(peer)")
            loseAllLinks(to: .node(peer), within: DaemonTime.start, of: now.time)
        case .pathMTU(nil, _, let bytes):
            if bytes < largestMTU, bytes > 500 {
                facts.append(context.fact(.probesFailed, event, before: 2 * Self.errorLead))
            }
            largestMTU = max(largestMTU, bytes)
        case .mtuProblem: facts.append(context.fact(.probesFailed, event, before: 2 * Self.errorLead))
        case .ringFaulty(let ring, let isFaulty):
            if isFaulty { faultyRings[ring] = faultyRings[ring] ?? event } else { closeRing(ring, at: now.time) }
        case .rejectedPacket: rejections.append(event)
        default: break
        }
    }

    private mutating func loseToken(at since: Sighting, _ now: Int64) {
        if tokenLost.map({ now - $0.time >= timeouts.detection + timeouts.onset }) ?? true { tokenLost = since }
        activity.append(now)
        unrest.append(now)
    }

    private mutating func processQuorum(_ hasQuorum: Bool, _ event: LogEvent) {
        let now = Sighting(event, context.roster)
        // Pacemaker also logs "Quorum lost" if it starts without quorum.
        let isStarting = managerStarted.map { now.time - $0 < timeouts.onset } ?? false
        if !hasQuorum, isRunning != false, isQuorate || started == nil && !isStarting {
            facts.append(Fact(.quorumLost, [host], from: now, "\(name) lost quorum"))
            hasLostQuorum = true
            if !rings.isEmpty { rings[rings.count - 1].lacksQuorum = true }
            // With no rival left, the device gives its vote to half of the nodes, if it can be reached.
            if hasQuorumDevice, wasLeftCleanly, (members?.count ?? 0) * 2 == context.roster.members.count {
                facts.append(context.fact(.quorumServerSilent, event, about: [host], before: 2 * Self.errorLead))
                facts[facts.count - 1].text += ", although the vote of its quorum device would have been enough"
            }
        } else if hasQuorum, hasLostQuorum {
            facts.append(Fact(.quorumRegained, [host], from: now, "\(name) regained quorum"))
            hasLostQuorum = false
        }
        isQuorate = hasQuorum
    }

    private mutating func closeRing(_ ring: UInt8, at time: Int64) {
        guard let event = faultyRings.removeValue(forKey: ring) else { return }
        facts.append(context.fact(.ringFaulty, event, before: Self.errorLead, until: time).with { $0.link = Int(ring) })
    }

    private mutating func closeDevice(at time: Int64) {
        guard let event = deviceLost else { return }
        deviceLost = nil
        // corosync-qdevice often starts before the server is reachable.
        guard started.map({ time - $0.time >= DaemonTime.stop }) ?? true else { return }
        facts.append(context.fact(.quorumServerSilent, event, about: [host], until: time))
    }

    // MARK: Members

    /// A change of the membership that is logged by name, as kernel cman and fenced do.
    private mutating func process(peer name: String, isMember: Bool, _ event: LogEvent) {
        let (peer, now) = (context.roster[name: name], Sighting(event, context.roster))
        if isMember { met.formUnion([peer, host]) }
        guard peer != host, isMember ? removed.remove(peer) != nil : removed.insert(peer).inserted else { return }
        var ring = Ring(
            Ring.unnumbered,
            now,
            members: isMember ? [host, peer] : [host],
            joined: isMember ? [peer] : [],
            left: isMember ? [] : [peer]
        )
        (ring.dropped, ring.isAgreed) = (ring.left, false)
        rings.append(ring)
        activity.append(now.time)
        if isMember { note(.joined, event, of: peer) }
    }

    private mutating func processMembers(_ nodes: [UInt32], _ event: LogEvent) {
        let shared = Set(zip(nodes, nodes.dropFirst()).filter { $0 == $1 }.map { Host.node($0.0) })
        if !shared.isEmpty { repeatedIDs.append((event, shared)) }
        members = Set(nodes.map(Host.node))
        met.formUnion(nodes.map(Host.node))
        guard !rings.isEmpty, rings[rings.count - 1].isAgreed,
            members?.isSuperset(of: rings[rings.count - 1].joined) == true,
            rings[rings.count - 1].isBrief
        else { return reachMembers(at: Sighting(event, context.roster)) }
        rings[rings.count - 1].members = Set(nodes).sorted().map(Host.node)
        rings[rings.count - 1].isBrief = false
        reachMembers(at: Sighting(event, context.roster))
    }

    private mutating func processRing(_ event: LogEvent, following: ArraySlice<LogEvent>) {
        guard case .membership(let representative, let number, let joinedIDs, let leftIDs) = event.kind,
            // corosync can log each line twice: to syslog, and to its standard error.
            number == 0 || number != sequence || leftIDs.isEmpty
        else { return }
        let now = Sighting(event, context.roster)
        let (joined, left) = (joinedIDs.map(Host.node), leftIDs.map(Host.node))
        // A node that gets a join before its own timeout logs nothing until the new ring.
        let previous = max(rings.last?.moment.time ?? 0, now.time - timeouts.gathering)
        let anyLoss = context.tokenLosses.from(previous + 1) { $0 }.first.flatMap { $0 <= now.time ? $0 : nil }
        var failed = tokenLost != nil || number == 0 && anyLoss != nil ? left : []
        for next in following.prefix(4) where !left.isEmpty {
            if case .membership = next.kind { break }
            if case .failedToLeave(let nodes) = next.kind { failed = nodes.map(Host.node) }
        }
        let current = (members ?? context.roster.members).subtracting(left).union(joined + [host])
        let id = representative.map { RingID(representative: $0, sequence: number) }
        let gone = left.filter { !joined.contains($0) }
        if joined != [host] {
            let name = id.map(context.wording.ring) ?? (number == 0 ? Ring.unnumbered : "\(number)")
            var ring = Ring(
                name,
                now,
                members: current.sorted(),
                joined: joined.filter { !left.contains($0) },
                left: gone
            )
            (ring.id, ring.isBrief, ring.dropped) = (id, true, gone.filter { failed.contains($0) && $0 != host })
            // A ring's number grows by 4 with each attempt.
            if !ring.dropped.isEmpty, number == 0 || sequence.map({ number <= $0 &+ 4 }) ?? true {
                let noticed = hasTimedOut || tokenLost == nil ? timeouts.token : 0
                let stop = tokenLost?.time ?? anyLoss ?? now.time - timeouts.consensus
                drops.append((rings.count, stop - noticed))
            }
            rings.append(ring)
        }
        for peer in gone where !failed.contains(peer) && peer != host { note(.left, event, of: peer) }
        for peer in joined where peer != host { note(.joined, event, of: peer) }
        for peer in gone {
            // An excerpt can lack the line that no link is left.
            if failed.contains(peer), linked[peer]?.count ?? 0 <= down[peer]?.count ?? 0 {
                loseAllLinks(to: peer, within: timeouts.gathering, of: now.time)
            }
            lose(peer, at: tokenLost?.time ?? now.time - (failed.contains(peer) ? timeouts.consensus : 0))
        }
        if joined.isEmpty, left.isEmpty, anyLoss == nil, tokenLost == nil, current.count > 1 {
            needlessRings.append(event)
        }
        if let since = tokenLost {
            let length = now.time - since.time
            let text = length > 0 ? "the ring stalled for \(Wording.duration(length))" : "the ring stalled briefly"
            facts.append(Fact(.stalled, [], from: since, until: now.moment, text))
        }
        wasLeftCleanly = !gone.isEmpty && failed.isEmpty
        activity.append(now.time)
        unrest.append(now.time)
        met.formUnion(current)
        (members, sequence, tokenLost, hasTimedOut, isRunning) = (current, number, nil, false, isRunning ?? true)
    }

    // MARK: Links

    private mutating func reachMembers(at now: Sighting) {
        for peer in members ?? [] where usesKnet && peer != host && host.node != nil && down[peer]?[nil] == nil {
            reached[peer] = reached[peer] ?? now
        }
    }

    /// knet would have logged a failure of the links until shortly before.
    private mutating func lose(_ peer: Host, at time: Int64) {
        guard let since = reached.removeValue(forKey: peer), time - linkLag > since.time else { return }
        contacts.append(Contact(.worked, from: host, to: peer, since: since, until: time - linkLag))
    }

    private mutating func loseAllLinks(to peer: Host, within span: Int64, of now: Int64) {
        guard let latest = down[peer]?.values.max(by: { $0.time < $1.time }), now - latest.time < span,
            down[peer]?[nil] == nil
        else { return }
        down[peer]?[nil] = latest
        lose(peer, at: latest.time)
    }

    private mutating func processLink(_ peer: Host, _ link: Int, isUp: Bool, _ now: Sighting) {
        guard peer != host, isRunning != false else { return }
        activity.append(now.time)
        guard isUp else { return down[peer, default: [:]][link] = down[peer]?[link] ?? now }
        linked[peer, default: []].insert(link)
        close(peer, link, at: now.time, isOpen: false)
        close(peer, nil, at: now.time, isOpen: false)
        reached[peer] = reached[peer] ?? now
    }

    private mutating func close(_ peer: Host, _ link: Int?, at time: Int64, isOpen: Bool) {
        guard let since = down[peer]?.removeValue(forKey: link) else { return }
        contacts.append(
            Contact(
                .linkDown,
                from: host,
                to: peer,
                link: link,
                since: since,
                until: time,
                lastWorked: since.time - linkLag,
                isOpen: isOpen
            )
        )
    }
}

extension LogEvent.Kind {
    /// Whether the line can be relevant to corosync's layer.
    package var isAboutRing: Bool {
        switch self {
        case .pacemaker(.started), .pacemaker(.stopped), .pacemaker(.peer), .trouble(.networkCardHang),
            .trouble(.panic):
            true
        case .cman, .version, .fenceAgentError, .guardActed: false
        case .pacemaker, .trouble, .unrecognised, .fencing, .selfFenced, .watchdogStarved: false
        default: true
        }
    }

    var isAboutLink: Bool { if case .link = self { true } else { false } }

    /// COROSYNC_DONE_LOGCONFIGREAD, _MAINCONFIGREAD and _SERVICE_ENGINE_INIT of exec/util.h, and the parser's own line.
    package var isRejection: Bool {
        if case .exited(let status?) = self { [7, 8, 20].contains(status) } else { self == .configRejected }
    }
}
