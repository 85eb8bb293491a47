/// The time of an event, and its position in the capture.
public struct Moment: Sendable, Hashable {
    /// Number of the frame; 0 for a log line.
    public var frame: Int
    /// Nanoseconds since 1970-01-01 00:00 UTC.
    public var time: Int64

    /// Absurd times are clamped, so that sums and differences cannot overflow.
    @inlinable
    public init(time: Int64, frame: Int = 0) {
        self.time = min(max(time, 0), 1 << 62 - 1 << 50)
        self.frame = frame
    }
}

/// Durations, in nanoseconds.
public enum Span {
    @inlinable public static var millisecond: Int64 { 1_000_000 }
    @inlinable public static var second: Int64 { 1_000_000_000 }
}

/// A stretch of time in which something kept happening.
public struct Period {
    public var first: Moment
    public var last: Moment
    public var count: Int

    @inlinable
    public init(_ moment: Moment) {
        first = moment
        last = moment
        count = 1
    }

    @inlinable public var duration: Int64 { last.time - first.time }

    @inlinable
    public mutating func extend(to moment: Moment) {
        last = moment
        count += 1
    }
}

extension Array {
    /// The elements from the first one whose `time` is at least `start`. They must be sorted by that time.
    package func from(_ start: Int64, by time: (Element) -> Int64) -> ArraySlice<Element> {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if time(self[middle]) < start { low = middle + 1 } else { high = middle }
        }
        return self[low...]
    }

    /// Splits the elements into runs, starting a new run wherever `continues` returns false.
    package func runs(_ continues: (_ run: [Element], _ next: Element) -> Bool) -> [[Element]] {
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
    package func overlapping(_ start: Int64, _ end: Int64) -> ArraySlice<Period> {
        from(start, by: \.last.time).prefix { $0.first.time <= end }
    }

    /// In order, and joined where they overlap or no more than `pause` lies between them.
    package func joined(within pause: Int64) -> [Period] {
        var result: [Period] = []
        for period in sorted(by: { $0.first.time < $1.first.time }) {
            guard let last = result.last, period.first.time - last.last.time <= pause else {
                result.append(period)
                continue
            }
            if period.last.time > last.last.time { result[result.count - 1].last = period.last }
            result[result.count - 1].count += period.count
        }
        return result
    }
}

/// Things that last for some time, and may overlap.
package struct Intervals<Element> {
    /// In the order of their beginnings.
    package let all: [Element]
    private let beginnings: [Int64]
    private let ends: [Int64]
    /// The latest end among the elements up to each one.
    private let reaches: [Int64]

    package init(_ elements: [Element], extent: (Element) -> (from: Int64, until: Int64)) {
        let extents = elements.map(extent)
        let order = extents.indices.sorted { (extents[$0].from, $0) < (extents[$1].from, $1) }
        all = order.map { elements[$0] }
        beginnings = order.map { extents[$0].from }
        ends = order.map { extents[$0].until }
        var reach = Int64.min
        reaches = ends.map {
            reach = max(reach, $0)
            return reach
        }
    }

    package func overlapping(_ from: Int64, _ until: Int64) -> [Element] {
        var found: [Element] = []
        var index = reaches.from(from) { $0 }.startIndex
        while index < all.count, beginnings[index] <= until {
            if ends[index] >= from { found.append(all[index]) }
            index += 1
        }
        return found
    }
}
