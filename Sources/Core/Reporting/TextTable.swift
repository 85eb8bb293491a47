/// Rows of text in aligned columns. Every cell is escaped for a terminal.
package struct TextTable {
    /// The headings, followed by the rows.
    package private(set) var rows: [[String]]
    /// The right-aligned columns.
    package let numbers: Set<Int>

    package init(_ headings: [String], numbers: Set<Int>) {
        rows = [headings]
        self.numbers = numbers
    }

    package mutating func add(_ row: [String]) { rows.append(row) }

    /// All lines, each with its line feed.
    package var text: String { Self.lines(rows, numbers: numbers).map { $0 + "\n" }.joined() }

    /// A line for each row, with two spaces between columns. Columns after the first `keeping` are dropped from the
    /// right until the lines fit into `width`.
    package static func lines(
        _ rows: [[String]],
        numbers: Set<Int> = [],
        width: Int = .max,
        keeping: Int = 1
    ) -> [String] {
        let rows = rows.map { $0.map(\.visible) }
        var widths = [Int](repeating: 0, count: rows.map(\.count).max() ?? 0)
        for row in rows {
            for (column, cell) in row.enumerated() { widths[column] = max(widths[column], cell.count) }
        }
        while widths.count > keeping, widths.reduce(0, +) + 2 * (widths.count - 1) > width { widths.removeLast() }
        return rows.map { row in
            let cells = row.prefix(widths.count)
            let padded: [String] = cells.enumerated().map { column, cell in
                let space = String(repeating: " ", count: widths[column] - cell.count)
                if numbers.contains(column) { return space + cell }
                return column == cells.count - 1 ? cell : cell + space
            }
            return padded.joined(separator: "  ")
        }
    }
}
