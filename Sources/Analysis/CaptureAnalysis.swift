import Captures
import Dissection
import TotemWire
import WireFormat

/// Follows a cluster through a recording, packet by packet, and says at the end what happened to it. What it remembers is bounded by what
/// changed, not by the number of packets.
public struct CaptureAnalysis {
    /// What of packets it looks at; `PacketDissector.interest` has to have it.
    public static let interest: Interest = [.message, .origin, .carried, .text, .facts]

    private(set) var nodes = NodeDirectory()
    private(set) var tokens = TokenWatch()
    private(set) var membership = MembershipWatch()
    private(set) var links = LinkWatch()
    private(set) var messages = MessageWatch()
    private(set) var quorum = QuorumWatch()
    private(set) var fencing = FencingWatch()
    private(set) var legacy = LegacyWatch()
    private(set) var places: PlaceWatch
    private(set) var identities = IdentityWatch()
    private(set) var recording = RecordingWatch()
    /// What a page shows beside the findings; nil when none is wanted.
    private(set) var history: ActivityHistory?
    private(set) var excerpt: PacketExcerpt?

    /// The recorded places, by the names of their files.
    let inputs: [String]
    /// What was added to the times of each, in nanoseconds; nil for one that has no packet in common with the others.
    let clockOffsets: [Int64?]

    /// An analysis of what was recorded at `inputs`, of which several are merged by time; `clockOffsets` are those of `ClockAlignment`.
    /// `appendPage` needs one that `keepsPackets`.
    public init(inputs: [String], clockOffsets: [Int64?] = [], keepsPackets: Bool = false) {
        self.inputs = inputs
        self.clockOffsets = clockOffsets
        places = PlaceWatch(places: inputs.count)
        if keepsPackets { (history, excerpt) = (ActivityHistory(), PacketExcerpt()) }
    }

    /// The longest time that a node had the token since the last call.
    mutating func takeLongestHolding() -> (duration: Int64, node: UInt32, frame: Int)? { tokens.takeLongest() }

    /// Takes the next packet; `message` is what it says when it is one of ICMP.
    public mutating func take(_ packet: Dissection, _ message: ICMPMessage? = nil) {
        recording.take(packet)
        if let message {
            if message.failure != nil { excerpt?.take(packet, isRemarkable: true) }
            return links.take(message, packet)
        }
        guard packet.dialect != nil else { return }
        places.take(packet)
        // What was recorded twice happened once.
        guard packet.earlierRecording == nil, let node = nodes.take(packet) else { return }
        if packet.dialect?.generation == nil {
            history?.take(packet, from: node)
            excerpt?.take(packet, isRemarkable: !packet.message.isOne(of: "hello", "ack") || packet.facts.repetition != nil)
            return legacy.take(packet, from: node, to: nodes[packet.content.destination], nodes.activities, &quorum)
        }
        identities.take(packet, node)
        if packet.message.isOne(of: "ping", "pong") {
            membership.takeSign(packet, of: node)
            excerpt?.take(packet, isRemarkable: false)
        }
        if packet.message.isOne(of: "ping") {
            links.takePing(packet, from: node)
        } else if packet.message.isOne(of: "pong") {
            let delay = links.takePong(packet, from: node, to: nodes[packet.content.destination])
            if let delay { nodes.takePong(of: node, at: Moment(packet), after: delay) }
        } else {
            // knet's copies over other links say nothing new of the ring.
            if packet.facts.repetition?.kind == .copy { return }
            membership.take(packet, from: node, nodes.activities, &tokens)
            if packet.message.isOne(of: "token") {
                tokens.take(packet, from: node, to: nodes[packet.content.destination], nodes.activities[node])
                history?.take(packet, from: node, holding: tokens.newest.holding, rotation: tokens.newest.rotation)
            } else if packet.message.isOne(of: "mcast") {
                messages.take(packet, from: packet.node ?? node)
                history?.take(packet, from: packet.node ?? node)
                if !packet.carries.isEmpty {
                    quorum.take(packet)
                    fencing.take(packet)
                }
            }
            if excerpt != nil {
                let isRemarkable = isRemarkable(packet)
                excerpt?.take(packet, isRemarkable: isRemarkable)
            }
        }
    }

    /// Whether a packet of Totem shows that something happens, and is not one of thousands.
    private func isRemarkable(_ packet: Dissection) -> Bool {
        if packet.message.isOne(of: "token") {
            return packet.facts.repetition != nil || tokens.newest.holding.map { $0 >= TokenWatch.longHolding } == true
        }
        return packet.facts.repetition != nil || packet.message.isOne(of: "join", "commit-token")
    }
}

/// Notices when two hosts use one node id.
struct IdentityWatch {
    private struct Place: Hashable {
        var node: UInt32
        /// Redundant rings and links have ports of their own, so that a node has one address for each.
        var port: UInt16
    }

    /// Two addresses that packets of one node come from by turns.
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

    mutating func take(_ packet: Dissection, _ node: UInt32) {
        // Only what names its sender itself counts.
        guard let source = packet.content.source, packet.dialect != .totem2005,
            packet.message.isOne(of: "join", "merge-detect", "ping"), packet.node == node
        else { return }
        let place = Place(node: node, port: packet.content.destinationPort)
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

/// What the recording itself is like.
struct RecordingWatch {
    private(set) var packets = 0
    private(set) var first: Moment?
    private(set) var last: Moment?
    private(set) var clusterPackets = 0
    private(set) var encrypted = 0
    private(set) var firstEncrypted: Int?
    private(set) var cut = 0
    private(set) var firstCut: Int?
    private(set) var dialects: [Dialect: Int] = [:]

    mutating func take(_ packet: Dissection) {
        packets += 1
        let now = Moment(packet)
        if first == nil { first = now }
        last = now
        if packet.message.isOne(of: "encrypted") {
            encrypted += 1
            if firstEncrypted == nil { firstEncrypted = packet.frame }
        } else if let dialect = packet.dialect {
            clusterPackets += 1
            dialects[dialect, default: 0] += 1
        }
        if packet.dialect != nil, packet.frameLength.recorded < packet.frameLength.original {
            cut += 1
            if firstCut == nil { firstCut = packet.frame }
        }
    }
}
