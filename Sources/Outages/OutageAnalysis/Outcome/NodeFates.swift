import ClusterLogs
import OutageLedger
import OutageViews
import Reporting

/// Follows each node to the end of the input: by its own lines, by those of its peers, and by its packets.
struct NodeFates {
    private struct Node {
        /// How its corosync or its host ended, unless it has started since.
        var end: Fate?
        /// The same for Pacemaker or rgmanager.
        var manager: Fate?
        /// What its peers last logged about it.
        var report: Fate?
        var ring: (members: Set<Host>, sighting: Sighting)?
        var started: Sighting?
        var lastDeath: Sighting?
        /// Unless it has regained quorum since.
        var quorumLoss: Sighting?
        /// Unless it has formed a ring since.
        var tokenLoss: Sighting?
        /// Whether it has listed its members since, which is all that early versions log of a new ring.
        var hasRingAfterLoss = false
        /// When its interface last lost its carrier or hung, or it failed to receive.
        var networkFailure: Int64?
        var isShuttingDown = false
        /// Whether it has met no other node since its start.
        var isAlone = false
        /// Whether its log has corosync's line about a new ring, which says how nodes leave.
        var hasLoggedChange = false
        /// Since its start.
        var hasHadQuorum = false
    }

    private let analysis: CaptureAnalysis
    private let outline: Outline
    private var roster: Roster { outline.roster }
    private let logEnds: [Host: Int64]
    private var nodes: [Host: Node] = [:]
    /// When rgmanager last logged the shutdown of a member, which it does not name.
    private var lastShutdown: Int64?
    private var lastTokenLoss: Int64?

    /// Lines within this time of each other are about one departure.
    private static let sameDeparture = 120 * Span.second
    /// A node that is alone for no longer than this after its start may be about to join.
    private static let joining = 5 * Span.second

    init(_ analysis: CaptureAnalysis, _ events: [LogEvent], _ outline: Outline) {
        self.analysis = analysis
        self.outline = outline
        logEnds = Dictionary(analysis.log.hosts.map { (outline.roster[$0], $0.last) }, uniquingKeysWith: max)
        var fences = outline.ledger.fences.sorted { $0.reset ?? $0.begin < $1.reset ?? $1.begin }[
            ...
        ]
        for event in events {
            while let fence = fences.first, fence.reset ?? fence.begin < event.time { process(fences.removeFirst()) }
            let sighting = Sighting(event, roster)
            Self.process(own: event, sighting, &nodes[outline.roster[event], default: Node()])
            processPeers(event, sighting)
            let writer = roster[event]
            if nodes[writer]?.ring?.members.count ?? 0 > 1 { nodes[writer]?.isAlone = false }
        }
        for fence in fences { process(fence) }
    }

    func isShuttingDown(_ host: Host) -> Bool { nodes[host]?.isShuttingDown == true }

    var all: [Host: Fate] {
        var captured = CapturedFates(analysis: analysis, outline: outline).all
        let main = mainRing
        // A recorder that is cut off takes the rest of the cluster for down.
        if let main, !roster.recorders.isEmpty, main.members.isDisjoint(with: roster.recorders) {
            let settled = main.sighting.time + outline.timeouts.onset
            captured = captured.filter { !main.members.contains($0.key) || $0.value.time > settled }
        }
        var fates: [Host: Fate] = [:]
        for host in roster.members.union(nodes.keys).union(captured.keys) {
            let logged = fate(of: host, main)
            let isUnreadable = captured[host].map { $0.state == .unknown && !$0.isMissing } ?? false
            let isDecided = logged.map {
                $0.state == .down || $0.state == .stopped || isUnreadable || $0.time > captured[host]?.time ?? 0
            }
            fates[host] =
                isDecided == true ? logged : captured[host] ?? logged ?? Fate(.unknown, "no membership is shown", nil)
            if let loss = nodes[host]?.quorumLoss, let fate = fates[host], fate.state != .stopped, !fate.isMissing {
                fates[host] = Fate(fate.state, "has no quorum", loss, isMissing: true)
            }
        }
        func doubt(_ host: Host, _ text: String, _ sighting: Sighting?) {
            guard let sighting, fates[host]?.state == .running, fates[host]?.isMissing == false else { return }
            fates[host] = Fate(.unknown, text, sighting, isMissing: true)
        }
        for (host, node) in nodes where node.ring != nil && !node.hasRingAfterLoss {
            doubt(host, "lost the token, and formed no ring since", node.tokenLoss)
        }
        // Fencing goes ahead even if the node has rejoined.
        let end = outline.ledger.end.time
        for fence in outline.ledger.fences where fence.isPending && end - fence.last <= outline.timeouts.recovery {
            doubt(fence.target, "was to be fenced", fence.request)
        }
        // Peers that never admit a node log no ring, so their logs may show nothing of its absence.
        let hasUnknownPeer = roster.members.contains { fates[$0]?.state == .unknown }
        for (host, node) in nodes where node.isAlone && fates[host]?.state == .running {
            guard !node.hasHadQuorum || hasUnknownPeer && !mayStillJoin(node) else { continue }
            guard let ring = node.ring else { continue }
            fates[host] =
                logsEndWithStart(of: node)
                ? Fate(.unknown, "the logs end with its start", ring.sighting)
                : Fate(.running, "alone since its start", ring.sighting, isMissing: true)
        }
        doubtLossesWithoutMajority(&fates)
        return fates
    }

