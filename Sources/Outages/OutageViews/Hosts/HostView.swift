import Captures
import Dissection
import OutageLedger
import WireFormat

/// One capture in terms of hosts: where and when it recorded, and who sent to whom.
struct HostView {
    private struct Key: Hashable {
        var from: Host
        /// Nil for multicast and broadcast.
        var to: Host?
    }

    enum Packets {
        case all, unicast, multicast, tokens, withoutTokens
    }

    let input: Int
    /// Nil if it is not known to be the traffic of one host.
    let host: Host?
    let capture: SightWatch.Capture
    /// When it recorded. An absence of packets is evidence only within these times.
    let coverage: [Period]
    /// When a file ended that another one follows.
    let seams: [Int64]
    /// Whether its clock was compared with those of the other captures.
    let isAligned: Bool
    /// The links on which it has any packet.
    private(set) var links: Set<Int> = []
    /// The hosts that it has packets from or to.
    private(set) var hosts: Set<Host> = []
    private var routes: [Key: [(link: Int, sent: SightWatch.Sent)]] = [:]

    /// A running cluster sends a packet within `pulse`, and a host that is cut off finds that out within `patience`.
    init(_ input: Int, _ analysis: CaptureAnalysis, _ roster: Roster, pulse: Int64, patience: Int64) {
        self.input = input
        host = roster.vantages[input]
        capture = analysis.sight.captures[input]
        let seams = input < analysis.seams.count ? analysis.seams[input] : []
        self.seams = seams
        // A host without a carrier records only the errors of its own kernel, and those come seconds apart.
        let errors = analysis.network.icmpErrors.filter { [host] in
            $0.key.reporter == $0.key.source && roster[$0.key.source] == host
        }
        .flatMap(\.value.all).joined(within: 0)
        coverage = capture.frames.all.joined(within: 2 * pulse).runs { run, next in
            let end = run[run.count - 1].last.time
            return next.first.time - end <= patience && !seams.contains(end)
                && !errors.overlapping(next.first.time, next.first.time + pulse).isEmpty
        }.flatMap { $0.joined(within: patience) }
        isAligned = input >= analysis.clockOffsets.count || analysis.clockOffsets[input] != nil
        for (route, sent) in Array(capture.routes) + Array(capture.otherRoutes) where !route.source.isLoopback {
            let key = Key(
                from: roster[route.source],
                to: analysis.isGroup(route.destination) ? nil : roster[route.destination]
            )
            let link = roster.link(of: route.source)
            routes[key, default: []].append((link, sent))
            links.insert(link)
            hosts.formUnion([key.from, key.to ?? key.from])
        }
    }

    /// Whether the packets between two hosts pass its place.
    func sees(_ one: Host, _ other: Host) -> Bool {
        guard host == nil else { return host == one || host == other }
        // A mirror may have only some of the ports.
        return [
            Key(from: one, to: other), Key(from: other, to: one), Key(from: one, to: nil), Key(from: other, to: nil),
        ]
        .contains { routes[$0] != nil }
    }

    func packets(_ kind: Packets = .all, from: Host, to: Host, on links: Set<Int>? = nil) -> Spells {
        let unicast = kind == .multicast ? [] : routes[Key(from: from, to: to)] ?? []
        let multicast = kind == .unicast || kind == .tokens ? [] : routes[Key(from: from, to: nil)] ?? []
        var parts: [Spells] = []
        for (link, sent) in unicast + multicast where links?.contains(link) ?? true {
            if kind != .withoutTokens, !sent.tokens.all.isEmpty { parts.append(sent.tokens) }
            if kind != .tokens, !sent.others.all.isEmpty { parts.append(sent.others) }
        }
        return Spells(merging: parts)
    }

    /// All that a host sent.
    func packets(from host: Host) -> Spells {
        Spells(
            merging: routes.filter { $0.key.from == host }.values.joined().flatMap { [$0.sent.tokens, $0.sent.others] }
        )
    }

    /// The times between two of its files, if one is missing there.
    var holes: [(from: Moment, until: Moment)] {
        zip(coverage, coverage.dropFirst()).map { ($0.last, $1.first) }.filter { seams.contains($0.0.time) }
    }

