import Captures
import ClusterLogs
import Crossing
import Dissection
import OutageLedger
import TotemWire
import WireFormat

/// Follows a cluster through a capture, packet by packet, and finally reports what happened to it. Memory use grows
/// with the number of changes, not with the number of packets.
public struct CaptureAnalysis {
    /// The parts of a packet that the analysis needs. `PacketDissector.interest` must include them.
    public static let interest: Interest = [.message, .origin, .carried, .text, .facts, .payloads]

    package private(set) var nodes = NodeDirectory()
    package private(set) var traffic = TrafficWatch()
    package private(set) var network = NetworkWatch()
    package private(set) var tokens = TokenWatch()
    package private(set) var rotations = RotationWatch()
    package private(set) var membership = MembershipWatch()
    package private(set) var links = LinkWatch()
    package private(set) var messages = MessageWatch()
    package private(set) var quorum = QuorumWatch()
    package private(set) var fencing = FencingWatch()
    package private(set) var legacy = LegacyWatch()
    package private(set) var connections = ConnectionWatch()
    /// Nil in an analysis that only counts packets.
    private var bridgeWatch: BridgeWatch?
    package private(set) var places: PlaceWatch
    package private(set) var sight: SightWatch
    private(set) var clocks: ClockWatch
    private(set) var identities = IdentityWatch()
    private var unusualPorts = UnusualPortWatch()
    package private(set) var recording = RecordingWatch()
    /// Chart data for the HTML page; nil unless a page was requested.
    package private(set) var history: ActivityHistory?
    package private(set) var excerpt: PacketExcerpt?

    /// The logs of the nodes, on the clock of the packets.
    public var log = ClusterLog()
    /// The relevant settings of corosync.conf.
    public var cluster: ClusterDescription?
    /// The `ClusterDescription.settings` of the hosts of `log`, by name.
    public var configured: [String: [String: String]] = [:]
    /// The hosts that recorded, by node id, name or address, where the packets do not show it.
    public var recordedOn: [String] = []
    /// Whether reports give local time beside UTC.
    public var usesLocalTime = false
    /// Whether reports omit the content of the ring's messages, and the log lines that are only quoted.
    public var hidesContent = false

    /// Which log lines a report lists.
    public var timelineFilter = TimelineFilter()
    /// Whether a report has the reasons behind each finding.
    public var explains = false
    /// If false, no rule for causes applies, and the findings are only what stayed down.
    public var namesCauses = true

    /// For each input, all its files and the steps of its clock that were undone.
    package var files: [[String]]
    package var clockSteps: [[ClockStep]] = []
    /// For each input, when those of its files end that another one follows.
    package var seams: [[Int64]] = []
    /// The capture points, by the name of their first file.
    package let inputs: [String]
    /// The nanoseconds added to the times of each input; nil for an input that shares no packet with the others.
    package let clockOffsets: [Int64?]
    /// The captures that an earlier pass has found to be misleading beside the others.
    private(set) var filteredInputs: [Int: Blindness] = [:]

    /// An analysis of the captures at `inputs`, which are merged by time. `clockOffsets` come from `ClockAlignment`.
    /// `appendPage` requires `keepsPackets`.
    public init(inputs: [String], clockOffsets: [Int64?] = [], keepsPackets: Bool = false) {
        self.inputs = inputs
        files = inputs.map { [$0] }
        self.clockOffsets = clockOffsets
        bridgeWatch = BridgeWatch(clockOffsets: clockOffsets)
        places = PlaceWatch(places: inputs.count)
        sight = SightWatch(inputs: inputs.count)
        clocks = ClockWatch(inputs: inputs.count)
        if keepsPackets {
            history = ActivityHistory()
            excerpt = PacketExcerpt()
        }
    }

    /// An analysis of the same cluster without any packets or logs.
    package var withoutEvidence: CaptureAnalysis {
        var blank = CaptureAnalysis(inputs: inputs, clockOffsets: clockOffsets)
        blank.bridgeWatch = nil
        blank.cluster = cluster
        blank.configured = configured
        blank.recordedOn = recordedOn
        blank.filteredInputs = filteredInputs
        return blank
    }

