import Reporting

/// The manual page of a configuration file, from its section of docs/reference/configuration.md and the sections that
/// it links to.
struct ConfigurationPage {
    private let lines: [Substring]
    private var page = ManualText()

    /// The page of `file`; nil when `document` has no section with its name.
    init?(_ file: String, document: String, heading: ManualHeading) {
        lines = document.split(separator: "\n", omittingEmptySubsequences: false)
        guard let own = section(file) else { return nil }
        heading.write(file, section: 5, to: &page)
        page.macro("Sh", "NAME")
        page.macro("Nm", file)
        page.macro("Nd", "configuration of Ringbridge")
        page.macro("Sh", "DESCRIPTION")
        write(own.dropFirst())
        var shown = [own]
        for link in own.joined(separator: "\n").matches(of: /\]\(#([a-z0-9-]+)\)/) {
            guard let section = section(String(link.1)),
                !shown.contains(where: { $0.indices.contains(section.startIndex) })
            else {
                continue
            }
            shown.append(section)
            write(section)
        }
        page.macro("Sh", "SEE ALSO")
        page.macro("Xr", "ringbridge 1 ,")
        page.macro("Pa", Documentation.path("docs/reference/configuration.md"))
    }

    var text: String { page.text }

    /// The section whose heading or anchor is `name`, including its subsections.
    private func section(_ name: String) -> ArraySlice<Substring>? {
        func anchor(_ text: some StringProtocol) -> String {
            text.lowercased().replacing(" ", with: "-").filter { $0.isLetter || $0.isNumber || $0 == "-" }
        }
        guard
            let start = lines.firstIndex(where: {
                Self.rank($0) > 1 && anchor($0.drop { "# ".contains($0) }) == anchor(name)
            })
        else {
            return nil
        }
        let rank = Self.rank(lines[start])
        let end = lines[(start + 1)...].firstIndex { (1...rank).contains(Self.rank($0)) }
        return lines[start..<(end ?? lines.endIndex)]
    }

    /// The level of a heading; 0 for other lines.
    private static func rank(_ line: Substring) -> Int {
        let rank = line.prefix { $0 == "#" }.count
        return line.dropFirst(rank).first == " " ? rank : 0
    }

    // MARK: Markdown

    private mutating func write(_ section: ArraySlice<Substring>) {
        var rest = section
        while let line = rest.first {
            if line.isEmpty {
                rest.removeFirst()
            } else if Self.rank(line) > 0 {
                let title = line.drop { "# ".contains($0) }
                page.macro(
                    Self.rank(line) == 2 ? "Sh" : "Ss",
                    ManualText.argument(Self.rank(line) == 2 ? title.uppercased() : String(title))
                )
                rest.removeFirst()
            } else if line.hasPrefix("    ") {
                let code = rest.prefix { $0.isEmpty || $0.hasPrefix("    ") }
                rest = rest.dropFirst(code.count)
                page.literal(
                    code.prefix(1 + (code.lastIndex { !$0.isEmpty } ?? code.startIndex) - code.startIndex).map {
                        $0.dropFirst(4)
                    }
                )
            } else if line.hasPrefix("|") {
                let table = rest.prefix { $0.hasPrefix("|") }
                rest = rest.dropFirst(table.count)
                writeTable(table.map(Self.cells))
            } else if line.hasPrefix("- ") {
                page.macro("Bl", "-bullet")
                while rest.first?.hasPrefix("- ") == true {
                    let item = [rest.removeFirst()] + rest.prefix { $0.hasPrefix("  ") }
                    rest = rest.dropFirst(item.count - 1)
                    page.macro("It")
                    page.prose(Self.plain(item.joined(separator: " ").dropFirst(2)))
                }
                page.macro("El")
            } else {
                let paragraph = rest.prefix { !$0.isEmpty && !$0.hasPrefix("|") }
                rest = rest.dropFirst(paragraph.count)
                page.gap()
                page.prose(Self.plain(paragraph.joined(separator: " ")[...]))
            }
        }
    }

    /// Writes a list that is tagged by the first column. Other cells are labelled, except under `meaning`.
    private mutating func writeTable(_ rows: [[String]]) {
        guard let header = rows.first else { return }
        page.macro("Bl", "-tag -width Ds")
        for row in rows.dropFirst(2) {
            page.macro("It", ManualText.argument((row.first ?? "").replacing("`", with: "")))
            for (title, cell) in zip(header, row).dropFirst() where !cell.isEmpty {
                let isPlain = title == "meaning" || header.count == 2
                page.prose(isPlain ? "\(cell)." : "\(title.prefix(1).uppercased())\(title.dropFirst()): \(cell).")
            }
        }
        page.macro("El")
    }

    private static func cells(_ row: Substring) -> [String] {
        let row = row.replacing("\\|", with: "\u{0}")
        return row.dropFirst().split(separator: "|", omittingEmptySubsequences: false).dropLast()
            .map { plain($0.replacing("\u{0}", with: "|").trimmed) }
    }

    /// Replaces each link with its text.
    private static func plain(_ text: Substring) -> String {
        String(text.replacing(/\[([^\]]+)\]\([^)]+\)/) { $0.output.1 })
    }
}

extension StringProtocol {
    fileprivate var trimmed: Substring {
        let start = firstIndex { $0 != " " } ?? endIndex
        let end = lastIndex { $0 != " " }.map(index(after:)) ?? start
        return Substring(self[start..<end])
    }
}
