import ClusterLogs
import Dissection
import OutageLedger

extension Ledger {
    /// Writes down what the captures and the logs show.
    package init(_ analysis: CaptureAnalysis, _ roster: Roster, _ wording: Wording) {
        let log = analysis.log
        let start =
            analysis.recording.first ?? Moment(time: log.events.first?.time ?? log.hosts.map(\.first).min() ?? 0)
        let ends =
            [analysis.recording.last ?? start]
            + (log.hosts.map(\.last) + log.events.suffix(1).map(\.time)).map { Moment(time: $0) }
        let timeouts = Timeouts(analysis)
        var draft = Draft(
            start: start,
            end: ends.max { $0.time < $1.time } ?? start,
            members: roster.members,
            timeouts: timeouts
        )
        let logs = LogEntries(analysis, roster, wording, timeouts)
        draft.runs = logs.runs
        draft.transport = analysis.transport ?? logs.transport
        draft.sight.hasCaptures = !analysis.inputs.isEmpty
        draft.sight.recorders = roster.recorders
        draft.sight.writers = Set(log.hosts.map { roster[$0] })
        // A whole journal would have the resource manager's lines.
        draft.sight.fenceWitnesses = Set(
            log.hosts.filter { $0.hasManagerLines || $0.hasSystemdLines }.map { roster[$0] }
        )
        if !roster.isBlind, analysis.recording.packets > 0 {
            let views = HostViews(analysis, roster, wording, timeouts)
            draft.sight.isUnreadable = !views.isReadable
            draft.sight.showsICMP = views.all.contains(where: \.capture.isUnfiltered)
            for view in views.all where !view.holes.isEmpty { draft.sight.holes[view.input] = view.holes }
            // The last node of a ring sends no messages.
            draft.sight.capturesFences = analysis.tokens.count > 0 && roster.members.count > 2
            // A proxy has the id of the node that it stands for, so the bridge has a model of its own.
            if analysis.isBridged {
                PacketEvents(views: views).addStatements(to: &draft)
            } else if !analysis.recording.hidesRing {
                draft.contacts = PacketContacts(views: views).all
                PacketEvents(views: views).add(to: &draft)
                draft.facts += RingFacts(views: views).all + IdentityFacts(views: views).all
                draft.facts += SettingFacts(views).all + TimerFacts(views: views).all
                PathFacts(views, breaks: Break.all(of: draft.contacts)).add(to: &draft)
            }
        }
        logs.add(to: &draft)
        draft.rings.sort { $0.moment.time < $1.moment.time }
        draft.fences = FenceHistory(analysis, draft, roster).fences
        for fence in draft.fences {
            guard let reset = fence.reset else { continue }
            let sighting =
                fence.success?.sighting ?? fence.request ?? fence.watchdog.map { Sighting($0, roster) }
                ?? Sighting(Moment(time: reset))
            let text = "\(wording.host(fence.target)) was fenced"
            var event = NodeEvent(.fenced, of: fence.target, sighting.dated(reset), text).after(fence.begin)
            event.until = fence.success?.sighting.time
            draft.events.append(event)
        }
        self.init(draft)
    }
}

extension Timeouts {
    /// From corosync.conf, the logs, knet's pings or cman's HELLOs.
    package init(_ analysis: CaptureAnalysis) {
        var stated: [Int64] = []
        var warned: [Int64] = []
        for event in analysis.log.events {
            if case .timeouts(let token?, _) = event.kind { stated.append(Int64(token) * Span.millisecond) }
            // The first warning comes after three quarters of the timeout (`token_warning`).
            if case .tokenLate(let delay) = event.kind { warned.append(Int64(delay) * Span.millisecond / 3 * 4) }
        }
        func median(_ values: [Int64]) -> Int64? { values.isEmpty ? nil : values.sorted()[(values.count - 1) / 2] }
        // knet pings four times in a token timeout, and kernel cman drops a member after four HELLOs.
        let pinged = analysis.links.links.values.filter { $0.pongs >= 3 }.compactMap { median($0.intervals) }
        let measured =
            analysis.transport == .cman
            ? 2 * analysis.legacy.helloInterval : median(pinged).map { min($0, 3600 * Span.second) * 4 }
        let given: Int64? = analysis.cluster?.token ?? median(stated) ?? warned.min()
        self.init(token: given ?? measured ?? Self.standard.token)
    }
}

extension Wording {
    package init(_ analysis: CaptureAnalysis, _ roster: Roster) {
        self.init(dialect: analysis.dialect)
        names = roster.names
        addresses = roster.addresses
        guessedNodes = roster.guessedNodes
        isOfCman = analysis.log.lines[.cman] > 0 && analysis.log.lines[.pacemaker] == 0 || analysis.transport == .cman
        hasTimes = !analysis.log.isUndated
    }
}

extension Sighting {
    package init(_ event: LogEvent, _ roster: Roster) {
        self.init(Moment(time: event.time, frame: event.frame ?? 0), by: roster[event], line: Citation(event))
    }
}