    /// Sets aside the captures in which `earlier` has found only one direction, if there are others. Their packets
    /// would seem to have arrived. Those of another time are set aside too. Returns whether there are any; call it
    /// before the first packet.
    public mutating func setAsideFilteredInputs(of earlier: CaptureAnalysis) -> Bool {
        guard inputs.count > 1 else { return false }
        let roster = Roster(earlier)
        filteredInputs = roster.isBlind ? [:] : roster.blindInputs.filter(\.value.isOfOneDirection)
        filteredInputs.merge(roster.inputsOfOtherTimes(earlier)) { known, _ in known }
        return !filteredInputs.isEmpty
    }

    /// Whether the packets of a capture are to be dissected and processed.
    public func uses(input: Int) -> Bool { filteredInputs.isEmpty || filteredInputs[input] == nil }

    /// Nil unless the capture has a bridge. Read it after the last packet.
    package var bridge: BridgeWatch? { bridgeWatch?.result }

    var isBridged: Bool { bridgeWatch?.check.isBridged ?? false }

    /// Adds what bridge.yaml says. Call it before the first packet.
    package mutating func describeBridge(_ description: BridgeDescription) {
        bridgeWatch = BridgeWatch(description, clockOffsets: clockOffsets)
    }

    /// Aligns `log` with the clock of the packets. Call it after the last packet.
    public mutating func alignLog() {
        guard !log.events.isEmpty, let first = recording.first, let last = recording.last else { return }
        let roster = Roster(self)
        let recorder = log.hosts.first { $0.node.map(Host.node) == roster.vantages.first ?? nil && $0.node != nil }
        log.align(
            withCapturedRings: ringTimes,
            recorder: recorder?.name,
            period: first.time...max(first.time, last.time)
        )
        let offset = LogOffset(self, roster)
        if let ahead = offset.ahead {
            log.remarks.removeAll { $0.hasPrefix(LogOffset.uncompared) }
            log.move(by: ahead, "the lost links and the starts in both")
        }
    }

    /// No packet may follow.
    mutating func finishPackets() { places.finish() }

    /// Returns and resets the longest token hold times since the last call.
    package mutating func removeLongestHolds() -> [TokenWatch.Holder: (duration: Int64, frame: Int)] {
        tokens.removeLongest()
    }

    /// When each ring was first used. These times align the logs with the packets.
    public var ringTimes: [(representative: UInt32, sequence: UInt64, time: Int64)] {
        membership.changes.all.map { ($0.ring.representative, $0.ring.sequence, $0.moment.time) }
    }

    /// The entries of `recordedOn` that name no known host, or have no capture.
    public var unknownRecorders: [String] {
        guard !recordedOn.isEmpty else { return [] }
        let roster = Roster(self)
        return recordedOn.prefix(inputs.count).filter {
            roster.host(called: $0).flatMap { roster.addresses[$0] } == nil
        }
            + recordedOn.dropFirst(inputs.count)
    }

    /// Processes the next packet. Given its `frame`, link-layer headers, ARP and ICMP are analysed too.
    public mutating func process(_ packet: Dissection, frame: CapturedPacket? = nil) {
        var kind = PacketKind(packet)
        let content = packet.content
        // A node with an unusual port, which the decoder cannot know.
        if kind == .foreign, content.kind == .datagram, content.sourcePort == content.destinationPort,
            content.sourcePort >= 1024,
            packet.message.isEqual(to: "unknown"), traffic.knows(content.source), traffic.knows(content.destination),
            traffic[content.source]?.profile.map({ $0.port == content.destinationPort }) ?? true,
            traffic[content.destination]?.profile?.port == content.destinationPort || unusualPorts.accepts(content)
        {
            kind = .unreadable
        }
        recording.process(packet, kind)
        sight.processFrame(packet, frame)
        clocks.process(packet, kind)
        bridgeWatch?.process(packet, frame: frame)
        if let frame { processNetwork(packet, frame, isCluster: kind != .foreign) }
        guard kind != .foreign, let source = content.source, let destination = content.destination else { return }
        let route = TrafficWatch.Route(source: source, destination: destination)
        let isNewToItsCapture = places.process(packet, route)
        let isOfRing = kind != .cman && !source.isLoopback && !isOfRelay(packet, kind)
        // A packet that was captured twice counts once, but each capture times it.
        let isFirst = packet.earlierRecording == nil
        let mayBePing = isOfRing && (isFirst ? traffic.process(packet, kind, route) : traffic.mayBePing(packet, kind))
        if isFirst, kind == .cman { legacy.processJoin(packet) }
        let isReadable = kind != .unreadable && !packet.hidesContent(kind)
        let node = isReadable && !packet.repeatsContent ? nodes.process(packet, kind) : nil
        if kind == .join, !isReadable, isFirst, let sender = nodes[source] { membership.forgetProposal(of: sender) }
        var isLongHold = false
        if isNewToItsCapture {
            let isData = kind == .token || kind == .unreadable && !mayBePing && traffic.isData(packet)
            sight.process(packet, kind, route, isData: isData)
            if mayBePing {
                for trip in links.processProbe(packet, route) { history?.process(packet, trip.link, trip.delay) }
            } else if isReadable, kind == .token {
                isLongHold = timeToken(packet) ?? 0 >= TokenWatch.longHolding
            } else if isReadable {
                timePing(packet, kind, route)
            }
        }
        if let node {
            processContent(packet, kind, from: node, isLongHold: isLongHold)
        } else if isLongHold {
            keep(packet, kind, isRemarkable: true)
        } else if kind == .token, !isReadable, inputs.count == 1 {
            rotations.loseSight()
        }
    }

