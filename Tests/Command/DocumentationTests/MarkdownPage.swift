import Foundation

/// The links of a Markdown page, and the anchors that GitHub gives it.
struct MarkdownPage {
    struct Link: Equatable {
        var target: String
        var offset: Int
    }

    private(set) var links: [Link] = []
    private(set) var anchors: [String] = []

    init(_ file: TextFile) {
        var prose = file.bytes
        Self.eraseCodeBlocks(&prose)
        readAnchors(prose)
        Self.eraseCodeSpans(&prose)
        readLinks(prose)
    }

    // MARK: Headings

    private mutating func readAnchors(_ prose: [UInt8]) {
        var occurrences: [String: Int] = [:]
        for line in prose.split(separator: UInt8(ascii: "\n")) where line.first == UInt8(ascii: "#") {
            let text = String(decoding: line, as: UTF8.self)
            guard let heading = text.wholeMatch(of: /#{1,6} +(.*?)( +#+)? */)?.1 else { continue }
            let anchor = Self.anchor(of: String(heading))
            let earlier = occurrences[anchor, default: 0]
            occurrences[anchor] = earlier + 1
            anchors.append(earlier == 0 ? anchor : "\(anchor)-\(earlier)")
        }
    }

    /// GitHub's rule: lower case, punctuation dropped, spaces to dashes. Of a link only its text counts.
    static func anchor(of heading: String) -> String {
        let text = heading.replacing(/\[([^\]]*)\]\([^)]*\)/) { $0.1 }
        let kept = text.lowercased().unicodeScalars.filter {
            $0.properties.isAlphabetic || $0.properties.generalCategory == .decimalNumber
                || " -_".unicodeScalars.contains($0)
        }
        return String(String.UnicodeScalarView(kept)).replacing(" ", with: "-")
    }

    // MARK: Links

    private mutating func readLinks(_ prose: [UInt8]) {
        for index in prose.indices.dropFirst()
        where prose[index] == UInt8(ascii: "(") && prose[index - 1] == UInt8(ascii: "]") {
            var depth = 1
            let target = prose[(index + 1)...].prefix { byte in
                if byte == UInt8(ascii: "(") { depth += 1 }
                if byte == UInt8(ascii: ")") { depth -= 1 }
                return depth > 0 && byte > UInt8(ascii: " ")
            }
            add(target, at: index + 1)
        }
        // [name]: target
        var start = 0
        for line in prose.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false) {
            if line.first == UInt8(ascii: "["),
                let found = String(decoding: line, as: UTF8.self).prefixMatch(of: /\[[^\]]+\]: *(\S+)/)
            {
                add(found.1.utf8, at: start)
            }
            start += line.count + 1
        }
    }

    private mutating func add(_ target: some Collection<UInt8>, at offset: Int) {
        links.append(
            Link(target: String(decoding: target, as: UTF8.self).trimmingCharacters(in: ["<", ">"]), offset: offset)
        )
    }

    // MARK: Code, in which nothing is a link

    private static func eraseCodeBlocks(_ text: inout [UInt8]) {
        var fence: Substring?
        var listIndent = 0
        var follows = true
        var start = 0
        while start < text.count {
            let end = text[start...].firstIndex(of: UInt8(ascii: "\n")) ?? text.count
            defer { start = end + 1 }
            let indent = text[start..<end].prefix { $0 == UInt8(ascii: " ") }.count
            let line = String(decoding: text[(start + indent)..<end], as: UTF8.self)
            if let open = fence {
                if line.hasPrefix(open) { fence = nil }
            } else if let marks = line.prefixMatch(of: /```+|~~~+/)?.0 {
                fence = marks
            } else if line.isEmpty {
                follows = true
                continue
            } else if follows && indent >= listIndent + 4 {
                // An indented code block continues while its lines are indented.
            } else {
                follows = false
                if let marker = line.prefixMatch(of: /([-*+]|[0-9]+[.)]) +/)?.0 {
                    listIndent = indent + marker.count
                } else if indent < listIndent {
                    listIndent = 0
                }
                continue
            }
            erase(start..<end, in: &text)
        }
    }

    private static func eraseCodeSpans(_ text: inout [UInt8]) {
        var index = 0
        while let open = text[index...].firstIndex(of: UInt8(ascii: "`")) {
            let marks = text[open...].prefix { $0 == UInt8(ascii: "`") }.count
            index = open + marks
            var place = index
            // A code span ends at the same number of backticks, and never extends past its paragraph.
            while place < text.count,
                text[place] != UInt8(ascii: "\n") || place + 1 < text.count && text[place + 1] != UInt8(ascii: "\n")
            {
                let run = text[place...].prefix { $0 == UInt8(ascii: "`") }.count
                if run == marks {
                    erase(open..<(place + run), in: &text)
                    index = place + run
                    break
                }
                place += max(run, 1)
            }
        }
    }

    private static func erase(_ range: Range<Int>, in text: inout [UInt8]) {
        for index in range where text[index] != UInt8(ascii: "\n") { text[index] = UInt8(ascii: " ") }
    }
}
