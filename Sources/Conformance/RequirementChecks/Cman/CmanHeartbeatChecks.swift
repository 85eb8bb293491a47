import CmanWire
import WireFormat

/// What a node has said about its cluster.
struct CmanHeartbeat {
    struct Statement {
        var members: Int
        var generation: UInt32
        var mark: CmanMark
        /// Whether it follows from a transition in which the node took part, and not from its HELLO.
        var isOfTransition = false
    }

    var latest: Statement?
    /// Its latest periodic HELLO.
    var beat: (mark: CmanMark, isQuorate: Bool, interval: Double?)?
    /// The HELLOs in a row with which it has contradicted all other members.
    var dissents = 0
}

/// The intervals between a node's HELLOs, in seconds. Each has occurred twice in a row.
struct CmanPace {
    var fastest = Double.infinity
    var slowest: (interval: Double, frame: Int)?
}

/// A node's attempt to form a cluster.
struct CmanFounding {
    var announcement: (value: UInt32, mark: CmanMark)?
    var announcementsWithID = 0
    /// Whether this is its first start. A kernel that was a member before keeps its generation.
    var isFresh = false
    /// The node with a lower value, and how often this one has announced a cluster since.
    var rival: (peer: CmanPeer, time: Double, ignored: Int, frame: Int)?
    var hasFormed = false
}

/// HELLO and NEWCLUSTER (docs/protocol/cman-membership.md#forming-a-cluster and #hello-checks).
extension CmanCluster {
    /// A node that is active for so many seconds without a HELLO has skipped two.
    private static let longestSilence = 12.0

    /// Any packet shows that its sender is still running.
    func checkActivity(_ message: CmanSent, from peer: CmanPeer) {
        guard let beat = peer.life.heartbeat.beat, message.time - beat.mark.time > Self.longestSilence,
            message.kind != .hello, !peer.life.isGoing, message.hasOneClock,
            // A process that was stopped sends its HELLO as soon as it continues.
            peer.heardAt - beat.mark.time > CmanTiming.heardAgain, message.time - peer.heardAt > CmanTiming.race,
            let pace = peers.filter({ $0 !== peer }).map(\.pace.fastest).min(), pace < CmanTiming.heardAgain
        else { return }
        let silence = Int(message.time - beat.mark.time)
        let isProved =
            beat.mark.run == peer.run && peer.life.sequence.map { message.header.sequence.lead(over: $0) } == 1
        guard isProved && message.kind != .ack || beat.mark.run == peer.run && message.kind == .ack else { return }
        require(
            false,
            .heartbeat,
            of: peer,
            in: message,
            on: message.kind == .ack ? .absences(silence / Int(CmanTiming.hello) - 1) : .own,
            else: "it is active, but has sent no HELLO for \(silence) s"
        )
    }

    func check(_ hello: CmanHello, _ message: CmanSent, from peer: CmanPeer) {
        guard message.sourceID != 0 else { return checkHasID(message, from: peer) }
        let now = mark(peer, at: message.time)
        let said = CmanHeartbeat.Statement(members: Int(hello.members), generation: hello.generation, mark: now)
        require(
            (1...Int(Self.highestID)).contains(said.members) && (1..<1 << 24).contains(said.generation),
            .hello,
            peer.life.founding.announcement != nil && !peer.life.founding.hasFormed ? .founding : nil,
            of: peer,
            in: message,
            else: "HELLO reports \(said.members) members and the generation \(said.generation)"
        )
        checkFounding(said, message, from: peer)
        checkHasGone(message, from: peer)
        if message.targetID != 0 { return checkProbe(message, from: peer) }
        checkInterval(hello, message, from: peer)
        if let current = peer.life.current, message.time - current.lastTime > CmanTiming.heardAgain {
            closeCurrent(message, from: peer)
        }
        checkLosses(said, message, from: peer)
        checkBarrierIsPassed(message, from: peer)
        checkRequestsAreAnswered(message, from: peer)
        noteStranger(message, from: peer)
        if let before = peer.life.heartbeat.latest {
            // It may have been written before the end of the transition (docs/protocol/cman-membership.md#b13).
            if before.isOfTransition, message.time - before.mark.time < CmanTiming.race { return }
            compare(said, with: before, message, from: peer)
        }
        compareWithOthers(said, message, from: peer)
        peer.life.heartbeat.latest = said
        inferRole(from: said, of: peer)
    }

