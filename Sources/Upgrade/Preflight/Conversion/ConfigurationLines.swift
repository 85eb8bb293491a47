import Configuration
import Reporting

/// Edits single lines of a corosync.conf. All other lines, including comments, are preserved.
struct ConfigurationLines {
    let original: [String]
    /// The replacement of a line, by line number.
    private var changed: [Int: [String]] = [:]
    /// The lines to insert before a line, by line number.
    private var inserted: [Int: [String]] = [:]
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
            // Keep only one of the empty lines around a removed part.
            if isAfterGap, now == [""], lines.last?.isEmpty ?? true { continue }
            isAfterGap = now.isEmpty
            lines += now
        }
        // The empty string after the final newline is not a line.
        if lines.last == "" { lines.removeLast() }
        return (lines + appended).map { "\($0)\n" }.joined()
    }

    /// Removes a line, and also the comment above it if that applies to no other line.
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

    /// Removes a section with its contents.
    mutating func remove(_ section: CorosyncSection) {
        for line in (section.place.line ?? 1)...section.end { changed[line] = [] }
    }

    /// Replaces a line with `lines`, keeping its indentation.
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
