import ClusterLogs
import OutageLedger
import OutageViews

/// The state of each node at the end of a capture, by the ledger.
struct CapturedFates {
    let analysis: CaptureAnalysis
    let outline: Outline

    private var ledger: Ledger { outline.ledger }
    private var timeouts: Timeouts { ledger.timeouts }

    var all: [Host: Fate] {
        guard let end = analysis.recording.last, !analysis.recording.hidesRing, !outline.roster.isBlind else {
            return [:]
        }
        let rings = ledger.rings.filter { !$0.isLogged }
        let open = ledger.breaks.filter { $0.isOpen && $0.link == nil && $0.contacts.contains { $0.since.line == nil } }
        var fates: [Host: Fate] = [:]
        for host in ledger.members where !host.isName { fates[host] = ending(of: host) }
        let gone = Set(fates.keys)
        let cut = open.filter { gone.isDisjoint(with: $0.pair.hosts) }
        for host in ledger.members.subtracting(gone) where !host.isName {
            fates[host] = fate(
                of: host,
                rings,
                cut.filter { $0.pair.has(host) },
                among: ledger.members.count - gone.count,
                end: end.time
            )
        }
        let running = fates.filter { $0.value.state == .running }.keys
        // A recorder that has left sees no token.
        let isWatched = ledger.sight.recorders.isEmpty ? gone.isEmpty : gone.isDisjoint(with: ledger.sight.recorders)
        if !fates.values.contains(where: \.isMissing),
            let (text, since) = doubt(running: running.count, isWatched: isWatched, end: end)
        {
            for host in running { fates[host] = Fate(.unknown, text, Sighting(since), isMissing: true) }
        }
        for (host, fate) in fates where fate.state == .running && !fate.isMissing {
            if outline.quorumVerdicts[host] == false, let loss = rings.last, !loss.left.isEmpty {
                fates[host] = Fate(.running, "has no quorum", loss.sighting, isMissing: true)
            } else if ledger.sight.isUnreadable {
                // Unreadable packets show that corosync runs, but not that it is in the ring.
                let packets =
                    analysis.recording.encrypted > 0 ? "encrypted packets" : "packets that the capture truncates"
                fates[host] = Fate(.unknown, "sends \(packets)", fate.sighting)
            }
        }
        // A filter, or the wrong interface, leaves a capture just as empty as nodes that are down.
        for host in ledger.members where fates[host] == nil && analysis.log.events.isEmpty {
            fates[host] = Fate(.unknown, "the capture has no packet of it", nil)
        }
        return fates
    }

    /// How the node's daemon ended, unless it has sent since.
    private func ending(of host: Host) -> Fate? {
        let own = ledger.events(of: host).filter { $0.sighting.line == nil && $0.kind != .fenced }
        let start = own.last { $0.kind == .started || $0.kind == .joined }
        let events = own.filter { $0.time > start?.time ?? .min && $0.until == nil }
        guard let first = events.first, !ledger.ran(host, first.time + DaemonTime.stop, .max) else { return nil }
        func fate(_ state: EndState, _ text: String, isMissing: Bool = false) -> Fate {
            Fate(state, text, first.sighting, isMissing: isMissing)
        }
        if events.contains(where: { $0.kind == .killed || $0.kind == .gaveUp }) { return fate(.down, "removed") }
        if events.contains(where: { $0.kind == .stopped }) {
            // corosync also leaves cleanly if it finds that it must not stay.
            let isBrief = start.map { first.time - $0.time < DaemonTime.reaction } ?? false
            return isBrief
                ? fate(.unknown, "left right after it had joined", isMissing: true) : fate(.stopped, "left cleanly")
        }
        if events.contains(where: { $0.kind == .left }) { return fate(.unknown, "left, and may have been stopped") }
        return switch first.kind {
        case .paused, .fellSilent: fate(.down, "sends nothing")
        case .recordingEnded: fate(.down, "its capture ends, and it has been silent since")
        case .portClosed where !first.isAbrupt: fate(.unknown, "ended, and may have been stopped")
        default: fate(.down, "its port is closed")
        }
    }