    /// If no majority is left, the nodes that lost another may be the ones that are cut off.
    private func doubtLossesWithoutMajority(_ fates: inout [Host: Fate]) {
        guard hasNoMajority(roster.members.filter { fates[$0]?.isMissing != true }) else { return }
        let ends: [NodeEvent.Kind] = [.panicked, .crashed, .portClosed, .recordingEnded]
        let ended = Set(outline.ledger.events.filter { ends.contains($0.kind) }.map(\.host))
        for (host, fate) in fates where fate.isHearsay && !ended.contains(host) {
            fates[host] = Fate(.unknown, "lost by a node that may itself be cut off", fate.sighting, isMissing: true)
        }
    }

    /// Such logs say nothing about the time of a later capture.
    private func logsEndWithStart(of node: Node) -> Bool {
        guard let capture = analysis.recording.first, let end = logEnds.values.max() else { return false }
        return end < capture.time && end - (node.started?.time ?? 0) < outline.timeouts.detection
    }

    private func mayStillJoin(_ node: Node) -> Bool {
        outline.ledger.end.time - (node.started?.time ?? 0) <= Self.joining
    }

    /// The largest ring that none of its members has since replaced with one that lacks the writer.
    private var mainRing: (members: Set<Host>, sighting: Sighting)? {
        let current = nodes.sorted { $0.key < $1.key }.filter { host, node in
            guard let ring = node.ring, node.end == nil else { return false }
            return ring.members.compactMap { nodes[$0]?.ring }.allSatisfy {
                $0.members.contains(host) || host.isName || $0.sighting.time < ring.sighting.time
            }
        }
        func weight(_ node: Node) -> (Int, Int, Int64) {
            let isWorking = node.quorumLoss == nil && !node.isAlone
            return (node.ring?.members.count ?? 0, isWorking ? 1 : 0, node.ring?.sighting.time ?? 0)
        }
        return current.map(\.value).max { weight($0) < weight($1) }?.ring
    }

    private func fate(of host: Host, _ main: (members: Set<Host>, sighting: Sighting)?) -> Fate? {
        var node = nodes[host] ?? Node()
        node.report = node.report.map { qualified($0, of: host, main) }
        if node.end?.state == .down { return node.end }
        if node.manager?.state == .down { return node.manager }
        if let end = node.end { return end }
        let departure = node.report.flatMap { $0.state == .running ? nil : $0 }
        func hasLeft(after sighting: Sighting) -> Bool { departure.map { $0.time > sighting.time } ?? false }
        if let main, main.members.contains(host), !hasLeft(after: main.sighting) || main.sighting.host == host {
            return node.manager
                ?? Fate(.running, "in a ring of \(Phrase.count(main.members.count, "node"))", main.sighting)
        }
        if let main, let ring = node.ring {
            let isByPartner = departure?.sighting?.host.map(ring.members.contains) == true
            let hasLeftSince = hasLeft(after: ring.sighting) && (departure?.state == .stopped || isByPartner)
            if ring.members.isDisjoint(with: main.members), !hasLeftSince {
                let isSideOfSplit = ring.members.count > 1 || hasNoMajority(main.members)
                let state: EndState = mayStillJoin(node) ? .unknown : isSideOfSplit ? .running : .down
                if state == .running, let loss = node.quorumLoss {
                    return Fate(.running, "has no quorum", loss, isMissing: true)
                }
                return Fate(state, "in a separate ring", ring.sighting, isMissing: true)
            }
            if host.isName, ring.members == main.members {
                return Fate(.running, "one of the nodes above", ring.sighting)
            }
        }
        if let main, !main.members.contains(host), let side = otherSide(with: host, than: main.members),
            departure?.state != .stopped, departure?.time ?? 0 < side.time + outline.timeouts.detection
        {
            return Fate(.running, "in a separate ring", side, isMissing: true)
        }
        guard let started = node.started, started.time > node.report?.time ?? 0 else {
            return node.report ?? node.manager
        }
        // A log that ends with the start shows no more than that the node had not joined yet.
        let isApart = main != nil && !host.isName
        let state: EndState = isApart && !mayStillJoin(node) ? .down : .unknown
        return Fate(state, "started, and not seen to join", started, isMissing: isApart)
    }

