import Captures
import CmanWire
import Dissection
import OutageLedger
import WireFormat

/// Follows the membership of legacy cman: transitions and their reasons, deaths, unacknowledged messages, and quorum.
package struct LegacyWatch {
    /// The membership from a given time on: the result of a transition, minus any nodes that have died since.
    package struct View {
        package var members: [UInt32]
        /// The nodes that have this view. A node applies a reported death at once, long before there is a transition.
        package var holders: Set<UInt32>
        /// The members that they saw before.
        package var previous: [UInt32]
        package var generation: UInt32
        package var master: UInt32
        package var quorum: UInt32
        package var votes: UInt32
        package var moment: Moment
        /// Whether it is the result of a transition.
        package var isAgreed = true
        var newcomer: UInt32?
    }

    /// A node was declared dead, or announced that it is leaving.
    package struct Departure {
        package var node: UInt32
        /// The node that reported the departure; the node itself if it leaves.
        package var by: UInt32
        package var reason: UInt8
        package var moment: Moment
        /// Its last packet before the departure.
        package var lastPacket: Moment?
        /// Its first packet afterwards, if it is not the end of the leave itself.
        package var comeback: Moment?
        /// The node that sent it a KILL shortly before.
        package var killer: UInt32?

        /// Whether its reason is `dead` or `no response` (docs/protocol/cman-messages.md#leave).
        package var isLoss: Bool { reason == 6 || reason == 7 }

        var reasonName: String { CmanLeave.name(ofReason: reason) }
    }

    /// The reason for a transition, and the node that started it.
    package struct Election {
        package var master: UInt32
        package var reason: UInt8
        package var moment: Moment
    }

    /// The JOINREQs of one address since its last answer.
    package struct Application {
        package var requests: Period
        package var name: [UInt8]
        package var configVersion: UInt32
        /// The JOINACK that refused it.
        package var refusal: Moment?

        package var isIgnored: Bool { requests.count >= 4 && requests.duration >= Threshold.ignoredJoin }
    }

    /// A transition from its first STARTTRANS on.
    package struct Transition {
        package var master: UInt32
        package var begin: Moment
        package var end: Moment?
        /// That of its latest STARTTRANS.
        package var generation: UInt32 = 0
    }

    /// A death as its sender numbered it.
    private struct Announcement: Hashable {
        var sender: UInt32
        var sequence: UInt16
    }

    package private(set) var views: [View] = []
    package private(set) var departures: [Departure] = []
    package private(set) var elections: [Election] = []
    package private(set) var applications: [IPAddress: Application] = [:]
    package private(set) var refusals = Bounded<(address: IPAddress, application: Application)>()
    package private(set) var transitions = Bounded<Transition>()
    package private(set) var strayVotes = StrayVotesWatch()
    private(set) var missedPackets = MissedPacketWatch()
    private(set) var helloAddresses: Set<IPAddress> = []
    /// The latest HELLO of each node, and the shortest time between two.
    private var hellos: [UInt32: (time: Int64, interval: Int64?, count: Int)] = [:]

    /// That of the node with the rarest HELLOs. The default is 5 s.
    var helloInterval: Int64 { hellos.values.filter { $0.count >= 2 }.compactMap(\.interval).max() ?? 5 * Span.second }
    package var shortestHelloInterval: Int64? { hellos.values.filter { $0.count >= 2 }.compactMap(\.interval).min() }
    /// The number of entries dropped from the lists that do not count their own omissions.
    package private(set) var omitted = 0
    private var kills: [UInt32: (by: UInt32, moment: Moment)] = [:]
    /// Negative VIEWACKs.
    package private(set) var dissents: [(node: UInt32, moment: Moment)] = []
    /// Reliable messages that were retransmitted because they were not acknowledged, by sender and receiver.
    package private(set) var repetitions: [Pair: (count: Int, first: Moment, last: Moment)] = [:]

    package struct Pair: Hashable {
        package var sender: UInt32
        /// 0 for a broadcast.
        package var receiver: UInt32
    }

    /// Which of `views` each node has.
    private var current: [UInt32: Int] = [:]
    /// The node that each announcement declared dead.
    private var announcements: [Announcement: UInt32] = [:]
    private var acknowledged: [UInt32: (generation: UInt32, nodes: Set<UInt32>)] = [:]
    private static let limit = 10_000
    private static let announcementLimit = 1024
    /// That of an entry in a node list (docs/protocol/cman-messages.md#node-lists).
    private static let memberState: UInt8 = 2
    /// The number of recent views that are searched for an identical one.
    private static let recentViews = 16

    package mutating func process(
        _ packet: Dissection,
        from node: UInt32,
        to receiver: UInt32?,
        _ activities: [UInt32: NodeDirectory.Activity],
        _ quorum: inout QuorumWatch
    ) {
        guard let cman = packet.facts.cman else { return }
        let now = Moment(packet)
        comeBack(node, now)
        strayVotes.process(cman, from: node, to: receiver, at: now)
        missedPackets.process(cman.header, from: node, to: receiver, isRepeated: packet.facts.repetition != nil)
        if let receiver, cman.header.acknowledgement != 0, !announcements.isEmpty,
            let gone = announcements[Announcement(sender: receiver, sequence: cman.header.acknowledgement)]
        {
            drop(gone, from: node, at: now)
        }
        if packet.facts.repetition != nil {
            switch cman.body {
            // These are repeated in a healthy transition (docs/protocol/cman.md#the-startack-delay), or go to a node
            // that has left.
            case .startAck, .masterView, .kill: return
            default: break
            }
            let pair = Pair(sender: node, receiver: UInt32(bitPattern: cman.header.targetID))
            guard repetitions[pair] != nil || repetitions.count < Self.limit else { return }
            let known = repetitions[pair]
            repetitions[pair] = ((known?.count ?? 0) + 1, known?.first ?? now, now)
            return
        }
        switch cman.body {
        case .kill:
            // A node that is no member has no id in the header.
            let target = cman.header.targetID > 0 ? UInt32(cman.header.targetID) : receiver ?? 0
            if kills.count < Self.limit { kills[target] = (node, now) }
        case .startTrans(let start):
            if transitions.all.last.map({ $0.end != nil }) ?? true {
                transitions.append(Transition(master: node, begin: now))
            }
            transitions.changeLast { $0.generation = max($0.generation, start.generation) }
            if acknowledged[node]?.generation != start.generation {
                acknowledged[node] = (start.generation, [])
                if elections.count < Self.limit {
                    elections.append(Election(master: node, reason: start.reason, moment: now))
                }
            }
        case .startAck(let answer):
            let master = UInt32(bitPattern: cman.header.targetID)
            if acknowledged[master]?.generation == answer.generation { acknowledged[master]?.nodes.insert(node) }
        case .masterView(let list), .joinConf(let list):
            // The capture may lack a member's STARTACK.
            let members = list.entries.filter { $0.state == Self.memberState }.map(\.nodeID)
            for member in members { noteMember(member, under: node) }
        case .endTrans(let end):
            transitions.changeLast { $0.end = $0.end ?? now }
            var members = (acknowledged[node]?.nodes ?? []).union([node])
            if end.newNodeID != 0 {
                members.insert(end.newNodeID)
                // A newcomer counts its packets from the beginning.
                announcements = announcements.filter { $0.key.sender != end.newNodeID && $0.value != end.newNodeID }
            }
            guard views.count < Self.limit, views.last?.generation != end.generation || views.last?.master != node
            else { return }
            let previous = current[node].map { views[$0].members } ?? []
            for member in members { current[member] = views.count }
            views.append(
                View(
                    members: members.sorted(),
                    holders: members,
                    previous: previous,
                    generation: end.generation,
                    master: node,
                    quorum: end.quorum,
                    votes: end.totalVotes,
                    moment: now,
                    newcomer: end.newNodeID == 0 ? nil : end.newNodeID
                )
            )
        case .nodeDown(let down):
            announce(down.nodeID, by: node, cman.header.sequence)
            drop(down.nodeID, from: node, at: now)
            depart(
                Departure(
                    node: down.nodeID,
                    by: node,
                    reason: down.reason,
                    moment: now,
                    lastPacket: activities[down.nodeID]?.last
                )
            )
        case .leave(let leave):
            current[node] = nil
            depart(Departure(node: node, by: node, reason: leave.reason, moment: now, lastPacket: now))
        case .viewAck(let answer):
            if answer.opinion == CmanJoinAnswer.ok.rawValue {
                noteMember(node, under: UInt32(bitPattern: cman.header.targetID))
            }
            if answer.opinion != CmanJoinAnswer.ok.rawValue, dissents.count < Self.limit {
                dissents.append((node, now))
            }
        case .data:
            // A master sends no data during a transition. Alone, it has nobody to send ENDTRANS to.
            transitions.changeLast { if $0.end == nil, $0.master == node { $0.end = now } }
        case .hello(let hello):
            noteHello(of: node, to: packet.content.destination, at: now.time)
            let state = QuorumWatch.State(isQuorate: hello.flags & 2 != 0, votes: 0, expected: 0)
            quorum.note(state, of: node, at: now)
            if hello.flags & CmanHello.masterFlag == 0 { noteGeneration(hello.generation, of: node, at: now) }
        default: break
        }
    }

    private mutating func noteMember(_ node: UInt32, under master: UInt32) {
        guard acknowledged[master]?.nodes.count ?? 0 < Self.announcementLimit, acknowledged.count < Self.limit
        else { return }
        acknowledged[master, default: (0, [])].nodes.insert(node)
    }

    /// An interval counts once it has recurred, because a transition adds HELLOs and a loss removes them.
    private mutating func noteHello(of node: UInt32, to address: IPAddress?, at time: Int64) {
        guard hellos.count < Self.announcementLimit else { return }
        if let address, helloAddresses.count < Self.announcementLimit { helloAddresses.insert(address) }
        guard let known = hellos[node] else { return hellos[node] = (time, nil, 0) }
        let interval = time - known.time
        let isSame = known.interval.map { abs(interval - $0) < $0 / 8 } ?? false
        let isSettled = known.count >= 2 || interval < Span.second / 5
        hellos[node] = (
            time, isSettled || isSame ? known.interval : interval,
            isSame ? known.count + 1 : isSettled ? known.count : 1
        )
    }

    /// The end of a transition raises the generation, which shows in every HELLO even if the capture lacks ENDTRANS.
    private mutating func noteGeneration(_ generation: UInt32, of node: UInt32, at now: Moment) {
        guard let open = transitions.all.last, open.end == nil, generation > open.generation,
            node == open.master || generation == open.generation + 1
        else { return }
        transitions.changeLast { $0.end = now }
    }

    /// Follows joins, which come from nodes that have no id yet.
    mutating func processJoin(_ packet: Dissection) {
        guard let body = packet.facts.cman?.body, let source = packet.content.source,
            let destination = packet.content.destination
        else { return }
        let now = Moment(packet)
        switch body {
        case .joinReq(let request):
            guard applications[source]?.requests.extend(to: now) == nil, applications.count < Self.limit else { return }
            applications[source] = Application(
                requests: Period(now),
                name: request.nodeName,
                configVersion: request.configVersion
            )
        case .joinAck(let answer):
            guard var application = applications.removeValue(forKey: destination) else { return }
            if answer.type == CmanJoinAnswer.nak.rawValue { application.refusal = now }
            if application.refusal != nil || application.isIgnored { refusals.append((destination, application)) }
        case .hello, .newCluster:
            // It has given up, and founds a cluster of its own.
            if let application = applications.removeValue(forKey: source), application.isIgnored {
                refusals.append((source, application))
            }
        default: break
        }
    }

    private mutating func announce(_ gone: UInt32, by sender: UInt32, _ sequence: UInt16) {
        if announcements.count >= Self.announcementLimit { announcements.removeAll() }
        announcements[Announcement(sender: sender, sequence: sequence)] = gone
    }

    /// `holder` no longer counts `node` among the members.
    private mutating func drop(_ node: UInt32, from holder: UInt32, at now: Moment) {
        strayVotes.note(that: holder, hasDropped: node)
        guard node != holder, let place = current[holder], views[place].members.contains(node), views.count < Self.limit
        else { return }
        var view = views[place]
        view.previous = view.members
        view.members.removeAll { $0 == node }
        view.holders = [holder]
        (view.isAgreed, view.newcomer) = (false, nil)
        view.moment = now
        // Other nodes that have learned of the death share the same view.
        let same = views.indices.suffix(Self.recentViews).last {
            views[$0].members == view.members && views[$0].generation == view.generation
        }
        if let same {
            views[same].holders.insert(holder)
        } else {
            views.append(view)
        }
        current[holder] = same ?? views.count - 1
    }

    private mutating func depart(_ departure: Departure) {
        // Every member reports a death to every other member, so count it once.
        if let known = departures.last(where: { $0.node == departure.node }), known.comeback == nil,
            departure.by != departure.node || known.by == known.node
        {
            return
        }
        var departure = departure
        if let kill = kills[departure.node],
            departure.moment.time - kill.moment.time < Threshold.killTakesEffect
        {
            departure.killer = kill.by
        }
        if departures.count < Self.limit { departures.append(departure) } else { omitted += 1 }
    }

    /// Records a packet from a node that had departed.
    private mutating func comeBack(_ node: UInt32, _ now: Moment) {
        guard let place = departures.lastIndex(where: { $0.node == node }), departures[place].comeback == nil,
            now.time - departures[place].moment.time > Threshold.lastAcknowledgement
        else { return }
        departures[place].comeback = now
    }
}

private enum Threshold {
    /// A cman cluster answers a request to join well within this time.
    static let ignoredJoin = 5 * Span.second
    /// A departure within this time of a KILL follows from it.
    static let killTakesEffect = 10 * Span.second
    /// A node that leaves still acknowledges messages for this long.
    static let lastAcknowledgement = Span.second
}
