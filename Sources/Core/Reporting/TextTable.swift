/// Rows of text in aligned columns. Every cell is escaped for a terminal.
package enum TextTable {
    /// A line for each row, with two spaces between columns. Columns after the first `keeping` are dropped from the
    /// right until the lines fit into `width`.
    package static func lines(_ rows: [[String]], width: Int = .max, keeping: Int = 1) -> [String] {
        let rows = rows.map { $0.map(\.visible) }
        var widths = [Int](repeating: 0, count: rows.map(\.count).max() ?? 0)
        for row in rows {
            for (column, cell) in row.enumerated() { widths[column] = max(widths[column], cell.count) }
        }
        while widths.count > keeping, widths.reduce(0, +) + 2 * (widths.count - 1) > width { widths.removeLast() }
        return rows.map { row in
            let cells = row.prefix(widths.count)
            let padded = zip(cells.dropLast(), widths).map { $0 + String(repeating: " ", count: $1 - $0.count + 2) }
            return padded.joined() + (cells.last ?? "")
        }
    }
}