    /// Where a node outside `main` has last listed `host` in its own ring, and has not lost the token since.
    private func otherSide(with host: Host, than main: Set<Host>) -> Sighting? {
        let rings = nodes.filter { $0.key != host && $0.value.end == nil && $0.value.tokenLoss == nil }
            .compactMap(\.value.ring).filter { $0.members.contains(host) && $0.members.isDisjoint(with: main) }
        return rings.map(\.sighting).max { $0.time < $1.time }
    }

    /// Such a ring is no more the cluster than the nodes that it has lost. Of two nodes, one may go on alone.
    private func hasNoMajority(_ ring: Set<Host>) -> Bool {
        roster.members.count > 2 && 2 * ring.count <= roster.members.count
    }

    /// What a peer's report shows of a node that has no log of its own.
    private func qualified(_ report: Fate, of host: Host, _ main: (members: Set<Host>, sighting: Sighting)?) -> Fate {
        guard logEnds[host] == nil, let witness = report.sighting?.host.flatMap({ nodes[$0] }) else { return report }
        let wasCutOff = witness.networkFailure.map { abs(report.time - $0) < Self.sameDeparture } ?? false
        let isOutdated = main.map { $0.sighting.time - report.time > Self.sameDeparture } ?? false
        return switch report.state {
        case .down where wasCutOff || witness.quorumLoss != nil:
            Fate(.unknown, "lost by a node that may itself be cut off", report.sighting, isMissing: true)
        case .stopped: Fate(.stopped, "left cleanly; only its own log would show a failed start", report.sighting)
        case .running where isOutdated: Fate(.unknown, "not seen since it joined", report.sighting)
        default: report
        }
    }

    private mutating func process(_ fence: Fence) {
        let sighting =
            (fence.success ?? fence.failure)?.sighting ?? fence.request ?? Sighting(Moment(time: fence.begin))
        guard fence.rejoin == nil else { return }
        guard fence.reset != nil || fence.failure != nil && !fence.wasMember else {
            if fence.wasMember {
                nodes[fence.target, default: Node()].report = Fate(
                    .unknown,
                    "was to be fenced",
                    sighting,
                    isMissing: true
                )
            }
            return
        }
        nodes[fence.target, default: Node()].end = Fate(
            .down,
            fence.reset == nil ? "lost, and not fenced" : "fenced",
            sighting
        )
    }

    private static func process(own event: LogEvent, _ sighting: Sighting, _ node: inout Node) {
        func fate(_ state: EndState, _ text: String) -> Fate { Fate(state, text, sighting) }
        switch event.kind {
        case .started:
            node.end = nil
            node.ring = nil
            node.started = sighting
            node.quorumLoss = nil
            node.tokenLoss = nil
            node.isAlone = true
            node.hasHadQuorum = false
        case .stopping, .exited(status: 0): node.end = node.end ?? fate(.stopped, "stopped cleanly")
        case _ where event.kind.isRejection, .configVersion, .cman(.joinRefused(nil)):
            node.end = fate(.down, "its start failed")
        case .exited where node.end?.state == .stopped && event.time - (node.end?.time ?? 0) <= DaemonTime.stop:
            node.end = fate(.stopped, "stopped, and ended with an error")
        case .crashed, .exited, .corosyncGone: node.end = node.end ?? fate(.down, "corosync ended")
        case .killed, .cman(.transitionStuck): node.end = fate(.down, "expelled from the cluster")
        case .booted where node.ring != nil || node.started != nil:
            node.end = node.end ?? fate(node.isShuttingDown ? .stopped : .down, "rebooted, and not started again")
        case .hostShuttingDown, .pacemaker(.stopping): node.isShuttingDown = node.manager?.state != .down
        case .pacemaker(.started):
            node.manager = nil
            node.lastDeath = nil
            node.isShuttingDown = false
        case .pacemaker(.gaveUp), .pacemaker(.daemonDied("pacemakerd")):
            if node.manager?.state != .down { node.manager = fate(.down, "Pacemaker ended with an error") }
        case .pacemaker(.toldFenced): node.manager = fate(.down, "told of its own fencing")
        case .pacemaker(.incompatible(nil)): node.manager = fate(.down, "Pacemaker did not join")
        case .pacemaker(.daemonDied) where !node.isShuttingDown: node.lastDeath = sighting
        case .pacemaker(.stopped) where node.manager == nil:
            let hasFailed = node.lastDeath.map { event.time - $0.time < sameDeparture } ?? false
            node.manager = fate(hasFailed ? .down : .stopped, "its resource manager was shut down")
            node.isShuttingDown = !hasFailed
        case .pacemaker(.result), .fencing, .peerLeft:
            if node.report == nil, node.started == nil, event.frame == nil {
                node.report = fate(.running, "acts as a member")
            }
        case .interfaceDown, .trouble(.networkCardHang), .failedToReceive: node.networkFailure = event.time
        case .tokenLost:
            node.tokenLoss = sighting
            node.hasRingAfterLoss = false
        case .quorum(false): node.quorumLoss = node.quorumLoss ?? sighting
        case .quorum(true):
            node.hasHadQuorum = true
            node.quorumLoss = nil
            // Without member lists, quorum is all that a node logs of its own membership.
            if node.ring == nil, node.end == nil { node.report = fate(.running, "quorate") }
        default: break
        }
    }

