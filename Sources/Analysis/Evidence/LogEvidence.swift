import ClusterLogs
import Reporting
import TotemWire
import WireFormat

/// What logs show, as the same observations and breaks that packets give. Each log is one more vantage point.
struct LogEvidence {
    private let log: ClusterLog
    private let roster: Roster
    private let wording: Wording
    private let writers: [(host: Host, events: [LogEvent])]

    /// What each host's corosync.conf sets, by the name of its `LogHost`.
    private let configured: [String: [String: String]]
    /// When any node lost the token.
    private let tokenLosses: [Moment]
    private var courses: [Host: Course] = [:]
    /// The settings that are the same on all nodes.
    private var agreed: Set<Setting> = []

    init(_ log: ClusterLog, configured: [String: [String: String]], _ roster: Roster, _ wording: Wording) {
        self.configured = configured
        tokenLosses = log.events.filter { $0.kind == .tokenLost }.map { Moment(time: $0.time) }
        (self.log, self.roster, self.wording) = (log, roster, wording)
        writers = Dictionary(grouping: log.events) { roster[$0] }.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    mutating func add(to evidence: inout Evidence) {
        let known = Set(evidence.views.compactMap(\.ring))
        var courses: [Host: Course] = [:]
        for (host, events) in writers {
            var course = Course(host: host, usesKnet: events.contains { if case .link = $0.kind { true } else { false } })
            for index in events.indices { take(events[index], following: events[(index + 1)...], &course, &evidence) }
            finish(&course, &evidence)
            courses[host] = course
            if course.members != nil { evidence.visiblePairs.formUnion(roster.members.subtracting([host]).map { Pair(host, $0) }) }
        }
        var rings = known
        for course in writers.compactMap({ courses[$0.host] }) {
            evidence.views += course.views.filter { rings.insert($0.ring ?? "").inserted }
        }
        addFates(courses, to: &evidence)
        let (agreed, differs) = addSettings(courses, to: &evidence)
        addOutsiders(courses, agreed: agreed, isExplained: differs, to: &evidence)
        (self.courses, self.agreed) = (courses, agreed)
    }

    /// Narrows down why others missed a node whose own log went on. Packets, if there are any, show that better.
    func refined(_ observation: Observation) -> Observation {
        if observation.suggests.count > 1, !observation.settings.isEmpty, agreed.isSuperset(of: observation.settings) {
            return observation.with { $0.suggests.remove(.configMismatch) }
        }
        if roster.vantages.isEmpty, observation.sign == .groupSilent, keepsReforming(since: observation.from) {
            // The sides of a split network leave each other in peace.
            return observation.with {
                $0.suggests = [.pairBlocked]
                if $0.hosts.count > 2 { $0.hosts = [] }
            }
        }
        guard roster.vantages.isEmpty, observation.sign == .silent || observation.sign == .hearsNobody, let host = observation.hosts.first
        else { return observation }
        // knet gives a link up after two or three pongs that are lost or late, and takes it back soon.
        let pause = courses[host]?.pauses.from(observation.from, by: \.time).first
        let isBrief =
            !observation.isOpen && observation.until - observation.from < 10 * Span.second
            && pause?.time ?? .max > observation.until + Episode.slack
        let observation = observation.with { if isBrief { $0.suggests.formUnion(Cause.poorService) } }
        guard observation.sign == .silent, let course = courses[host] else { return observation }
        func has(_ moments: [Moment], before: Int64 = 0) -> Bool {
            guard let moment = moments.from(observation.from - before, by: \.time).first else { return false }
            return observation.isOpen || moment.time < observation.until - Span.second
        }
        guard has(course.activity, before: Span.second) else { return observation }
        let deaf: Set<Cause> = [.oneWay, .firewallReject, .duplicateAddress]
        var result = observation
        if course.usesKnet {
            // knet takes a link down at both ends if either direction fails.
            result.suggests = deaf.union([.nodeIsolated])
            // So the logs of two nodes mirror each other, whichever is at fault.
            if roster.members.count == 2, courses.count == 2 { result.hosts = roster.members.sorted() }
        } else {
            // A ring that hears an outsider tries to merge with it, and forms again without it.
            let others = courses.values.filter { $0.host != host && $0.isRunning != false }
            let isHeard = !others.isEmpty && others.allSatisfy { has($0.reformations) }
            switch (isHeard, has(course.reformations)) {
            case (true, true): (result.hosts, result.suggests) = (brokenHop(of: host, since: observation.from), [.pairBlocked])
            case (true, false): result.suggests = deaf
            case (false, true) where others.count == 1: (result.hosts, result.suggests) = ([others[0].host], deaf)
            case (false, true): result.suggests = [.oneWay]
            case (false, false) where others.count == 1 && has(course.skippedRings) && !has(others[0].skippedRings):
                (result.hosts, result.suggests) = ([others[0].host], deaf.union([.nodeIsolated]))
            case (false, false): result.suggests = others.contains { has($0.skippedRings) } ? deaf.union([.nodeIsolated]) : [.nodeIsolated]
            }
        }
        let cameBack = course.recoveries.from(observation.from - 30 * Span.second, by: \.time).first
        if !observation.isOpen || (cameBack?.time ?? Int64.max) <= observation.until { result.suggests.insert(.packetLoss) }
        if isBrief { result.suggests.formUnion(Cause.poorService) }
        result.admits.formUnion(result.suggests)
        return result
    }

    private func keepsReforming(since start: Int64) -> Bool {
        courses.values.allSatisfy { course in
            course.reformations.from(start, by: \.time).first.map { $0.time < start + 30 * Span.second } ?? false
        }
    }

    /// The first node to time out is the one that the token did not reach, and the node before it in the ring had sent it. Empty if the
    /// logs do not show one such node, or if `host` is neither of the two.
    private func brokenHop(of host: Host, since start: Int64) -> [Host] {
        let waiting = courses.values.filter { course in
            course.timeouts.from(start - Span.second, by: \.time).first.map { $0.time < start + 3 * Span.second } ?? false
        }
        let order = roster.members.sorted()
        guard waiting.count == 1, let place = order.firstIndex(of: waiting[0].host) else { return [] }
        let hop = [order[place], order[(place + order.count - 1) % order.count]]
        return hop.contains(host) ? hop.sorted() : []
    }

    /// What one node's log has said so far.
    private struct Course {
        let host: Host
        let usesKnet: Bool
        var isRunning: Bool?
        var started: LogEvent?
        var last: LogEvent?
        var members: Set<Host>?
        /// Everyone that it has shared a ring with since it started.
        var met: Set<Host> = []
        var isQuorate = false
        var hasLostQuorum = false
        var tokenLost: Moment?
        var views: [View] = []
        var open: [Host: Break] = [:]
        var openLinks: [Host: [UInt8: Break]] = [:]
        /// When it logged that it was still working: a timeout or a new ring.
        var activity: [Moment] = []
        var timeouts: [Moment] = []
        /// When it formed a ring with the same members again, or tried to form one with a node that did not take part.
        var reformations: [Moment] = []
        /// When its new ring had skipped a number. That shows a failed attempt, as with a node that is heard but does not hear.
        var skippedRings: [Moment] = []
        var sequence: UInt64?
        var lastLinkLoss: Int64 = 0
        /// When a link came back.
        var recoveries: [Moment] = []
        /// The node ids (knet) or addresses (udpu) of its nodelist.
        var listed: Set<String> = []
        /// Token warnings in a row, without a timeout or a new ring.
        var warnings = 0
        /// The stalls that those warnings show. They count only if the ring was not just waiting for a node that joins.
        var lateTokens: [Observation] = []
        /// The rings that it formed with the same members again, although no node had lost the token.
        var needlessRings: [LogEvent] = []
        var pauses: [LogEvent] = []
        var retransmits: [LogEvent] = []
        var rejections: [LogEvent] = []
        var deviceLost: LogEvent?
        var faultyRings: [UInt8: LogEvent] = [:]
        var largestMTU = 0
        var settings: [Setting: String] = [:]
    }

    private func quote(_ event: LogEvent) -> String {
        let text = String(event.text.drop { $0 == " " }.prefix(200)).visible
        return "\(wording.host(roster[event])) logged \"\(text)\" (\(event.file.visible):\(event.line))"
    }

    private func observation(_ sign: Sign, _ event: LogEvent, about hosts: [Host]? = nil, before: Int64 = 0, after: Int64 = 0)
        -> Observation
    {
        let time = Moment(time: event.time).time
        return Observation(
            sign,
            hosts ?? [roster[event]],
            from: Moment(time: time - before),
            until: Moment(time: time + after),
            quote(event)
        )
    }

    private static func span(milliseconds: Int) -> Int64 { Int64(min(max(milliseconds, 0), 1 << 30)) * Span.millisecond }

    private func take(_ event: LogEvent, following: ArraySlice<LogEvent>, _ course: inout Course, _ evidence: inout Evidence) {
        let (host, now) = (course.host, Moment(time: event.time))
        func note(_ sign: Sign, about hosts: [Host]? = nil, before: Int64 = 0, after: Int64 = 0, settings: [Setting] = []) {
            evidence.observations.append(
                observation(sign, event, about: hosts, before: before, after: after).with { $0.settings = settings }
            )
        }
        func follow(_ kind: Consequence.Kind, _ hosts: [Host], _ text: String) {
            evidence.consequences.append(Consequence(kind: kind, moment: now, hosts: hosts, text: text))
        }
        func stall(before: Int64) -> Observation {
            var stall = observation(.stalled, event, about: [], before: before)
            // The message gives no reason.
            stall.suggests = [.nodePaused, .nodeOverloaded, .packetLoss, .slowLink, .configMismatch]
            stall.settings = [.timeouts]
            return stall
        }
        defer { course.last = event }
        switch event.kind {
        case .started(let version):
            note(course.isRunning == true ? .restarted : .appeared, after: 3 * Span.second)
            stop(&course, at: now, &evidence)
            (course.isRunning, course.started, course.members, course.met, course.settings) = (true, event, [], [], [:])
            if let major = version?.first(where: \.isNumber) { course.settings[.version] = String(major) }
            (course.listed, course.rejections) = ([], [])
        case .stopping:
            if course.isRunning != false { note(.saidGoodbye, after: 5 * Span.second) }
            stop(&course, at: now, &evidence)
        case .shutDownByAdministrator(let node): note(.saidGoodbye, about: [.node(node)], after: 5 * Span.second)
        case .crashed, .exited, .corosyncGone:
            if course.isRunning != false, event.kind != .exited(status: 0) { note(.crashed, after: 8 * Span.second) }
            stop(&course, at: now, &evidence)
        case .booted:
            note(.booted, before: 2 * Span.second, after: 3 * Span.second)
            if course.isRunning == true { note(.restarted, after: 3 * Span.second) }
            stop(&course, at: now, &evidence)
        case .killed: note(.toldToExit, after: 5 * Span.second)
        case .configVersion: note(.settingDiffers, before: Span.second, after: 5 * Span.second, settings: [.configVersion])
        case .transport(let name): course.settings[.transport] = name
        case .crypto(let cipher, let hash):
            course.settings[.cipher] = cipher
            course.settings[.hash] = hash
        case .localAddress(_, let port?): if course.settings[.port] == nil { course.settings[.port] = "\(port)" }
        case .timeouts(let token?, _): course.settings[.timeouts] = "\(token) ms"
        case .peerAddress(let address): course.listed.insert(address)
        case .membership: takeMembership(event, following: following, &course, &evidence)
        case .members(let nodes):
            let sorted = nodes.sorted()
            let shared = Set(zip(sorted, sorted.dropFirst()).filter { $0 == $1 }.map { Host.node($0.0) })
            // A cloned node has one id, and a second cluster has its own set.
            if shared.count > 1 {
                note(.foreignRing, about: [], before: 5 * Span.second, after: 10 * Span.second)
            } else if !shared.isEmpty {
                note(.sharedNodeID, about: Array(shared), before: 5 * Span.second, after: 10 * Span.second)
            }
            course.members = Set(nodes.map(Host.node))
            course.met.formUnion(nodes.map(Host.node))
            if !course.views.isEmpty { course.views[course.views.count - 1].members = nodes.sorted().map(Host.node) }
        case .quorum(let isQuorate):
            if !isQuorate, course.isRunning != false, course.isQuorate || course.started == nil {
                follow(.quorumLost, [host], "\(wording.host(host)) lost quorum")
                course.hasLostQuorum = true
            } else if isQuorate, course.hasLostQuorum {
                follow(.quorumRegained, [host], "\(wording.host(host)) regained quorum")
                course.hasLostQuorum = false
            }
            course.isQuorate = isQuorate
        case .tokenLate(let milliseconds):
            // A node that is alone logs this while it waits to join.
            guard (course.members?.count ?? 2) > 1 else { break }
            course.warnings += 1
            // A node that gathers warns again only after a commit token, so it has heard joins (totemsrp.c:1743@cs3).
            if course.warnings > 1 { course.reformations.append(now) }
            if course.warnings == 2, course.settings[.transport] == "udp" {
                // The token was not lost: joins of hosts that never agree keep the ring from forming.
                var stuck = observation(.messagesStuck, event, about: [], before: Self.span(milliseconds: milliseconds))
                (stuck.suggests, stuck.admits) = ([.foreignCluster, .duplicateNodeID, .configMismatch], Cause.network)
                stuck.settings = [.nodelist]
                evidence.observations.append(stuck)
            }
            course.tokenLost =
                course.tokenLost.flatMap { now.time - $0.time < 20 * Span.second ? $0 : nil }
                ?? Moment(time: now.time - Self.span(milliseconds: milliseconds))
            course.activity.append(now)
            course.lateTokens.append(stall(before: Self.span(milliseconds: milliseconds)))
        case .tokenLost:
            course.tokenLost = course.tokenLost.flatMap { now.time - $0.time < 20 * Span.second ? $0 : nil } ?? now
            course.activity.append(now)
            course.timeouts.append(now)
            course.warnings = 0
            evidence.observations += course.lateTokens + [stall(before: 0)]
            course.lateTokens = []
        case .notScheduled: course.pauses.append(event)
        case .retransmitList: course.retransmits.append(event)
        case .failedToReceive: note(.messagesStuck, before: 5 * Span.second)
        case .gatherStuck: note(.keepsReforming, before: 10 * Span.second)
        case .link(let peer, let link, let isUp): takeLink(.node(peer), link, isUp: isUp, at: now, &course, &evidence)
        case .noActiveLinks(let peer):
            course.listed.insert("\(peer)")
            // Links that are down already were a fault of their own.
            guard let down = course.openLinks[.node(peer)]?.filter({ now.time - $0.value.onset.time < 3 * Span.second }), !down.isEmpty
            else { break }
            for link in down.keys { course.openLinks[.node(peer)]?[link]?.link = nil }
        // Probes of the MTU also fail on a path that loses even pings.
        case .pathMTU where now.time - course.lastLinkLoss < 60 * Span.second: break
        case .mtuProblem where now.time - course.lastLinkLoss < 60 * Span.second: break
        case .pathMTU(nil, _, let bytes):
            if bytes < course.largestMTU, bytes > 500 { note(.tooBig, about: [], before: 10 * Span.second) }
            course.largestMTU = max(course.largestMTU, bytes)
        case .mtuProblem(let peer): note(.tooBig, about: peer.map { [.node($0)] } ?? [], before: 10 * Span.second)
        case .ringFaulty(let ring, let isFaulty):
            if isFaulty {
                course.faultyRings[ring] = course.faultyRings[ring] ?? event
            } else {
                closeRing(ring, at: now, &course, &evidence)
            }
        case .interfaceDown: note(.carrierLost, after: 5 * Span.second)
        case .rejectedPacket: course.rejections.append(event)
        case .quorumDevice(let isReachable):
            if isReachable {
                closeDevice(at: now, &course, &evidence)
            } else if course.isRunning != false {
                course.deviceLost = course.deviceLost ?? event
            }
        case .fencing(let name, let step) where step != .requested:
            let target = roster.host(called: name) ?? .name(name)
            follow(
                step == .succeeded ? .nodeFenced : .fencingFailed,
                [target],
                "\(wording.host(target)) \(step == .succeeded ? "was" : "could not be") fenced"
            )
        case .selfFenced(let reason): follow(.nodeFenced, [host], "sbd reset \(wording.host(host)): \(reason.visible)")
        default: break
        }
    }

    private func takeMembership(_ event: LogEvent, following: ArraySlice<LogEvent>, _ course: inout Course, _ evidence: inout Evidence) {
        guard case .membership(let representative, let sequence, let joinedIDs, let leftIDs) = event.kind else { return }
        let (host, now) = (course.host, Moment(time: event.time))
        let (joined, left) = (joinedIDs.map(Host.node), leftIDs.map(Host.node))
        var failed = course.tokenLost == nil ? [] : left
        for next in following.prefix(4) where !left.isEmpty {
            if case .membership = next.kind { break }
            if case .failedToLeave(let nodes) = next.kind { failed = nodes.map(Host.node) }
        }
        let members = (course.members ?? roster.members).subtracting(left).union(joined + [host])
        let id = representative.map { RingID(representative: $0, sequence: sequence) }
        let ring = id.map(wording.ring) ?? "\(sequence)"
        let gone = left.filter { !joined.contains($0) }
        // A node that gets a join before its own timeout logs nothing until the new ring.
        let previous: Int64 = max(course.views.last?.moment.time ?? 0, now.time - 60 * Span.second)
        let lossElsewhere: Int64 = tokenLosses.from(previous + 1, by: \.time).first?.time ?? now.time
        if joined != [host] {
            course.views.append(
                View(
                    moment: now,
                    ring: ring,
                    id: id,
                    members: members.sorted(),
                    joined: joined.filter { !left.contains($0) },
                    left: gone,
                    isLogged: true
                )
            )
        }
        if joined.isEmpty, let before = course.sequence, sequence > before, sequence - before > 4 { course.skippedRings.append(now) }
        course.sequence = sequence
        if joined.isEmpty, left.isEmpty {
            course.reformations.append(now)
            let loss = tokenLosses.from(previous - Span.second, by: \.time).first
            if loss?.time ?? .max > now.time + Episode.slack, members.count > 1 { course.needlessRings.append(event) }
        }
        let waitedForJoin = !joined.isEmpty && left.isEmpty && now.time - (course.lateTokens.last?.until ?? 0) < 3 * Span.second
        evidence.observations += course.lateTokens.dropLast(waitedForJoin ? 1 : 0)
        course.lateTokens = []
        if let since = course.tokenLost {
            let text = "the ring stalled for \(Wording.duration(now.time - since.time))"
            evidence.consequences.append(Consequence(kind: .ringStalled, moment: since, text: text))
        }
        for peer in gone where !failed.contains(peer) && peer != host {
            evidence.observations.append(observation(.saidGoodbye, event, about: [peer], after: 5 * Span.second))
        }
        if !failed.isEmpty { evidence.observations.append(observation(.excluded, event, about: failed)) }
        // With knet, the link messages say who cannot reach whom.
        for peer in failed where !course.usesKnet && peer != host && !joined.contains(peer) {
            let since = course.tokenLost ?? Moment(time: min(lossElsewhere, now.time))
            course.open[peer] = Break(
                asker: host,
                target: peer,
                manner: .logged,
                lastContact: since,
                onset: since,
                until: now,
                isOpen: true
            )
        }
        for peer in joined {
            if let ended = course.open.removeValue(forKey: peer) { evidence.breaks.append(ended.ended(at: now)) }
        }
        course.met.formUnion(members)
        course.warnings = 0
        course.activity.append(now)
        (course.members, course.tokenLost, course.isRunning) = (members, nil, course.isRunning ?? true)
    }

    private func takeLink(_ peer: Host, _ link: UInt8, isUp: Bool, at now: Moment, _ course: inout Course, _ evidence: inout Evidence) {
        if isUp {
            if course.openLinks[peer]?[link] != nil { course.recoveries.append(now) }
            if let ended = course.openLinks[peer]?.removeValue(forKey: link) { evidence.breaks.append(ended.ended(at: now)) }
        } else if course.openLinks[peer]?[link] == nil, course.isRunning != false {
            course.activity.append(now)
            course.lastLinkLoss = now.time
            course.openLinks[peer, default: [:]][link] =
                Break(
                    asker: course.host,
                    target: peer,
                    manner: .logged,
                    link: Int(link),
                    lastContact: now,
                    onset: now,
                    until: now,
                    isOpen: true
                )
        }
    }

    private func closeRing(_ ring: UInt8, at now: Moment, _ course: inout Course, _ evidence: inout Evidence) {
        guard let event = course.faultyRings.removeValue(forKey: ring) else { return }
        let fault = observation(.linkSilent, event, about: [], before: 5 * Span.second, after: now.time - Moment(time: event.time).time)
        evidence.observations.append(fault.with { $0.links = [Int(ring)] })
    }

    private func closeDevice(at now: Moment, _ course: inout Course, _ evidence: inout Evidence) {
        guard let event = course.deviceLost else { return }
        course.deviceLost = nil
        let length = now.time - Moment(time: event.time).time
        // corosync-qdevice often starts before the server is reachable.
        let isAtStart = course.started.map { now.time - Moment(time: $0.time).time < 5 * Span.second } ?? false
        if !isAtStart { evidence.observations.append(observation(.quorumServerSilent, event, after: length)) }
    }

    /// Ends whatever was going on when corosync stopped, or the log ended.
    private func stop(_ course: inout Course, at now: Moment, isEnd: Bool = false, _ evidence: inout Evidence) {
        for var open in Array(course.open.values) + course.openLinks.values.flatMap(\.values) {
            (open.until, open.isOpen) = (now, isEnd)
            evidence.breaks.append(open)
        }
        for ring in course.faultyRings.keys { closeRing(ring, at: now, &course, &evidence) }
        closeDevice(at: now, &course, &evidence)
        evidence.observations += course.lateTokens
        (course.open, course.openLinks, course.lateTokens) = ([:], [:], [])
        if !isEnd { (course.isRunning, course.isQuorate, course.hasLostQuorum, course.tokenLost) = (false, false, false, nil) }
    }

    private func finish(_ course: inout Course, _ evidence: inout Evidence) {
        stop(&course, at: evidence.end, isEnd: true, &evidence)
        func spells(_ events: [LogEvent]) -> [[LogEvent]] { events.runs { $1.time &- $0[$0.count - 1].time < 30 * Span.second } }
        func over(_ spell: [LogEvent], _ sign: Sign, about hosts: [Host]? = nil) -> Observation {
            let length = Moment(time: spell[spell.count - 1].time).time - Moment(time: spell[0].time).time
            return observation(sign, spell[0], about: hosts, after: length).with {
                if spell.count > 1 { $0.text += ", \(spell.count) times" }
            }
        }
        for spell in spells(course.pauses) {
            if spell.count >= 3 { evidence.observations.append(over(spell, .starved)) }
            for event in spell {
                guard case .notScheduled(let milliseconds) = event.kind else { continue }
                evidence.observations.append(
                    observation(.resumed, event, before: Self.span(milliseconds: milliseconds), after: Span.second)
                )
            }
        }
        for spell in spells(course.needlessRings) where spell.count >= 3 {
            evidence.observations.append(
                over(spell, .reformed, about: []).with {
                    $0.settings = [.nodelist]
                    if course.settings[.transport] == "udp" { $0.suggests.formUnion([.foreignCluster, .duplicateNodeID]) }
                }
            )
        }
        for spell in spells(course.retransmits) where spell.count >= 3 {
            // A message that random loss has hit gets through after a few attempts.
            var attempts: [Substring: Int] = [:]
            for event in spell {
                for number in event.text.drop(while: { $0 != ":" }).split(separator: " ").dropFirst() { attempts[number, default: 0] += 1 }
            }
            let isStuck = attempts.values.contains { $0 >= 18 }
            evidence.observations.append(
                over(spell, isStuck ? .messagesStuck : .retransmissions, about: []).with {
                    if course.settings[.transport].map({ $0 != "udp" }) ?? course.usesKnet { $0.suggests.remove(.multicastBlocked) }
                }
            )
        }
    }

    /// What a node's own log says about the time in which others missed it.
    private func addFates(_ courses: [Host: Course], to evidence: inout Evidence) {
        let ends = Dictionary(
            log.hosts.map { ($0.node.map(Host.node) ?? .name($0.name), Moment(time: $0.last).time) },
            uniquingKeysWith: max
        )
        var seen: Set<[Int64]> = []
        for gap in evidence.breaks where gap.link == nil {
            guard let course = courses[gap.target], let node = gap.target.node,
                seen.insert([Int64(node), gap.onset.time / (2 * Span.second)]).inserted
            else { continue }
            let name = wording.host(gap.target)
            func note(_ sign: Sign, _ text: String, _ change: (inout Observation) -> Void = { _ in }) {
                evidence.observations.append(Observation(sign, [gap.target], from: gap.onset, until: gap.until, text).with(change))
            }
            let activity = course.activity.from(gap.onset.time - Span.second, by: \.time).first
            if let activity, activity.time < gap.until.time - Span.second || gap.isOpen {
                note(.ranOn, "corosync on \(name) kept logging meanwhile")
            } else if gap.isOpen, course.isRunning != false, let last = course.last {
                note(.logEnds, "corosync on \(name) logged nothing after \(last.file.visible):\(last.line)")
                if ends[gap.target] ?? 0 > gap.onset.time + 3 * Span.second { note(.hostAnswers, "other programs on \(name) kept logging") }
            }
        }
    }

    /// Nodes that run, but have never met the largest ring since they started. With `isExplained`, a differing setting is known already.
    private func addOutsiders(_ courses: [Host: Course], agreed: Set<Setting>, isExplained: Bool, to evidence: inout Evidence) {
        let running = writers.compactMap { courses[$0.host] }.filter { $0.isRunning == true }
        func rank(_ course: Course) -> (Int, Int64) { (course.members?.count ?? 0, -Moment(time: course.started?.time ?? 0).time) }
        guard !isExplained, let main = running.max(by: { rank($0) < rank($1) }) else { return }
        let rejecting = running.filter { $0.rejections.count >= 2 }
        let outsiders = running.filter { $0.host != main.host && $0.started != nil && !$0.met.contains(main.host) }
        let (settings, sender) = Self.reason(for: rejecting.flatMap(\.rejections))
        let open = settings.filter { !agreed.contains($0) }
        for course in outsiders {
            let text = "\(wording.host(course.host)) started, and never formed a ring with \(wording.host(main.host))"
            var apart = Observation(.staysApart, [course.host], from: Moment(time: course.started?.time ?? 0), until: evidence.end, text)
            apart.isOpen = true
            if rejecting.isEmpty {
                // A wrong key or cipher would have been logged.
                apart.settings = [Setting.port, .nodelist].filter { !agreed.contains($0) }
                apart.suggests = course.met.count > 1 ? [.partition] : [.nodeIsolated, .oneWay, .firewallReject]
                if !apart.settings.isEmpty { apart.suggests.insert(.configMismatch) }
            } else {
                apart.settings = open
                apart.suggests = [.configMismatch]
            }
            evidence.observations.append(apart)
        }
        for course in rejecting {
            let (first, last) = (course.rejections[0], course.rejections[course.rejections.count - 1])
            let senders: [Host] = sender.flatMap { IPAddress($0) }.map { [roster[$0]] } ?? []
            let length = Moment(time: last.time).time - Moment(time: first.time).time
            var rejection = observation(.settingDiffers, first, about: outsiders.isEmpty ? senders : outsiders.map(\.host), after: length)
            rejection.settings = open
            // Every node whose log is here is a member, so the packets come from elsewhere.
            if outsiders.isEmpty, course.settings[.transport] == "udp" {
                rejection.suggests = [.foreignCluster]
                rejection.admits = [.foreignCluster]
            }
            evidence.observations.append(rejection)
        }
    }

    /// The settings that would explain rejected packets, and the last sender that was named.
    private static func reason(for rejections: [LogEvent]) -> (settings: [Setting], sender: String?) {
        var counts: [LogEvent.Rejection: Int] = [:]
        var sender: String?
        for event in rejections {
            guard case .rejectedPacket(let reason, let address) = event.kind else { continue }
            counts[reason, default: 0] += 1
            sender = address ?? sender
        }
        // corosync guesses a sender from the first bytes of a packet, which are random if it is encrypted. So a rare reason is chance.
        func isCommon(_ reason: LogEvent.Rejection) -> Bool { counts[reason, default: 0] * 8 > rejections.count }
        if isCommon(.version) { return ([.version], sender) }
        if isCommon(.transport) { return ([.transport], sender) }
        if isCommon(.notInNodelist) { return ([.nodelist], sender) }
        // The digest is checked first, so key and hash are right.
        if isCommon(.decryption) { return ([.cipher], sender) }
        if isCommon(.authentication) { return ([.key, .hash, .crypto], sender) }
        return ([.key, .cipher, .hash, .crypto, .transport, .version], sender)
    }

    /// What a node runs with, by its log.
    private func logged(_ setting: Setting, _ course: Course) -> String? {
        guard setting == .nodelist else { return course.settings[setting] }
        guard course.started != nil, !course.listed.isEmpty else { return nil }
        var listed = course.listed
        if course.settings[.transport] == "knet", let node = course.host.node { listed.insert("\(node)") }
        return listed.sorted { ($0.count, $0) < ($1.count, $1) }.joined(separator: " ")
    }

    /// Compares the nodes' settings, by their logs or else by their corosync.conf. Returns those that are the same on all nodes, and whether
    /// a difference keeps a node out.
    private func addSettings(_ courses: [Host: Course], to evidence: inout Evidence) -> (agreed: Set<Setting>, differs: Bool) {
        let running = writers.compactMap { courses[$0.host] }.filter { $0.isRunning != false }
        var agreed: Set<Setting> = []
        var reported: Set<Host> = []
        var differs = false
        // Each of these changes how the later ones are logged, so only a node's first difference is reported.
        for setting in [Setting.version, .transport, .cipher, .hash, .port, .nodelist, .timeouts] {
            var values: [String?] = running.map { logged(setting, $0) }
            let inFiles: [String?] = running.map { configured[$0.last?.host ?? ""]?[setting.rawValue] }
            if values.contains(nil), !inFiles.contains(nil) { values = inFiles }
            var groups: [String: [Course]] = [:]
            for (course, value) in zip(running, values) {
                if let value { groups[value, default: []].append(course) }
            }
            if groups.count == 1, running.count > 1, !values.contains(nil) { agreed.insert(setting) }
            // Of two equal groups, the one that was started later has changed.
            func rank(_ value: String) -> (Int, Int64, String) {
                let group = groups[value] ?? []
                let started: Int64 = group.compactMap { $0.started?.time }.max() ?? 0
                return (group.count, -Moment(time: started).time, value)
            }
            guard let usual = groups.keys.max(by: { rank($0) < rank($1) }), let peers = groups[usual]?.map(\.host) else { continue }
            for (odd, value) in zip(running, values) {
                guard let value, value != usual, setting == .timeouts || !odd.met.isSuperset(of: peers), reported.insert(odd.host).inserted
                else { continue }
                let text =
                    "the \(setting.phrase) is \(value.visible) on \(wording.host(odd.host)), and \(usual.visible) on \(wording.hosts(peers))"
                let since = odd.started.map { Moment(time: $0.time) } ?? evidence.start
                var difference = Observation(
                    setting == .timeouts ? .timersDiffer : .settingDiffers,
                    [odd.host],
                    from: since,
                    until: evidence.end,
                    text
                )
                difference.settings = [setting]
                evidence.observations.append(difference)
                if setting != .timeouts { differs = true }
            }
        }
        if agreed.contains(.cipher), agreed.contains(.hash) { agreed.insert(.crypto) }
        return (agreed, differs)
    }
}

extension Break {
    fileprivate func ended(at moment: Moment) -> Break {
        var ended = self
        (ended.until, ended.isOpen) = (moment, false)
        return ended
    }
}