    private func checkInterval(_ hello: CmanHello, _ message: CmanSent, from peer: CmanPeer) {
        let isQuorate = hello.flags & CmanHello.quorateFlag != 0
        let before = peer.life.heartbeat.beat
        let interval = before.flatMap { $0.mark.run == peer.run ? message.time - $0.mark.time : nil }
        peer.life.heartbeat.beat = (mark(peer, at: message.time), isQuorate, interval)
        checkBlockedData(isQuorate: isQuorate, message, from: peer)
        guard let interval, let earlier = before?.interval else { return }
        peer.pace.fastest = min(peer.pace.fastest, max(interval, earlier))
        if min(interval, earlier) > peer.pace.slowest?.interval ?? 0 {
            peer.pace.slowest = (min(interval, earlier), message.frame)
        }
    }

    /// The interval is a setting, so a node may be as slow as all the others.
    func checkPace() {
        for peer in peers {
            guard let slowest = peer.pace.slowest else { continue }
            let others = peers.filter { $0 !== peer && $0.pace.fastest.isFinite }.map(\.pace.fastest).min()
            guard slowest.interval > 1.5 * max(CmanTiming.hello, others ?? 0) else {
                verdicts.ledger.pass(.heartbeat)
                continue
            }
            let complaint = "it sends HELLO only every \(Int(slowest.interval.rounded())) s"
            verdicts.charge(peer, [.heartbeat], on: .own, at: (slowest.frame, peer.heardAt), complaint)
        }
    }

    private func compare(
        _ said: CmanHeartbeat.Statement,
        with before: CmanHeartbeat.Statement,
        _ message: CmanSent,
        from peer: CmanPeer
    ) {
        guard before.mark.run == peer.run else { return }
        let role = peer.life.role
        let isIdle = role.lead == nil && role.following == nil && role.admission == nil
        let ground: CmanGround = before.isOfTransition ? .complete(since: before.mark) : .own
        let count = "HELLO reports \(said.members) members instead of \(before.members)"
        let generation = "HELLO reports the generation \(said.generation) instead of \(before.generation)"
        // Its barrier follows at once if it has just admitted a node.
        let isAdmitting = !isIdle || role.owesBarrier != nil || before.mark.starts != starts || role.settled == nil
        let most = before.members + (isAdmitting ? 1 : 0)
        require(said.members <= most, .hello, of: peer, in: message, on: ground, else: count)
        require(said.generation >= before.generation, .hello, of: peer, in: message, on: ground, else: generation)
        let isQuiet =
            before.mark.troubles == troubles
            && (before.isOfTransition || message.time - max(troubledAt, 0) > CmanTiming.longestDelay || isSure(peer))
        let isWaiting = peer.life.current.map {
            !isAnswered($0, peer) && message.time - $0.mark.time < CmanTiming.longestDelay
        }
        guard isQuiet, isWaiting != true else { return }
        let hasTrouble = { [unowned self] in troubles != before.mark.troubles }
        require(
            said.members >= before.members,
            .hello,
            of: peer,
            in: message,
            on: .unless(hasTrouble, since: before.mark),
            else: count
        )
        require(
            said.generation == before.generation || said.generation <= highestGeneration,
            .hello,
            of: peer,
            in: message,
            on: .unless({ [unowned self] in hasTrouble() || said.generation <= highestGeneration }, since: before.mark),
            else: generation
        )
    }