    private mutating func timeToken(_ packet: Dissection) -> Int64? {
        guard let node = nodes[packet.content.source] ?? packet.node,
            let hold = tokens.time(packet, from: node, to: nodes[packet.content.destination])
        else { return nil }
        history?.process(packet, heldBy: node, for: hold)
        return hold
    }

    private mutating func timePing(_ packet: Dissection, _ kind: PacketKind, _ route: TrafficWatch.Route) {
        switch kind {
        case .ping:
            let link = LinkWatch.Link(input: packet.input, from: route.source, to: route.destination)
            links.processPing(on: link, number: packet.facts.link, clock: packet.facts.pingTime, at: Moment(packet))
        case .pong:
            let link = LinkWatch.Link(input: packet.input, from: route.destination, to: route.source)
            if let delay = links.processPong(on: link, clock: packet.facts.pingTime, at: Moment(packet)) {
                history?.process(packet, link, delay)
            }
        default: break
        }
    }

    private mutating func processContent(_ packet: Dissection, _ kind: PacketKind, from node: UInt32, isLongHold: Bool)
    {
        let receiver = nodes[packet.content.destination]
        switch kind {
        case .cman:
            history?.process(packet, from: node)
            keep(
                packet,
                kind,
                isRemarkable: !packet.message.isOne(of: "hello", "ack") || packet.facts.repetition != nil
            )
            legacy.process(packet, from: node, to: receiver, nodes.activities, &quorum)
        case .ping:
            identities.process(packet, node)
            keep(packet, kind, isRemarkable: false)
        case .pong: keep(packet, kind, isRemarkable: false)
        default:
            // Copies over other links add nothing about the ring. But passive rings alternate, even for a resent token.
            if packet.facts.repetition?.kind != .copy || kind == .token && tokens.isResent(packet, to: receiver) {
                processTotem(packet, kind, from: node, isLongHold: isLongHold)
            }
        }
    }

    /// Without the key, relay keepalives appear as unreadable packets from hosts whose ring is readable on another
    /// port.
    private func isOfRelay(_ packet: Dissection, _ kind: PacketKind) -> Bool {
        guard kind == .unreadable, recording.clusterPackets > 0, let profile = traffic[packet.content.source]?.profile
        else { return false }
        return profile.protection != .unreadable && profile.port != packet.content.destinationPort
    }

    private mutating func processNetwork(_ packet: Dissection, _ frame: CapturedPacket, isCluster: Bool) {
        network.processFrame(packet, frame, isCluster: isCluster)
        if packet.content.kind == .segment {
            network.processSegment(packet)
            connections.processSegment(packet)
        }
        guard packet.content.kind == .icmp, let message = ICMPMessage(packet.content, in: frame),
            let route = network.process(message, packet, traffic)
        else { return }
        if message.failure == .portUnreachable, packet.content.source == route.destination {
            network.processRefusal(packet, frame, by: route.destination)
        }
        // A packet whose receiver does not answer ARP never leaves, so only the error shows that it was sent.
        if message.destinationPort != ClusterPorts.cman { traffic.flow(route, at: Moment(packet)) }
        keep(packet, .foreign, isRemarkable: true)
    }

