import Captures
import Dissection
import WireFormat

/// Follows the links between nodes: knet's pings and their answers, and what ICMP says about packets that did not arrive.
struct LinkWatch {
    /// One direction of a link of knet: pings of one node to another, and the pongs that came back.
    struct Link: Hashable {
        var from: UInt32
        var to: IPAddress
        var number: UInt8
    }

    /// A time in which pings had no answer.
    struct Silence {
        var first: Moment
        var last: Moment
        var pings: Int
        /// The pong that ended it; nil when none came any more.
        var end: Moment?
    }

    struct Counts {
        /// The node that answers, when it has.
        var answerer: UInt32?
        var pings = 0
        var pongs = 0
        /// From ping to pong where they were recorded, in nanoseconds.
        var shortest = Int64.max
        var longest: Int64 = 0
        var longestFrame = 0
        var total: Int64 = 0
        var silences: [Silence] = []
        fileprivate var silence: Silence?
        /// The last pings and when they were recorded.
        fileprivate var outstanding: [(clock: UInt64, moment: Moment)] = []

        /// Silences, with one that has no end.
        var allSilences: [Silence] { silences + (silence.map { $0.pings >= LinkWatch.silentPings ? [$0] : [] } ?? []) }
    }

    /// What ICMP says of packets between two places.
    struct Complaint: Hashable {
        var failure: ICMPMessage.Failure
        /// Who says it.
        var reporter: IPAddress
        /// Whose packet it is about, and whom that was for.
        var source: IPAddress
        var destination: IPAddress
        var port: UInt16
    }

    struct ComplaintCounts {
        var count = 0
        var first: Moment
        var last: Moment
        var pathMTU: Int?
    }

    private(set) var links: [Link: Counts] = [:]
    private(set) var complaints: [Complaint: ComplaintCounts] = [:]

    private static let limit = 16_384
    private static let silenceLimit = 256
    private static let outstandingLimit = 8
    /// A single ping gets lost now and then.
    static let silentPings = 3

    mutating func takePing(_ packet: Dissection, from node: UInt32) {
        guard let destination = packet.content.destination else { return }
        let link = Link(from: node, to: destination, number: packet.facts.link)
        guard links[link] != nil || links.count < Self.limit else { return }
        let now = Moment(packet)
        // Taken out, so that its lists are not copied.
        var counts = links.removeValue(forKey: link) ?? Counts()
        defer { links[link] = counts }
        counts.pings += 1
        if counts.outstanding.count >= Self.outstandingLimit { counts.outstanding.removeFirst() }
        counts.outstanding.append((packet.facts.pingTime, now))
        if counts.silence == nil { counts.silence = Silence(first: now, last: now, pings: 0) }
        counts.silence?.pings += 1
        counts.silence?.last = now
    }

    /// Takes an answer, and says by how much it took longer than the fastest one of its link, when its ping was recorded.
    mutating func takePong(_ packet: Dissection, from node: UInt32, to receiver: UInt32?) -> Int64? {
        guard let receiver, let source = packet.content.source else { return nil }
        let link = Link(from: receiver, to: source, number: packet.facts.link)
        guard var counts = links.removeValue(forKey: link) else { return nil }
        defer { links[link] = counts }
        let now = Moment(packet)
        counts.answerer = node
        guard let place = counts.outstanding.firstIndex(where: { $0.clock == packet.facts.pingTime }) else { return nil }
        let delay = now.time - counts.outstanding[place].moment.time
        counts.outstanding.removeFirst(place + 1)
        counts.pongs += 1
        counts.shortest = min(counts.shortest, delay)
        counts.total += delay
        if delay > counts.longest { (counts.longest, counts.longestFrame) = (delay, now.frame) }
        if var silence = counts.silence, silence.pings > Self.silentPings, counts.silences.count < Self.silenceLimit {
            silence.end = now
            counts.silences.append(silence)
        }
        counts.silence = nil
        return delay - counts.shortest
    }

    mutating func take(_ message: ICMPMessage, _ packet: Dissection) {
        guard let failure = message.failure, let reporter = packet.content.source, let source = message.source,
            let destination = message.destination
        else { return }
        let complaint = Complaint(
            failure: failure,
            reporter: reporter,
            source: source,
            destination: destination,
            port: message.destinationPort ?? 0
        )
        guard complaints[complaint] != nil || complaints.count < Self.limit else { return }
        let now = Moment(packet)
        var counts = complaints[complaint] ?? ComplaintCounts(first: now, last: now)
        counts.count += 1
        counts.last = now
        counts.pathMTU = message.pathMTU ?? counts.pathMTU
        complaints[complaint] = counts
    }
}