    func covers(_ from: Int64, _ until: Int64) -> Bool {
        coverage.overlapping(from, until).contains { $0.first.time <= from && $0.last.time >= until }
    }
}

extension CaptureAnalysis {
    /// Kernel cman sends to the broadcast address of its network, whose length is not known.
    func isGroup(_ address: IPAddress) -> Bool {
        address.isMulticastOrBroadcast || legacy.helloAddresses.contains(address) && nodes[address] == nil
    }
}

/// The captures of an input, and what all readers of them need.
struct HostViews {
    let analysis: CaptureAnalysis
    let roster: Roster
    let wording: Wording
    let timeouts: Timeouts
    let transport: Ledger.Transport?
    let all: [HostView]
    /// The interval of knet's pings or of cman's HELLOs. Without those, an idle ring passes its token as often.
    let pulse: Int64
    /// When any of them recorded.
    let coverage: [Period]
    let pings: [TrafficWatch.Route: LinkWatch.Counts]
    /// When each host kept sending joins, as it does while it waits for a node.
    let gatherings: [Host: [Period]]
    /// When each host sent, in any capture.
    let sending: [Host: Spells]
    private let icmpErrors: [Host: [(key: NetworkWatch.ICMPError, value: Bounded<Period>)]]

    init(_ analysis: CaptureAnalysis, _ roster: Roster, _ wording: Wording, _ timeouts: Timeouts) {
        self.analysis = analysis
        self.roster = roster
        self.wording = wording
        self.timeouts = timeouts
        transport = analysis.transport
        pings = analysis.usesKnet ? analysis.usableLinks(roster) : [:]
        let intervals = pings.values.filter { $0.intervals.count > 2 }.map {
            $0.intervals.sorted()[$0.intervals.count / 2]
        }
        let pulse =
            switch transport {
            case .knet:
                max(
                    timeouts.token / 4,
                    min(intervals.sorted().dropFirst(intervals.count / 2).first ?? 0, timeouts.pause)
                )
            case .cman: analysis.legacy.helloInterval
            case .udp, .udpu, nil: timeouts.idleRotation / 2
            }
        self.pulse = pulse
        all = roster.wholeInputs.map {
            HostView($0, analysis, roster, pulse: pulse, patience: timeouts.token + 2 * HostTime.arpRound)
        }
        coverage = all.flatMap(\.coverage).joined(within: 0)
        gatherings = Dictionary(grouping: analysis.traffic.senders) { roster[$0.address] }.mapValues {
            $0.flatMap(\.gatherings.all).joined(within: 0).filter { $0.duration >= TrafficWatch.longGathering }
        }
        let views = all
        sending = Dictionary(
            uniqueKeysWithValues: Set(views.flatMap(\.hosts)).sorted().prefix(Self.hostLimit).map { host in
                (host, Spells(merging: views.map { $0.packets(from: host) }))
            }
        )
        icmpErrors = Dictionary(grouping: analysis.network.icmpErrors) { roster[$0.key.destination] }
    }

    /// PROCESSOR_COUNT_MAX of corosync.
    private static let hostLimit = 384

    var members: [Host] { Array(roster.members.filter { !$0.isName }.sorted().prefix(Self.hostLimit)) }

    var isReadable: Bool {
        analysis.tokens.count > 0 || transport == .cman
            || analysis.recording.clusterPackets > 0 && analysis.recording.encrypted == 0 && analysis.recording.cut == 0
    }

    /// Whether a running node keeps sending to all others.
    var hasHeartbeat: Bool { transport == .knet || transport == .cman }

    /// Two heartbeats in a row can be lost by chance, and one can be late.
    var longestPause: Int64 { max(pulse / 2 * 7, 1400 * Span.millisecond) }

    /// The ICMP errors for packets to a host.
    func errors(_ failure: ICMPMessage.Failure, about host: Host, sentBy sender: Host? = nil) -> [Period] {
        (icmpErrors[host] ?? []).filter { error, _ in
            guard error.failure == failure, sender ?? roster[error.source] == roster[error.source] else { return false }
            // A port that the host does not use says nothing about its daemon.
            let port = analysis.traffic[error.destination]?.profile?.port
            return failure != .portUnreachable || port ?? error.port == error.port
        }
        .flatMap(\.value.all).joined(within: 0)
    }
}
