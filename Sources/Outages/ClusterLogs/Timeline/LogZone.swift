import FoundationEssentials

/// A time zone: a fixed offset, or a zone of the system's tz database. Foundation's zones would bring ICU into the
/// executable, and the C library has only one zone per process.
public struct LogZone: Sendable {
    public let name: String
    /// Seconds east of UTC, and the second from which each applies; ascending.
    private var periods: [(start: Int, offset: Int)]

    static let utc = LogZone(name: "UTC", offset: 0)

    private init(name: String, offset: Int) {
        self.name = name
        periods = [(start: Int.min, offset: offset)]
    }

    /// From seconds east of UTC.
    init(offset: Int) {
        let (hours, minutes) = (abs(offset) / 60).quotientAndRemainder(dividingBy: 60)
        self.init(
            name: "\(offset < 0 ? "-" : "+")\(hours / 10)\(hours % 10):\(minutes / 10)\(minutes % 10)",
            offset: offset
        )
    }

    /// From `UTC`, `+01:00` or `Europe/Berlin`.
    public init?(_ name: String) {
        if let offset = Array(name.utf8).withUnsafeBytes({ Timestamp.offset(Cursor($0)) }) {
            self.init(name: name, offset: offset)
            return
        }
        // The name may come from an archive, and must not lead out of the database.
        guard name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "/_+-".contains($0)) }),
            let file = FileManager.default.contents(atPath: "/usr/share/zoneinfo/\(name)")
        else { return nil }
        self.init(name: name, tzif: Array(file))
    }

    /// The offset between the outputs of `date` and `date --utc`, which ran a few seconds apart.
    init?(localDate: String, utcDate: String) {
        func read(_ date: String) -> (day: Substring, minute: Int)? {
            let words = date.split(whereSeparator: \.isWhitespace)
            let time =
                words.first { $0.contains(":") }?.split(separator: ":").compactMap { UInt8($0) }.map { Int($0) } ?? []
            guard time.count == 3, let day = words.first(where: { $0.count <= 2 && UInt8($0) != nil }) else {
                return nil
            }
            let hour = words.contains("PM") ? time[0] % 12 + 12 : words.contains("AM") ? time[0] % 12 : time[0]
            return (day, hour * 60 + time[1])
        }
        guard let local = read(localDate), let utc = read(utcDate) else { return nil }
        var minutes = local.minute - utc.minute
        if local.day != utc.day { minutes += minutes < 0 ? 1440 : -1440 }
        let quarters = (abs(minutes) + 7) / 15
        guard quarters < 24 * 4 else { return nil }
        self.init(offset: minutes.signum() * quarters * 15 * 60)
    }

    /// Reads a TZif file of version 2 or later (RFC 8536).
    init?(name: String, tzif bytes: [UInt8]) {
        func number(at offset: Int, size: Int) -> Int {
            guard offset + size <= bytes.count else { return 0 }
            return bytes[offset + 1..<offset + size].reduce(Int(Int8(bitPattern: bytes[offset]))) { $0 << 8 | Int($1) }
        }
        /// The numbers of transitions and types in the block at `start`, and where it ends.
        func block(at start: Int, timeSize: Int) -> (times: Int, types: Int, end: Int) {
            let counts: [Int] = stride(from: start + 20, to: start + 44, by: 4).map { max(0, number(at: $0, size: 4)) }
            let sizes: [Int] = [1, 1, timeSize + 4, timeSize + 1, 6, 1]
            return (counts[3], counts[4], zip(counts, sizes).map { $0 * $1 }.reduce(start + 44, +))
        }
        let start = block(at: 0, timeSize: 4).end
        let (times, types, end) = block(at: start, timeSize: 8)
        guard bytes.starts(with: "TZif".utf8), types > 0, end <= bytes.count else { return nil }
        let typeIndices: Int = start + 44 + times * 8
        func offset(ofType type: Int) -> Int {
            max(-86400, min(86400, number(at: typeIndices + times + type * 6, size: 4)))
        }
        self.init(name: name, offset: offset(ofType: 0))
        for index in 0..<times {
            let time = number(at: start + 44 + index * 8, size: 8)
            periods.append((time, offset(ofType: Int(bytes[typeIndices + index]))))
        }
        addDaylightSaving(String(decoding: bytes[end...].filter { $0 != 0x0A }, as: UTF8.self))
    }

    /// Continues the transitions by the file's footer, such as `CET-1CEST,M3.5.0,M10.5.0/3`. Slim files list none that
    /// it implies.
    private mutating func addDaylightSaving(_ footer: String) {
        func seconds(_ text: Substring) -> Int {
            let parts = text.drop { $0 == "-" }.split(separator: ":").map { Int(Int16($0) ?? 0) }
            let total: Int = zip(parts, [3600, 60, 1]).map { $0 * $1 }.reduce(0, +)
            return text.hasPrefix("-") ? -total : total
        }
        let parts = footer.split(separator: ",")
        guard parts.count == 3 else { return }
        // Names are letters, or anything between angle brackets. The offsets count westward.
        let names = parts[0].split(separator: "<").map { $0.contains(">") ? $0.drop { $0 != ">" } : $0 }.joined(
            separator: ">"
        )
        let offsets = names.split { $0.isLetter || $0 == ">" }.map { -seconds($0) }
        guard let standard = offsets.first else { return }
        let summer = offsets.dropFirst().first ?? standard + 3600
        var added: [(start: Int, offset: Int)] = []
        for (rule, before, after) in [(parts[1], standard, summer), (parts[2], summer, standard)] {
            let halves = rule.split(separator: "/")
            let date = (halves.first ?? "").dropFirst().split(separator: ".").compactMap { UInt8($0) }.map { Int($0) }
            guard date.count == 3 else { return }
            for year in Timestamp.years {
                let first = CivilDate.days(year: year, month: date[0], day: 1)
                // 1970-01-01 was a Thursday, and week 5 is the last.
                let weekday: Int = (first + 4) % 7
                var day: Int = first + (date[2] + 7 - weekday) % 7
                day += 7 * (date[1] - 1)
                if day >= CivilDate.days(year: year, month: date[0] + 1, day: 1) { day -= 7 }
                added.append((day * 86400 + (halves.count > 1 ? seconds(halves[1]) : 7200) - before, after))
            }
        }
        let last = periods[periods.count - 1].start
        periods += added.filter { $0.start > last }.sorted { $0.start < $1.start }
    }

    /// Seconds east of UTC at a second since 1970.
    func offset(at second: Int) -> Int {
        var low = 0
        var high = periods.count
        while high - low > 1 {
            let middle = (low + high) / 2
            if periods[middle].start <= second { low = middle } else { high = middle }
        }
        return periods[low].offset
    }

    /// The time at which the wall clock showed `wallClock`. When summer time ends there are two: the earlier one,
    /// unless that is well before `previous`.
    func time(ofWallClock wallClock: Int64, after previous: Int64?) -> Int64 {
        let second = Int(wallClock / Timestamp.second)
        let near = [offset(at: second - 86400), offset(at: second + 86400)]
        let times = near.filter { offset(at: second - $0) == $0 }.map { wallClock - Int64($0) * Timestamp.second }
        if let time = times.first(where: { $0 >= (previous ?? $0) - 60 * Timestamp.second }) { return time }
        return times.last ?? wallClock - Int64(near[0]) * Timestamp.second
    }
}
