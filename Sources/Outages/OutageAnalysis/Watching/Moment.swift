import Dissection

/// The time of an event, and its position in the capture.
public struct Moment: Sendable, Hashable {
    /// Number of the frame; 0 for a log line.
    public var frame: Int
    /// Nanoseconds since 1970-01-01 00:00 UTC.
    public var time: Int64

    init(_ packet: Dissection) { self.init(time: packet.time, frame: packet.frame) }

    /// Absurd times are clamped, so that sums and differences cannot overflow.
    init(time: Int64, frame: Int = 0) {
        self.time = min(max(time, 0), 1 << 62 - 1 << 50)
        self.frame = frame
    }
}

/// Durations, in nanoseconds.
enum Span {
    static let millisecond: Int64 = 1_000_000
    static let second: Int64 = 1_000_000_000
}

/// A stretch of time in which something kept happening.
struct Period {
    var first: Moment
    var last: Moment
    var count = 1

    init(_ moment: Moment) {
        first = moment
        last = moment
    }

    var duration: Int64 { last.time - first.time }

    mutating func extend(to moment: Moment) {
        last = moment
        count += 1
    }
}

/// A list that stops growing at a limit, and counts what it had to leave out.
struct Bounded<Element> {
    private(set) var all: [Element] = []
    private(set) var omitted = 0
    private let limit: Int

    init(limit: Int = 10_000) { self.limit = limit }

    mutating func append(_ element: Element) {
        if all.count < limit { all.append(element) } else { omitted += 1 }
    }

    /// Changes the latest element, unless a later one was left out.
    mutating func changeLast(_ change: (inout Element) -> Void) {
        if omitted == 0, !all.isEmpty { change(&all[all.count - 1]) }
    }
}

extension Bounded<Period> {
    /// Extends the latest period, or begins a new one after a gap longer than `pause`.
    mutating func note(_ moment: Moment, pause: Int64) {
        if let last = all.last, moment.time - last.last.time <= pause {
            changeLast { $0.extend(to: moment) }
        } else {
            append(Period(moment))
        }
    }
}

extension Array {
    /// The elements from the first one whose `time` is at least `start`. They must be sorted by that time.
    func from(_ start: Int64, by time: (Element) -> Int64) -> ArraySlice<Element> {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if time(self[middle]) < start { low = middle + 1 } else { high = middle }
        }
        return self[low...]
    }

    /// Splits the elements into runs, starting a new run wherever `continues` returns false.
    func runs(_ continues: (_ run: [Element], _ next: Element) -> Bool) -> [[Element]] {
        var result: [[Element]] = []
        for element in self {
            if !result.isEmpty, continues(result[result.count - 1], element) {
                result[result.count - 1].append(element)
            } else {
                result.append([element])
            }
        }
        return result
    }
}

extension [Period] {
    /// The periods that overlap the time from `start` to `end`.
    func overlapping(_ start: Int64, _ end: Int64) -> ArraySlice<Period> {
        from(start, by: \.last.time).prefix { $0.first.time <= end }
    }
}