    private mutating func processTotem(_ packet: Dissection, _ kind: PacketKind, from node: UInt32, isLongHold: Bool) {
        membership.process(packet, kind, from: node, nodes.activities)
        let isRemarkable = isLongHold || packet.facts.repetition != nil || kind == .join || kind == .commitToken
        switch kind {
        case .token:
            if let rotation = tokens.process(packet, from: node, to: nodes[packet.content.destination]) {
                history?.process(packet, rotation: rotation)
            }
            rotations.processToken(packet, from: node)
        case .mcast:
            messages.process(packet, from: packet.node ?? node)
            history?.process(packet, from: packet.node ?? node)
            if !packet.carries.isEmpty {
                quorum.process(packet)
                fencing.process(packet)
            }
        case .join:
            if packet.facts.isLeave { rotations.loseSight() } else { rotations.processJoin(at: Moment(packet)) }
            identities.process(packet, node)
        case .mergeDetect:
            identities.process(packet, node)
            rotations.processMergeDetect(packet)
        case .holdCancel: rotations.processHoldCancel(at: Moment(packet))
        default: break
        }
        keep(packet, kind, isRemarkable: isRemarkable)
    }

    private mutating func keep(_ packet: Dissection, _ kind: PacketKind, isRemarkable: Bool) {
        let showsDetail = !hidesContent || (kind != .mcast && kind != .cman)
        excerpt?.process(packet, isRemarkable: isRemarkable, showsDetail: showsDetail)
    }
}

/// Notices when two hosts use one node id.
struct IdentityWatch {
    private struct Place: Hashable {
        var node: UInt32
        /// Redundant rings and links have networks or ports of their own, and a node has one address for each.
        var destination: IPAddress?
        var port: UInt16
    }

    /// Two addresses that alternately send packets with one node id.
    struct Conflict {
        var node: UInt32
        var first: IPAddress
        var second: IPAddress
        var turns = 0
        var begin: Moment
        var last: Moment
    }

    private var addresses: [Place: IPAddress] = [:]
    private(set) var conflicts: [UInt32: Conflict] = [:]
    private static let limit = 16_384

    mutating func process(_ packet: Dissection, _ node: UInt32) {
        guard let source = packet.content.source, packet.dialect != .totem2005, packet.node == node else { return }
        let place = Place(node: node, destination: packet.content.destination, port: packet.content.destinationPort)
        guard let known = addresses[place] else {
            if addresses.count < Self.limit { addresses[place] = source }
            return
        }
        guard known != source, known.family == source.family else { return }
        addresses[place] = source
        let now = Moment(packet)
        var conflict = conflicts[node] ?? Conflict(node: node, first: known, second: source, begin: now, last: now)
        conflict.turns += 1
        conflict.last = now
        conflicts[node] = conflict
    }
}

/// Statistics about the capture itself.
package struct RecordingWatch {
    package private(set) var packets = 0
    package private(set) var first: Moment?
    package private(set) var last: Moment?
    package private(set) var clusterPackets = 0
    package private(set) var dlmPackets = 0
    package private(set) var encrypted = 0
    package private(set) var firstEncrypted: Int?
    package private(set) var cut = 0
    package private(set) var firstCut: Int?
    /// The latest token that was truncated before its numbers.
    package private(set) var lastCutToken: Moment?
    package private(set) var dialects: [Dialect: Int] = [:]
    package private(set) var decodability = Decodability()
    private var hasToken = false

    /// Whether the packets would show a broken ring even if it were healthy.
    package var hidesRing: Bool { decodability.warning != nil && !hasToken }

    private static let dlmPort: UInt16 = 21064

    package mutating func process(_ packet: Dissection, _ kind: PacketKind) {
        packets += 1
        decodability.count(packet)
        if kind == .token, packet.problems.isEmpty { hasToken = true }
        let now = Moment(packet)
        if first == nil { first = now }
        if now.time >= last?.time ?? 0 { last = now }
        if kind == .unreadable {
            encrypted += 1
            if firstEncrypted == nil { firstEncrypted = packet.frame }
        } else if let dialect = packet.dialect {
            clusterPackets += 1
            dialects[dialect, default: 0] += 1
        } else if packet.content.kind != .datagram,
            packet.content.destinationPort == Self.dlmPort || packet.content.sourcePort == Self.dlmPort
        {
            dlmPackets += 1
        }
        if kind == .token, packet.hidesContent(kind) { lastCutToken = now }
        if packet.dialect != nil || kind == .unreadable, packet.frameLength.recorded < packet.frameLength.original {
            cut += 1
            if firstCut == nil { firstCut = packet.frame }
        }
    }
}
