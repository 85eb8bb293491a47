import Captures
import Dissection
import OutageLedger
import WireFormat

/// Compares captures of the same traffic from several points. A packet is lost only if the sender's capture has it, and
/// the receiver's capture would have had it.
package struct PlaceWatch {
    /// Packets from one address to another, as seen at one capture point.
    package struct Flow: Hashable {
        package var place: Int
        package var route: TrafficWatch.Route
        /// Large packets are counted apart, because a wrong MTU loses only those.
        var isLarge: Bool
    }

    /// The times from one capture point to another, in nanoseconds. They include the error of the clocks' alignment.
    package struct Delays {
        package var shortest = Int64.max
        var shortestFrame = 0
        package var longest = Int64.min
        package var longestFrame = 0

        var reversed: Delays {
            Delays(shortest: -longest, shortestFrame: longestFrame, longest: -shortest, longestFrame: shortestFrame)
        }

        package mutating func add(_ delay: Int64, frame: Int) {
            if delay < shortest { (shortest, shortestFrame) = (delay, frame) }
            if delay > longest { (longest, longestFrame) = (delay, frame) }
        }
    }

    /// The packets of a flow so far.
    package struct Tally {
        package private(set) var count = 0
        package private(set) var last: Int64 = 0
        /// The counts at some earlier times, thinned out evenly.
        private var marks: [(time: Int64, count: Int)] = []
        private var spacing = 100 * Span.millisecond

        private static let markLimit = 64

        /// Returns the number of the packet.
        package mutating func add(at time: Int64) -> Int {
            count += 1
            last = time
            guard marks.last.map({ time - $0.time >= spacing }) ?? true else { return count }
            marks.append((time, count))
            guard marks.count == Self.markLimit else { return count }
            marks = stride(from: 0, to: marks.count, by: 2).map { marks[$0] }
            spacing = min(spacing * 2, 86_400 * Span.second)
            return count
        }

        /// At least so many packets had been seen by `time`.
        package func least(by time: Int64) -> Int { last <= time ? count : marks.last { $0.time <= time }?.count ?? 0 }

        /// At most so many packets had been seen before `time`.
        package func most(before time: Int64) -> Int { marks.first { $0.time >= time }.map { $0.count - 1 } ?? count }
    }

    /// The packets of a flow that two capture points both have. Each point numbers the packets that it has.
    package struct Overlap {
        package private(set) var count = 0
        package private(set) var first: (here: Int, there: Int)
        package private(set) var last: (here: Int, there: Int)
        package private(set) var delays = Delays()
        /// When one point was found to have packets that the other lacks.
        package private(set) var gaps: Period?

        package init(_ numbers: (here: Int, there: Int)) {
            first = numbers
            last = numbers
        }

        package mutating func add(_ numbers: (here: Int, there: Int), delay: Int64, at now: Moment) {
            if numbers.here - last.here != numbers.there - last.there, gaps?.extend(to: now) == nil {
                gaps = Period(now)
            }
            count += 1
            last = (max(last.here, numbers.here), max(last.there, numbers.there))
            delays.add(delay, frame: now.frame)
        }

        /// As seen from the other point.
        var reversed: Overlap {
            var other = self
            other.first = (first.there, first.here)
            other.last = (last.there, last.here)
            other.delays = delays.reversed
            return other
        }
    }

    private struct Meeting: Hashable {
        /// At the point with the lower number.
        var flow: Flow
        var other: Int
    }

    /// One capture's record of a packet.
    private struct Record {
        var frame = 0
        var place = 0
        var number = 0
        var time: Int64 = 0
        /// Whether the capture may be that of the packet's sender. Two receivers of a multicast are not compared.
        var mayBeOfSender = true
        /// The frame of the next record of the same packet, or 0.
        var next = 0
    }

    package private(set) var flows: [Flow: Tally] = [:]
    /// When each point recorded its first and its last packet of the cluster.
    package private(set) var periods: [Period?]
    package private(set) var omitted = 0
    private var overlaps: [Meeting: Overlap] = [:]
    /// The latest records, by their frame numbers.
    private var records: [Record]
    /// The points that have a unicast from each address. The address's own host is among them.
    private var unicastPlaces: [IPAddress: Set<Int>] = [:]

    private static let limit = 16_384
    private static let recordLimit = 65_536
    /// Every network passes datagrams of this length (RFC 791).
    private static let largestSmallPacket = 548

    package init(places count: Int) {
        periods = Array(repeating: nil, count: count)
        records = Array(repeating: Record(), count: count > 1 ? Self.recordLimit : 0)
    }

    /// Processes a packet of the cluster, and returns whether its own capture has it for the first time.
    package mutating func process(_ packet: Dissection, _ route: TrafficWatch.Route) -> Bool {
        guard !records.isEmpty, periods.indices.contains(packet.input) else { return packet.earlierRecording == nil }
        let now = Moment(packet)
        if periods[packet.input]?.extend(to: now) == nil { periods[packet.input] = Period(now) }
        guard packet.earlierRecording?.input != packet.input else { return false }
        let first = record(of: packet.earlierRecording?.frame ?? 0)
        var latest = first
        while let known = latest {
            guard known.place != packet.input else { return false }
            guard let next = record(after: known) else { break }
            latest = next
        }
        let flow = Flow(place: packet.input, route: route, isLarge: packet.content.length > Self.largestSmallPacket)
        guard flows.count < Self.limit || flows[flow] != nil else {
            omitted += 1
            return true
        }
        let number = flows[flow, default: Tally()].add(at: now.time)
        var own = Record(frame: packet.frame, place: packet.input, number: number, time: now.time)
        if route.destination.isMulticastOrBroadcast {
            own.mayBeOfSender = first == nil || unicastPlaces[route.source]?.contains(own.place) ?? true
        } else if number == 1 {
            unicastPlaces[route.source, default: []].insert(own.place)
        }
        var earlier = first
        while let other = earlier {
            if own.mayBeOfSender || other.mayBeOfSender {
                compare(own.place < other.place ? (own, other) : (other, own), of: flow, at: now)
            }
            earlier = record(after: other)
        }
        if let latest { records[latest.frame % Self.recordLimit].next = own.frame }
        records[own.frame % Self.recordLimit] = own
        return true
    }

    /// Frees the memory that only further packets would need.
    package mutating func finish() { records = [] }

    private mutating func compare(_ pair: (here: Record, there: Record), of flow: Flow, at now: Moment) {
        let (here, there) = pair
        let meeting = Meeting(
            flow: Flow(place: here.place, route: flow.route, isLarge: flow.isLarge),
            other: there.place
        )
        guard overlaps.count < Self.recordLimit || overlaps[meeting] != nil else {
            omitted += 1
            return
        }
        let numbers = (here.number, there.number)
        overlaps[meeting, default: Overlap(numbers)].add(numbers, delay: there.time - here.time, at: now)
    }

    /// The record of a frame, unless a later one has displaced it.
    private func record(of frame: Int) -> Record? {
        let record = records[frame % Self.recordLimit]
        return frame > 0 && record.frame == frame ? record : nil
    }

    /// The next record of the same packet.
    private func record(after record: Record) -> Record? {
        record.next > record.frame ? self.record(of: record.next) : nil
    }

    /// What `other` has of a flow.
    func overlap(of flow: Flow, with other: Int) -> Overlap? {
        guard other < flow.place else { return overlaps[Meeting(flow: flow, other: other)] }
        let there = Flow(place: other, route: flow.route, isLarge: flow.isLarge)
        return overlaps[Meeting(flow: there, other: flow.place)]?.reversed
    }
}
