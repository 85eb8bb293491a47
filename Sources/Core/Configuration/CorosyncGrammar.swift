import Reporting
import TotemWire

/// The grammar of corosync.conf: sections in braces, `key: value` lines, comments (coroparse.c:288@cs3, parse_section).
///
/// Up to corosync 2, the daemons skip lines that they do not understand, and any text on the line of a closing brace
/// (coroparse.c:280@ne). corosync 3 refuses to start with either.
package struct CorosyncSection: Sendable, Hashable {
    /// A `key: value` line.
    package struct Entry: Sendable, Hashable {
        package var key: String
        package var value: String
        package var place: ConfigurationPlace
    }

    /// A line that older daemons skip, and that stops corosync 3.
    package struct StrayLine: Sendable, Hashable {
        package var text: String
        package var place: ConfigurationPlace
    }

    /// Its name; empty for the file itself.
    package var name: String
    /// The position of its opening line.
    package var place: ConfigurationPlace
    /// The line of its closing brace; for the file itself the last one.
    package var end = 0
    /// Its entries, in order.
    package var entries: [Entry] = []
    /// The sections inside, in order.
    package var sections: [CorosyncSection] = []
    /// The lines in it that are skipped.
    package var strayLines: [StrayLine] = []

    /// The effective entry for `key`, which is the last one.
    package func value(_ key: String) -> Entry? { entries.last { $0.key == key } }

    /// The first section called `name`.
    package func section(_ name: String) -> CorosyncSection? { sections.first { $0.name == name } }

    /// The effective entry for each path below this section, except for nodes and interfaces, which repeat.
    var entriesByPath: [String: Entry] {
        var result: [String: Entry] = [:]
        func add(_ section: CorosyncSection, path: String) {
            guard path != "nodelist.node.", path != "totem.interface." else { return }
            for entry in section.entries { result[path + entry.key] = entry }
            for inner in section.sections { add(inner, path: "\(path)\(inner.name).") }
        }
        add(self, path: "")
        return result
    }

    /// A copy in which sections of the same name are merged, as the daemons do since corosync 2. The last of equal keys
    /// wins, and the nodes of a second nodelist override those of the first, one by one (coroparse.c:581@cs3,
    /// main_config_parser_cb).
    var merged: CorosyncSection {
        var result = self
        result.sections = []
        var indices: [String: Int] = [:]
        for section in sections {
            guard let index = indices[section.name] else {
                indices[section.name] = result.sections.count
                result.sections.append(section)
                continue
            }
            result.sections[index].entries += section.entries
            if section.name == "nodelist" {
                result.sections[index].overlay(section.sections)
            } else {
                result.sections[index].sections += section.sections
            }
        }
        return result
    }

    private mutating func overlay(_ nodes: [CorosyncSection]) {
        for (index, node) in nodes.enumerated() {
            if index < sections.count {
                sections[index].entries += node.entries
            } else {
                sections.append(node)
            }
        }
    }

    /// Reads a whole file as the daemon of `generation` does.
    package static func parse(
        _ text: String,
        file: String,
        generation: TotemGeneration = .corosync3
    ) throws(ConfigurationError) -> CorosyncSection {
        if !text.utf8.contains(UInt8(ascii: "\n")), text.utf8.dropLast().contains(UInt8(ascii: "\r")) {
            throw ConfigurationError(
                ConfigurationPlace(file: file),
                "ends its lines with carriage returns alone, so corosync reads it as one line",
                remedy: "save it with Unix line endings"
            )
        }
        var lines = Lines(rest: Self.lines(of: text)[...], file: file, skips: generation < .corosync3)
        return try parse(name: "", pathSize: 0, from: &lines)
    }

    /// Whether `text` is meant to be a corosync.conf, even a malformed one. None of these lines is valid in
    /// Ringbridge's YAML files.
    static func isCorosyncConf(_ text: String) -> Bool {
        text.split(whereSeparator: \.isNewline).contains { line in
            let words = line.lowercased().filter { !$0.isWhitespace && $0 != "\u{FEFF}" }
            return words == "totem"
                || ["totem{", "nodelist{", "quorum{", "logging{", "ring0_addr:"].contains { words.hasPrefix($0) }
        }
    }

    /// The lines of a file as the daemons count them: only a line feed ends a line. Carriage returns from other systems
    /// are removed.
    package static func lines(of text: String) -> [String] {
        text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map { line in
            String(decoding: line.last == UInt8(ascii: "\r") ? line.dropLast() : line, as: UTF8.self)
        }
    }

    private struct Lines {
        var rest: ArraySlice<String>
        var file: String
        /// Whether unrecognised lines are skipped.
        var skips: Bool
        var number = 0

        var place: ConfigurationPlace { ConfigurationPlace(file: file, line: number) }

        mutating func next() -> String? {
            guard let line = rest.popFirst() else { return nil }
            number += 1
            return trimmed(line)
        }
    }

    /// The daemon stores a value under the names of all enclosing sections, which together must be shorter than this
    /// (ICMAP_KEYNAME_MAXLEN).
    private static let pathLimit = 255

    private static func parse(
        name: String,
        pathSize: Int,
        from lines: inout Lines
    ) throws(ConfigurationError) -> CorosyncSection {
        guard pathSize < pathLimit else {
            throw ConfigurationError(
                lines.place,
                "sections are nested too deeply",
                remedy: "add the missing closing braces"
            )
        }
        var section = CorosyncSection(name: name, place: lines.place)
        while let line = lines.next() {
            if line.isEmpty || line.hasPrefix("#") { continue }
            if let brace = line.firstIndex(of: "{") {
                let inner = try sectionName(line, brace, at: lines.place)
                section.sections.append(try parse(name: inner, pathSize: pathSize + inner.utf8.count + 1, from: &lines))
            } else if let colon = line.firstIndex(of: ":") {
                section.entries.append(
                    Entry(
                        key: trimmed(line[..<colon]),
                        value: trimmed(line[line.index(after: colon)...]),
                        place: lines.place
                    )
                )
            } else if line == "}" || lines.skips && line.contains("}") {
                guard !name.isEmpty else {
                    throw ConfigurationError(
                        lines.place,
                        "one closing brace too many",
                        remedy: "remove it, or add the missing `name {` above it"
                    )
                }
                section.end = lines.number
                return section
            } else if lines.skips {
                section.strayLines.append(StrayLine(text: line, place: lines.place))
            } else {
                throw ConfigurationError(
                    lines.place,
                    "`\(line)` is not valid in corosync.conf",
                    remedy: "write `name {`, `key: value`, `}` or a `# comment`, each on its own line"
                )
            }
        }
        guard name.isEmpty else {
            throw ConfigurationError(
                section.place,
                "section \(name) is not closed",
                remedy: "add the missing closing brace"
            )
        }
        section.end = lines.number
        return section
    }

    private static func sectionName(
        _ line: String,
        _ brace: String.Index,
        at place: ConfigurationPlace
    ) throws(ConfigurationError) -> String {
        var name = trimmed(line[..<brace])
        // `totem: {` opens the section totem.
        while name.last == ":" { name = trimmed(name.dropLast()) }
        // A secret that ends in a brace must not become a name, which messages quote.
        guard !name.isEmpty, !name.hasPrefix("key:"), trimmed(line[line.index(after: brace)...]).isEmpty else {
            throw ConfigurationError(
                place,
                "a section of corosync.conf must open with `name {`, alone on its line",
                remedy: "put the name and the brace on one line, and anything else on the next"
            )
        }
        guard !name.hasPrefix("\u{FEFF}") else {
            throw ConfigurationError(
                place,
                "begins with a byte order mark, which corosync reads as part of the section name \(name.dropFirst())",
                remedy: "save the file as UTF-8 without one"
            )
        }
        return name
    }

    private static func trimmed(_ text: some StringProtocol) -> String {
        let isBlank: (Character) -> Bool = { $0 == " " || $0 == "\t" || $0 == "\r" }
        let tail = text.drop(while: isBlank)
        guard let last = tail.lastIndex(where: { !isBlank($0) }) else { return "" }
        return String(tail[...last])
    }
}