    /// In a cluster in which nothing happens, all members say the same.
    private func compareWithOthers(_ said: CmanHeartbeat.Statement, _ message: CmanSent, from peer: CmanPeer) {
        guard troubles == 0, starts == 0, ending == nil, peers.count > 2,
            let model = peers.first(where: { $0 !== peer })?.life.heartbeat.latest, model.members == peers.count
        else { return }
        func agrees(_ other: CmanHeartbeat.Statement?) -> Bool {
            other?.members == model.members && other?.generation == model.generation
        }
        guard peers.allSatisfy({ $0 === peer || agrees($0.life.heartbeat.latest) }) else { return }
        peer.life.heartbeat.dissents = agrees(said) ? 0 : peer.life.heartbeat.dissents + 1
        require(
            peer.life.heartbeat.dissents < 3,
            .hello,
            of: peer,
            in: message,
            on: .complete(since: said.mark),
            else: "HELLO reports \(said.members) members and the generation \(said.generation), but all others "
                + "\(model.members) and \(model.generation)"
        )
    }

    // MARK: Forming a cluster

    func check(_ announcement: CmanNewCluster, _ message: CmanSent, from peer: CmanPeer) {
        guard message.sourceID == 0 else {
            // The daemon sends one more when it has formed the cluster.
            peer.life.founding.announcementsWithID += 1
            let hasBeaten = peer.life.heartbeat.beat.map { message.time - $0.mark.time > CmanTiming.race } ?? false
            let isMember = hasBeaten || message.targetID != 0
            return require(
                peer.life.founding.announcementsWithID == 1 && !isMember,
                isMember ? .newCluster : .noIDYet,
                of: peer,
                in: message,
                else: "NEWCLUSTER comes from a node with the id \(message.sourceID)"
            )
        }
        if message.header.sequence == 1 { peer.life.founding.isFresh = true }
        peer.life.founding.announcement = (announcement.value, mark(peer, at: message.time))
        if let rival = peer.life.founding.rival, message.time - rival.time > CmanTiming.race {
            // After it has yielded, it listens for a long time, and may then announce a cluster again.
            let hasYielded = message.time - peer.heardAt > CmanTiming.heardAgain
            peer.life.founding.rival = hasYielded ? nil : (rival.peer, rival.time, rival.ignored + 1, message.frame)
        }
        for other in peers where other !== peer && other.id == 0 && other.life.founding.rival == nil {
            guard let own = other.life.founding.announcement, own.value > announcement.value,
                message.time - own.mark.time < CmanTiming.hello
            else { continue }
            other.life.founding.rival = (peer, message.time, 0, message.frame)
            verdicts.ledger.pass(.tieBreak)
        }
    }

    private func checkFounding(_ said: CmanHeartbeat.Statement, _ message: CmanSent, from peer: CmanPeer) {
        guard peer.life.heartbeat.beat == nil, !peer.life.founding.hasFormed else { return }
        guard let announcement = peer.life.founding.announcement, peer.life.joining.request == nil else {
            let isUnannounced = message.header.sequence == 1 && said.members == 1 && said.generation == 1
            if isUnannounced {
                require(
                    false,
                    .founding,
                    .newCluster,
                    of: peer,
                    in: message,
                    else: "it forms a cluster without NEWCLUSTER"
                )
            }
            return
        }
        guard announcement.mark.run == peer.run else { return }
        require(
            said.members == 1 && (said.generation == 1 || !peer.life.founding.isFresh),
            .founding,
            .hello,
            of: peer,
            in: message,
            else: "it forms a cluster with \(said.members) members and the generation \(said.generation)"
        )
        peer.life.founding.hasFormed = true
        // The ids and the settings of an earlier cluster of this name have no meaning now.
        settings = CmanSettings(number: settings.number, isFromFounding: true)
        highestGeneration = said.generation
    }

    /// Two nodes that cannot reach each other rightly form two clusters, so the rival must have joined this node.
    func checkTieBreaks() {
        for peer in peers {
            guard let rival = peer.life.founding.rival, rival.ignored >= 2, peer.life.founding.hasFormed,
                rival.peer.life.joining.request?.addressee === peer || link(rival.peer, of: peer).isVisible
            else { continue }
            let complaint = "it goes on announcing a cluster, although \(rival.peer.sender) has the lower value"
            verdicts.charge(peer, [.tieBreak], on: .own, at: (rival.frame, rival.time), complaint)
        }
    }
}
