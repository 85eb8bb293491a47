import OutageLedger

/// When packets were seen. The memory is bounded: when the list is full, its shortest pauses are forgotten.
package struct Spells {
    /// A time without packets.
    package struct Gap {
        /// The packet before it, unless it begins with the coverage.
        package var before: Moment?
        package var from: Moment
        package var until: Moment
        /// Whether it ends with the coverage, and not with a packet.
        package var isOpen: Bool

        package var duration: Int64 { until.time - from.time }
    }

    package private(set) var all: [Period] = []
    /// No longer pause lies within a spell.
    package private(set) var pause = 300 * Span.millisecond

    private static let limit = 192

    package init() {}

    package init(merging parts: [Spells]) {
        all = parts.count == 1 ? parts[0].all : parts.flatMap(\.all).joined(within: 0)
        pause = parts.reduce(pause) { max($0, $1.pause) }
    }

    package init(_ periods: [Period], pause: Int64) {
        all = periods.joined(within: 0)
        self.pause = pause
    }

    package mutating func note(_ now: Moment) {
        if !all.isEmpty, now.time - all[all.count - 1].last.time <= pause {
            if now.time >= all[all.count - 1].last.time { all[all.count - 1].extend(to: now) }
            return
        }
        all.append(Period(now))
        guard all.count > Self.limit else { return }
        while all.count > Self.limit * 3 / 4 {
            pause += min(pause / 4, .max - pause)
            all = all.joined(within: pause)
        }
    }

    /// A period within these times that begins no earlier than the first packet there, and ends no later than the last.
    func certain(_ from: Int64, _ until: Int64) -> Period? {
        var result: Period?
        for spell in all.overlapping(from, until) where from <= until {
            let (hasFirst, hasLast) = (spell.first.time >= from, spell.last.time <= until)
            var first = hasFirst ? spell.first : Moment(time: from + pause, frame: spell.first.frame)
            var last = hasLast ? spell.last : Moment(time: until - pause, frame: spell.last.frame)
            if first.time > last.time {
                guard hasFirst || hasLast else { continue }
                if hasFirst { last = first } else { first = last }
            }
            result = result ?? Period(first)
            result?.extend(to: last)
        }
        return result
    }

    /// The gaps of at least `length` within the times of `coverage`.
    package func gaps(of length: Int64, within coverage: [Period]) -> [Gap] {
        var gaps: [Gap] = []
        for part in coverage {
            var before: Moment?
            func add(until: Moment, isOpen: Bool) {
                let gap = Gap(before: before, from: before ?? part.first, until: until, isOpen: isOpen)
                if gap.duration >= length { gaps.append(gap) }
            }
            for spell in all.overlapping(part.first.time, part.last.time) {
                add(until: spell.first, isOpen: false)
                before = spell.last
            }
            add(until: part.last, isOpen: true)
        }
        return gaps
    }
}
