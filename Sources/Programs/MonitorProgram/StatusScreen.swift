import LinuxRuntime
import Reporting
import StatusAPI

/// What a terminal shows of a bridge or relay that somebody watches: its status, with what has changed since the last look in reverse video, and
/// the last events. It is drawn over what was there.
public struct StatusScreen {
    /// A line, and which of its characters are news.
    private typealias Line = [(character: Character, isNew: Bool)]

    /// The lines of the status at the last look.
    private var previous: [String]?

    /// A screen that shows nothing yet.
    public init() {}

    /// What to write to a terminal of `width` columns and `height` lines, so that it shows `status`.
    public mutating func frame(of status: ProgramStatus, width: Int, height: Int) -> String {
        let text = status.text(width: Self.room(width))
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast().map(String.init)
        var rows = lines.flatMap { Self.wrapped(marked($0, among: lines), width) }
        previous = lines
        // The title, a free line above it, and one below everything.
        var room = height - rows.count - 3
        var events: [Line] = []
        for event in status.summary.events.reversed() {
            let time = LineLogHandler.timestamp(Int64(exactly: (event.time * 1e9).rounded()) ?? 0).dropFirst(11).prefix(8)
            let rows = Self.wrapped(Self.plain("  \(time)  \(event.text.visible)"), width)
            guard rows.count <= room else { break }
            room -= rows.count
            events = rows + events
        }
        if !events.isEmpty { rows += [Self.plain(""), Self.plain("recent events:")] + events }
        return Self.draw(rows, height)
    }

    /// The same while the program does not answer, for `reason`: what was known last stays.
    public func frame(without reason: String, width: Int, height: Int) -> String {
        let notice: Line = "\(reason.visible). Retrying. Last known status:".map { ($0, true) }
        let rows = Self.wrapped(notice, width) + [Self.plain("")] + (previous ?? []).flatMap { Self.wrapped(Self.plain($0), width) }
        return Self.draw(rows, height)
    }

    // MARK: Changes

    /// `line` with the words that the same line did not have at the last look; `lines` are all of this look.
    private func marked(_ line: String, among lines: [String]) -> Line {
        guard let previous, !previous.contains(line) else { return Self.plain(line) }
        // Lines begin with what they are about.
        let subject = line.split(separator: " ").first
        let earlier = previous.first { $0.split(separator: " ").first == subject && !lines.contains($0) }
        let news = Self.news(in: line.split(separator: " "), since: earlier?.split(separator: " ") ?? [])
        var (result, index, isInWord) = (Line(), -1, false)
        for character in line {
            if character != " ", !isInWord { index += 1 }
            isInWord = character != " "
            result.append((character, isInWord && news.contains(index)))
        }
        return result
    }

    /// The places of the words that `earlier` did not have, or not there.
    private static func news(in words: [Substring], since earlier: [Substring]) -> Set<Int> {
        if words.count == earlier.count { return Set(words.indices.filter { words[$0] != earlier[$0] }) }
        return Set(
            words.difference(from: earlier).insertions.map { change in
                switch change {
                case .insert(let offset, _, _), .remove(let offset, _, _): offset
                }
            }
        )
    }

    private static func plain(_ text: String) -> Line { text.map { ($0, false) } }

    // MARK: Rows

    /// In the last column a terminal may wait with the end of the line.
    private static func room(_ width: Int) -> Int { max(20, width - 1) }

    /// `line` in as many rows as it takes, broken between words; those after the first are indented.
    private static func wrapped(_ line: Line, _ width: Int) -> [Line] {
        var (rows, rest, indentation) = ([Line](), line[...], Line())
        while indentation.count + rest.count > room(width) {
            let end = rest.startIndex + room(width) - indentation.count
            // What has no space is cut.
            let space = rest[...end].lastIndex { $0.character == " " }.flatMap { $0 > rest.startIndex + 8 ? $0 : nil }
            rows.append(indentation + rest[..<(space ?? end)])
            rest = rest[(space.map { $0 + 1 } ?? end)...]
            indentation = plain("    ")
        }
        return rows + [indentation + rest]
    }

    /// Begins in the upper left corner, and clears what is left of each line and below the last one.
    private static func draw(_ rows: [Line], _ height: Int) -> String {
        var text = "\u{1B}[H"
        for row in rows.prefix(max(1, height - 1)) {
            var isNew = false
            for (character, becomesNew) in row {
                if becomesNew != isNew { text += becomesNew ? "\u{1B}[7m" : "\u{1B}[27m" }
                isNew = becomesNew
                text.append(character)
            }
            text += isNew ? "\u{1B}[27m\u{1B}[K\n" : "\u{1B}[K\n"
        }
        return text + "\u{1B}[J"
    }
}