    private mutating func processPeers(_ event: LogEvent, _ sighting: Sighting) {
        let writer = roster[event]
        func isRecent(_ time: Int64?) -> Bool { time.map { event.time - $0 < Self.sameDeparture } ?? false }
        func leave(_ host: Host, _ state: EndState) {
            // Several lines report one departure, and not all of them say how the node left.
            let isKnown = nodes[host]?.report.map { $0.state != .running && isRecent($0.time) } ?? false
            guard host != writer, state != .unknown || !isKnown else { return }
            let text = state == .stopped ? "left cleanly" : state == .down ? "lost" : "left, and no line says why"
            nodes[host, default: Node()].report = Fate(state, text, sighting)
            nodes[host]?.report?.isHearsay = state == .down
        }
        func join(_ host: Host) {
            var node = nodes[host] ?? Node()
            if node.report?.state == .stopped { node.isShuttingDown = false }
            node.report = Fate(.running, "joined", sighting)
            // Its own log may have ended before its return.
            if host != writer, event.time >= logEnds[host] ?? .max {
                node.isAlone = false
                if node.ring?.members.contains(writer) == false, !writer.isName { node.ring = nil }
            }
            if let end = node.end, host != writer, event.time - end.time > Self.joining {
                let manager = node.manager.flatMap { event.time - $0.time <= Self.joining ? $0 : nil }
                node = Node(manager: manager, report: node.report)
            }
            nodes[host] = node
        }
        switch event.kind {
        case .tokenLost: lastTokenLoss = event.time
        case .members(let members):
            nodes[writer]?.ring = (Set(members.map(Host.node)), sighting)
            nodes[writer]?.hasRingAfterLoss = true
        case .membership(_, _, let joined, let left):
            let hasWaited = lastTokenLoss.map { event.time - $0 <= outline.timeouts.detection } ?? false
            let hasTimedOut = hasWaited || isRecent(nodes[writer]?.tokenLoss?.time)
            nodes[writer]?.tokenLoss = nil
            nodes[writer]?.hasLoggedChange = true
            for host in left.map(Host.node) {
                leave(host, hasTimedOut ? .down : isShuttingDown(host) || isRecent(lastShutdown) ? .stopped : .unknown)
            }
            for node in joined where .node(node) != writer { join(.node(node)) }
            nodes[writer]?.ring?.members.subtract(left.map(Host.node))
            nodes[writer]?.ring?.members.formUnion(joined.map(Host.node))
            if !joined.isEmpty { nodes[writer]?.ring?.sighting = sighting }
        case .failedToLeave(let failed):
            for host in failed.map(Host.node) where nodes[host]?.report?.state != .running { leave(host, .down) }
        case .cman(.evicted(let node)): leave(.node(node), .down)
        case .shutDownByAdministrator(let node): leave(.node(node), .stopped)
        case .peerLeft(let name, let isClean): leave(roster[name: name], isClean ? .stopped : .down)
        case .pacemaker(.shutdownRequested(let name?)):
            nodes[outline.roster[name: name], default: Node()].isShuttingDown = true
        case .pacemaker(.shutdownRequested): lastShutdown = event.time
        case .pacemaker(.peer(let name, isMember: true)): join(roster[name: name])
        case .pacemaker(.peer(let name, isMember: false)) where nodes[writer]?.hasLoggedChange != true:
            let host = roster[name: name]
            let hasLeft = nodes[host]?.report.map { $0.state != .running } ?? false
            if !hasLeft { leave(host, isShuttingDown(host) || isRecent(lastShutdown) ? .stopped : .down) }
        default: break
        }
    }
}
