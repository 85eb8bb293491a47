import Glibc

/// The argument of `--deadline`.
package enum Deadline {
    package static let forms = "HH:MM, YYYY-MM-DDTHH:MM or +MINUTES"

    private static let day = 86_400.0

    /// Seconds since 1970, from local time. A time without a date is the one within twelve hours of `now`, so that a
    /// window that has just closed does not become tomorrow's.
    package static func parse(_ text: String, now: Double) -> Double? {
        if text.hasPrefix("+") { return UInt16(text.dropFirst()).map { now + Double($0) * 60 } }
        let halves = text.split { $0 == "T" || $0 == " " }
        guard (1...2).contains(halves.count), let clock = numbers(halves[halves.count - 1], ":", count: 2),
            clock[0] < 24, clock[1] < 60
        else { return nil }
        if halves.count == 2 { return numbers(halves[0], "-", count: 3).flatMap { time(on: $0, at: clock) } }
        let candidates = [now - day, now, now + day].compactMap { time(on: date(of: $0), at: clock) }
        return candidates.min { abs($0 - now) < abs($1 - now) }
    }

    private static func numbers(_ text: Substring, _ separator: Character, count: Int) -> [Int32]? {
        let parts = text.split(separator: separator, omittingEmptySubsequences: false)
        let values = parts.compactMap { $0.allSatisfy(\.isNumber) ? UInt16($0) : nil }.map(Int32.init)
        return parts.count == count && values.count == count ? values : nil
    }

    private static func date(of seconds: Double) -> [Int32] {
        var time = time_t(seconds)
        var parts = tm()
        localtime_r(&time, &parts)
        return [parts.tm_year + 1900, parts.tm_mon + 1, parts.tm_mday]
    }

    /// Nil for a day that the month does not have.
    private static func time(on day: [Int32], at clock: [Int32]) -> Double? {
        var parts = tm()
        parts.tm_year = day[0] - 1900
        parts.tm_mon = day[1] - 1
        parts.tm_mday = day[2]
        parts.tm_hour = clock[0]
        parts.tm_min = clock[1]
        parts.tm_isdst = -1
        let seconds = Double(mktime(&parts))
        return date(of: seconds) == day ? seconds : nil
    }
}
