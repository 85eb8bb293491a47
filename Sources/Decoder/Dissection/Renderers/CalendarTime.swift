import Glibc

/// A point in time as date and time of day, in UTC unless it is made as `local`.
package struct CalendarTime {
    let year: Int
    let month: Int
    let day: Int
    let hour: Int
    let minute: Int
    let second: Int
    let nanosecond: Int

    private static let secondsPerDay: Int64 = 86_400

    /// The time `nanoseconds` after 1970-01-01 00:00 UTC.
    package init(nanoseconds: Int64) { self.init(nanoseconds: nanoseconds, offset: 0) }

    /// The same time in this process's time zone (tzset(3)).
    init(local nanoseconds: Int64) {
        var seconds = time_t(nanoseconds / 1_000_000_000)
        var parts = tm()
        localtime_r(&seconds, &parts)
        self.init(nanoseconds: nanoseconds, offset: Int64(parts.tm_gmtoff))
    }

    /// `offset` is in seconds east of UTC.
    private init(nanoseconds: Int64, offset: Int64) {
        func floored(_ number: Int64, _ divisor: Int64) -> (quotient: Int64, remainder: Int64) {
            let (quotient, remainder) = number.quotientAndRemainder(dividingBy: divisor)
            return remainder < 0 ? (quotient - 1, remainder + divisor) : (quotient, remainder)
        }
        let (seconds, fraction) = floored(nanoseconds, 1_000_000_000)
        let (days, time) = floored(seconds + offset, Self.secondsPerDay)
        hour = Int(time / 3600)
        minute = Int(time / 60 % 60)
        second = Int(time % 60)
        nanosecond = Int(fraction)
        // Years are counted from March, so that the leap day comes last. 400 years have 146,097 days.
        let (era, dayOfEra) = floored(days + 719_468, 146_097)
        let yearOfEra = (dayOfEra - dayOfEra / 1460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        day = Int(dayOfYear - (153 * monthFromMarch + 2) / 5 + 1)
        month = Int(monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9)
        year = Int(yearOfEra + era * 400) + (month <= 2 ? 1 : 0)
    }
}

extension CalendarTime {
    /// `2026-11-22T10:42:29.018424000Z`
    package var text: String {
        var text = TextBuffer()
        text.append(self)
        return String(decoding: text.bytes, as: UTF8.self)
    }
}

extension TextBuffer {
    /// `2026-11-22`
    mutating func append(dateOf time: CalendarTime) {
        append(time.year)
        append("-")
        append(magnitude: UInt64(time.month), width: 2)
        append("-")
        append(magnitude: UInt64(time.day), width: 2)
    }

    /// `Nov 22, 2026 10:42:29.018424000 UTC`, as Wireshark shows times.
    mutating func append(monthAndTime time: CalendarTime) {
        let months: [StaticString] = [
            "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
        ]
        append(months[time.month - 1])
        append(time.day < 10 ? "  " : " ")
        append(time.day)
        append(", ")
        append(time.year)
        append(" ")
        append(timeOf: time)
        append(" UTC")
    }

    /// `2026-11-22T10:42:29.018424000Z`
    mutating func append(_ time: CalendarTime) {
        append(dateOf: time)
        append("T")
        append(timeOf: time)
        append("Z")
    }

    /// `10:42:29.018424000`
    mutating func append(timeOf time: CalendarTime) {
        append(magnitude: UInt64(time.hour), width: 2)
        append(":")
        append(magnitude: UInt64(time.minute), width: 2)
        append(":")
        append(magnitude: UInt64(time.second), width: 2)
        append(".")
        append(magnitude: UInt64(time.nanosecond), width: 9)
    }
}
