import LinuxRuntime
import Reporting
import StatusAPI
import StatusQueries

/// The live terminal view of a bridge or relay: its status, with the changes since the previous frame in reverse video,
/// and the recent events. Each frame overwrites the previous one.
public struct StatusScreen {
    /// A line, with its changed characters marked.
    private typealias Line = [(character: Character, isNew: Bool)]

    /// The status lines of the previous frame.
    private var previous: [String]?

    public init() {}

    /// The output that shows `status` on a terminal of `width` columns and `height` lines.
    public mutating func frame(of status: ProgramStatus, width: Int, height: Int) -> String {
        let text = status.text(width: Self.room(width))
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast().map(String.init)
        var rows = lines.flatMap { Self.wrapped(marked($0, among: lines), width) }
        previous = lines
        // Reserve the title, a blank line above it, and one at the bottom.
        var room = height - rows.count - 3
        var events: [Line] = []
        for event in status.summary.events.reversed() {
            let time = LineLogHandler.timestamp(Int64(exactly: (event.time * 1e9).rounded()) ?? 0).dropFirst(11).prefix(
                8
            )
            let rows = Self.wrapped(Self.plain("  \(time)  \(event.text.visible)"), width)
            guard rows.count <= room else { break }
            room -= rows.count
            events = rows + events
        }
        if !events.isEmpty { rows += [Self.plain(""), Self.plain("recent events:")] + events }
        return Self.draw(rows, height)
    }

    /// The frame while the program does not answer: `reason`, followed by the last known status.
    public func frame(without reason: String, width: Int, height: Int) -> String {
        let notice: Line = "\(reason.visible). Retrying. Last known status:".map { ($0, true) }
        let rows =
            Self.wrapped(notice, width) + [Self.plain("")]
            + (previous ?? []).flatMap { Self.wrapped(Self.plain($0), width) }
        return Self.draw(rows, height)
    }

    // MARK: Changes

    /// Marks the words of `line` that have changed since the previous frame. `lines` is the whole current frame.
    private func marked(_ line: String, among lines: [String]) -> Line {
        guard let previous, !previous.contains(line) else { return Self.plain(line) }
        // The first word of a line identifies its subject.
        let subject = line.split(separator: " ").first
        let earlier = previous.first { $0.split(separator: " ").first == subject && !lines.contains($0) }
        let changedWords = Self.changedWords(
            in: line.split(separator: " "),
            since: earlier?.split(separator: " ") ?? []
        )
        var result = Line()
        var index = -1
        var isInWord = false
        for character in line {
            if character != " ", !isInWord { index += 1 }
            isInWord = character != " "
            result.append((character, isInWord && changedWords.contains(index)))
        }
        return result
    }

    /// The indices of the words that are new or have moved since `earlier`.
    private static func changedWords(in words: [Substring], since earlier: [Substring]) -> Set<Int> {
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

    /// Avoid the last column, where terminals may defer the line wrap.
    private static func room(_ width: Int) -> Int { max(20, width - 1) }

    /// Wraps `line` between words, and indents the continuation rows.
    private static func wrapped(_ line: Line, _ width: Int) -> [Line] {
        var rows = [Line]()
        var rest = line[...]
        var indentation = Line()
        while indentation.count + rest.count > room(width) {
            let end = rest.startIndex + room(width) - indentation.count
            // Text without a space is cut.
            let space = rest[...end].lastIndex { $0.character == " " }.flatMap { $0 > rest.startIndex + 8 ? $0 : nil }
            rows.append(indentation + rest[..<(space ?? end)])
            rest = rest[(space.map { $0 + 1 } ?? end)...]
            indentation = plain("    ")
        }
        return rows + [indentation + rest]
    }

    /// Starts in the upper left corner, and clears the rest of each line and of the screen.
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
