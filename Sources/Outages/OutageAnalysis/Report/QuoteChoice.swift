import ClusterLogs
import OutageCauses
import OutageLedger

/// Chooses the lines that a report quotes. They come from any program, and no finding depends on them.
struct QuoteChoice {
    private static let limit = 10
    private static let longestContinuation = 2
    /// The cluster's own errors could fill every place, so this many are kept for other programs.
    private static let reserve = 4
    /// How far before a finding its first cause is looked for.
    static let lead = 60 * Span.second
    /// An agent or a daemon can give its reason this long after the finding begins.
    private static let sequel = 60 * Span.second
    private static let longestCourse = 300 * Span.second
    /// A line this shortly before a finding is the most likely to explain it.
    private static let immediate = 10 * Span.second
    /// Errors with less than this between them belong together.
    private static let sameTrouble = 600 * Span.second

    let text: LogText

    /// The lines of the minute before an incident, and the complaints during it.
    func lines(around incident: Incident) -> [QuotedLine] {
        let onset = incident.time + ClockTime.resolution
        let end = max(onset + Self.sequel, min(incident.lastStep, onset + Self.longestCourse))
        let ranked = candidates(in: incident.time - Self.lead...end).compactMap { line -> Ranked? in
            guard var ranked = Ranked(line) else { return nil }
            guard line.time <= onset else { return ranked.gravity == .info ? nil : ranked }
            ranked.weight += Weight.before
            if onset - line.time <= Self.immediate { ranked.weight += Weight.immediate }
            ranked.mayBeFirstCause = line.origin != .cluster
            return ranked
        }
        return best(ranked, near: incident.time)
    }

    /// The lines that stand out in the whole input, for a report without a fault.
    var remarkableLines: [QuotedLine] {
        let all = candidates(in: Int64.min...Int64.max).compactMap(Ranked.init)
        // The first of a series is new too, although another program's series is mostly routine.
        let rare = all.filter { $0.line.origin != .other || $0.line.total <= QuotedLine.routine }
        let ranked = rare.isEmpty ? all : rare
        let errors = ranked.filter { $0.gravity == .error }.map(\.line.time)
        let latestTrouble = errors.runs { $1 - $0[$0.count - 1] < Self.sameTrouble }.last?.first
        let grave = ranked.filter { $0.gravity > .info }
        // Among a few lines, the one that matters may not complain.
        let worthwhile = grave.isEmpty || ranked.count <= 2 * Self.limit ? ranked : grave
        return best(worthwhile, near: latestTrouble ?? ranked.last?.line.time ?? 0)
    }

    /// The first line of each wording.
    private func candidates(in period: ClosedRange<Int64>) -> [QuotedLine] {
        var seen: Set<UInt64> = []
        return text.lines(in: [period]).filter { !$0.message.isEmpty && seen.insert($0.wording).inserted }
    }

    private func best(_ lines: [Ranked], near time: Int64) -> [QuotedLine] {
        func order(_ index: Int) -> (Int, Int64) { (-lines[index].weight, abs(lines[index].line.time - time)) }
        let sorted = lines.indices.sorted { order($0) < order($1) }
        let reserved = sorted.filter { lines[$0].mayBeFirstCause }.prefix(Self.reserve)
        let rest = sorted.filter { !reserved.contains($0) }.prefix(Self.limit - reserved.count)
        let chosen = (reserved + rest).sorted().map { lines[$0] }
        var seen: Set<Citation> = []
        return chosen.flatMap { [$0.line] + ($0.gravity > .info ? continuation(of: $0.line) : []) }
            .filter { seen.insert(.line(file: $0.file, number: $0.line)).inserted }
    }

    /// The lines without a time right below a complaint, which hold its reason if it was wrapped.
    private func continuation(of line: QuotedLine) -> [QuotedLine] {
        let below = text.lines(in: [line.time...line.time]).filter { $0.file == line.file && $0.line > line.line }
        return zip(1...Self.longestContinuation, below).prefix { $1.lacksTime && $1.line == line.line + $0 }.map(\.1)
    }

    private struct Ranked {
        let line: QuotedLine
        let gravity: LogEvent.Level
        var weight = 0
        /// Whether a program outside the cluster stack wrote it before the finding.
        var mayBeFirstCause = false

        /// Nil for a routine line, and for the prose between the lines of a paste.
        init?(_ line: QuotedLine) {
            let isRoutine = line.earlier >= QuotedLine.routine
            if isRoutine, line.origin == .other { return nil }
            self.line = line
            gravity = line.gravity
            if gravity == .info, isRoutine || line.lacksTime { return nil }
            if gravity > .info { weight += gravity == .error ? Weight.error : Weight.warning }
            if !isRoutine { weight += line.earlier == 0 ? Weight.new : Weight.rare }
            if line.isEvent || line.origin == .cluster && gravity == .error { weight += Weight.cluster }
        }
    }

    /// What speaks for quoting a line.
    private enum Weight {
        static let error = 4
        static let warning = 2
        static let new = 3
        static let rare = 1
        static let cluster = 1
        static let before = 1
        static let immediate = 2
    }
}
