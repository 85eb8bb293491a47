import Configuration
import Reporting

/// The lines of a corosync.conf while some of them change. All others, comments too, stay as they are.
struct ConfigurationLines {
    /// As they were.
    let original: [String]
    /// What stands in place of a line, by its number.
    private var changed: [Int: [String]] = [:]
    /// What comes before a line.
    private var inserted: [Int: [String]] = [:]
    /// What comes at the end.
    private var appended: [String] = []

    init(_ text: String) {
        original = CorosyncSection.lines(of: text)
    }

    /// The text with all changes.
    var text: String {
        var lines: [String] = []
        var isAfterGap = false
        for (index, line) in original.enumerated() {
            lines += inserted[index + 1] ?? []
            let now = changed[index + 1] ?? [String(line.reversed().drop { Self.isBlank($0) }.reversed())]
            // Of the empty lines around what is gone, one is enough.
            if isAfterGap, now == [""], lines.last?.isEmpty ?? true { continue }
            isAfterGap = now.isEmpty
            lines += now
        }
        // What follows the last line feed is no line.
        if lines.last == "" { lines.removeLast() }
        return (lines + appended).map { "\($0)\n" }.joined()
    }

    /// Removes a line, and with it the comment above it when it speaks of nothing else.
    mutating func remove(_ place: ConfigurationPlace) {
        guard let line = place.line else { return }
        changed[line] = []
        guard line == original.count || original[line].allSatisfy(Self.isBlank) else { return }
        var above = line - 1
        while above > 0, original[above - 1].drop(while: Self.isBlank).first == "#" {
            changed[above] = []
            above -= 1
        }
    }

    /// Removes a section with all that it holds.
    mutating func remove(_ section: CorosyncSection) {
        for line in (section.place.line ?? 1)...section.end { changed[line] = [] }
    }

    /// Writes `lines` in place of a line, as far from the margin.
    mutating func replace(_ line: Int, with lines: [String]) { changed[line] = lines.map { margin(of: line) + $0 } }

    /// Adds lines at the end of a section.
    mutating func add(_ lines: [String], to section: CorosyncSection) {
        let margin = section.entries.first?.place.line.map(margin) ?? margin(of: section.place.line ?? 1) + "    "
        inserted[section.end, default: []] += lines.map { margin + $0 }
    }

    /// Adds lines at the end of the file.
    mutating func append(_ lines: [String]) { appended += lines }

    private func margin(of line: Int) -> String { String(original[line - 1].prefix(while: Self.isBlank)) }

    private static func isBlank(_ character: Character) -> Bool { character == " " || character == "\t" }
}
