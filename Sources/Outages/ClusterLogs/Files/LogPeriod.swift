/// `--log-since` and `--log-until` while the logs are being read, when a line's year and zone can only be guessed.
struct LogPeriod {
    private let since: Int64?
    private let until: Int64?
    private let zone: LogZone
    private let anchor: Int64
    private let year: Int

    private static let halfYear = 183 * 86400 * Timestamp.second

    /// Nil if all times are wanted.
    init?(_ settings: LogReader) {
        guard let bound = settings.until ?? settings.since else { return nil }
        since = settings.since
        until = settings.until
        zone = settings.zone ?? .utc
        anchor = Timestamp.clamped(bound)
        year = CivilDate.year(ofSecond: Int(anchor / Timestamp.second))
    }

    /// A time without a year is taken to be within half a year of the period.
    func guess(_ stamp: Timestamp) -> Int64 {
        var wallClock = stamp.wallClock(firstYear: year - stamp.year)
        if abs(wallClock - anchor) > Self.halfYear {
            wallClock = stamp.wallClock(firstYear: year - stamp.year + (wallClock < anchor ? 1 : -1))
        }
        return stamp.offset.map { wallClock - Int64($0) * Timestamp.second }
            ?? zone.time(ofWallClock: wallClock, after: nil)
    }

    /// 0 within the period.
    func distance(to stamp: Timestamp) -> Int64 {
        let time = guess(stamp)
        return max(0, (since ?? time) - time, time - (until ?? time))
    }
}