    private func fate(of host: Host, _ rings: [Ring], _ breaks: [Break], among others: Int, end: Int64) -> Fate? {
        let last = ledger.lastSign(of: host)
        let isSending = ledger.ran(host, end - max(timeouts.idleRotation, timeouts.token), end)
        let ring = rings.last { $0.members.contains(host) }
        // The smaller side of a split also drops the larger one.
        let drop = rings.last {
            $0.dropped.contains(host) && $0.moment.time >= ring?.moment.time ?? 0
                || $0.dropped.contains(host) && $0.members.count > ring?.members.count ?? 0
                    && ring?.joined.isEmpty == true
        }
        .flatMap {
            $0.members.count >= ring?.members.count ?? 0 || ring?.members.contains(where: $0.members.contains) == true
                ? $0 : nil
        }
        if let first = breaks.first?.contacts.first,
            drop != nil || 2 * breaks.count >= others - 1 && (!isSending || breaks.count == others - 1) || !isSending
        {
            guard !isSending else {
                return Fate(
                    ledger.sight.isUnreadable ? .unknown : .running,
                    "sends, and is out of touch",
                    first.since,
                    isMissing: true
                )
            }
            var fate = Fate(
                drop == nil && 2 * breaks.count <= others ? .unknown : .down,
                drop == nil ? "out of touch" : "dropped from the ring",
                drop?.sighting ?? first.since,
                isMissing: true
            )
            fate.isHearsay = fate.state == .down
            return fate
        }
        if let drop {
            var fate = Fate(
                isSending ? .running : .down,
                isSending ? "in a separate ring" : "dropped from the ring",
                drop.sighting,
                isMissing: true
            )
            fate.isHearsay = !isSending
            return fate
        }
        let differences = ledger.facts(.settingDiffers, end - DaemonTime.stop) + ledger.facts(.ringLacks)
        if let fact = differences.first(where: { $0.hosts.contains(host) && $0.since.line == nil }) {
            return Fate(.unknown, "not in the ring", fact.since, isMissing: true)
        }
        // Without knet, a node sees only its neighbours in the ring, but the token counts its hops.
        let isVisited =
            analysis.rotations.lastPass?.time ?? 0 >= end - timeouts.tokenLoss
            && (ring != nil ? ring?.moment == rings.last?.moment : analysis.rotations.ringSize == ledger.members.count)
        if isSending || isVisited {
            let first = analysis.nodes.activities[host.node ?? 0]?.first ?? ledger.start
            return Fate(
                .running,
                ring != nil ? "in the ring" : isSending ? "sends cluster traffic" : "passes the token",
                ring?.sighting ?? Sighting(first)
            )
        }
        return last.flatMap { $0.frame > 0 ? Fate(.unknown, "the capture no longer shows it", Sighting($0)) : nil }
    }

    /// Packets show that a node sends. Only a token that visits them all shows that the nodes work together.
    private func doubt(running: Int, isWatched: Bool, end: Moment) -> (text: String, since: Moment)? {
        let changed = ledger.rings.last?.moment.time ?? 0
        if let stall = ledger.facts(.stalled, end.time - DaemonTime.reaction).last(where: {
            $0.from > changed && !$0.frames.isEmpty
        }),
            end.time - stall.from >= DaemonTime.steadyTraffic
        {
            return ("its ring has stalled", stall.since.moment)
        }
        if let server = ledger.facts(.quorumServerSilent, end.time - ClockTime.slack).last(where: { !$0.frames.isEmpty }
        ), 2 * running <= ledger.members.count {
            return ("needs the vote of a silent quorum device", server.since.moment)
        }
        // The links of a node that has just started are still coming up.
        let hasNewcomer = ledger.events.contains {
            ($0.kind == .started || $0.kind == .joined) && $0.time > end.time - timeouts.rejoining
        }
        guard running > 1, isWatched, !hasNewcomer, ledger.transport != .cman, analysis.log.events.isEmpty else {
            return nil
        }
        guard !ledger.sight.isUnreadable else {
            // Without the key, the size of a packet tells the ring's traffic from knet's pings.
            let last = analysis.traffic.flows.reduce(ledger.start.time) { max($0, $1.lastData) }
            if analysis.traffic.senders.contains(where: { $0.lastOwnToken ?? 0 > end.time - DaemonTime.reaction }) {
                return ("one node passes the token to itself", end)
            }
            return ledger.transport == .knet && end.time - last > timeouts.commitWait
                ? ("sends only pings", Moment(time: last)) : nil
        }
        let last = analysis.rotations.lastPass ?? ledger.start
        // A truncated token has gone round too.
        guard analysis.recording.lastCutToken?.time ?? 0 < end.time - timeouts.tokenLoss else { return nil }
        guard let size = analysis.rotations.ringSize else {
            return end.time - ledger.start.time >= timeouts.idleRotation ? ("passes no token", ledger.start) : nil
        }
        if size < running { return ("the token visits \(size) of \(running) nodes that send", last) }
        // An idle ring holds the token for a part of a timeout that the capture may not show.
        let longestHold = max(timeouts.tokenLoss, analysis.tokens.rotation.longest + DaemonTime.reaction)
        return end.time - last.time > longestHold ? ("its ring has fallen silent", last) : nil
    }
}
