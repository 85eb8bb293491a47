/// The parts of a command's discussion that have sections of their own in a manual page.
struct Discussion {
    /// A line of a list.
    struct Item: Equatable {
        var term: String
        var text: String
    }

    /// The remaining sentences, without references to documents.
    private(set) var text = ""
    private(set) var exitStatus: [Item] = []
    private(set) var files: [Item] = []
    /// Command lines, without their common indentation.
    private(set) var examples: [String] = []

    init(_ discussion: String?) {
        var rest = discussion ?? ""
        if let list = rest.firstMatch(of: /(?:^|\n)Examples?:\n((?: +.+(?:\n|$))+)/) {
            examples = list.1.split(separator: "\n").map { String($0.dropFirst(2)) }
            rest.removeSubrange(list.range)
        }
        if let list = rest.firstMatch(of: /(?:^|\n)Files:\n((?: +.+(?:\n|$))+)/) {
            for line in list.1.split(separator: "\n") {
                let line = line.drop { $0 == " " }
                guard let gap = line.firstRange(of: "  ") else { continue }
                files.append(
                    Item(
                        term: String(line[..<gap.lowerBound]),
                        text: String(line[gap.upperBound...].drop { $0 == " " })
                    )
                )
            }
            rest.removeSubrange(list.range)
        }
        if let sentence = rest.firstMatch(of: /Exit status: (.+?)\.(?:\s|$)/) {
            // Each item begins with its number.
            for item in sentence.1.split(separator: /[,;] (?=[0-9])/) {
                let parts = item.split(separator: " ", maxSplits: 1)
                if parts.count == 2 { exitStatus.append(Item(term: String(parts[0]), text: String(parts[1]))) }
            }
            rest.removeSubrange(sentence.range)
        }
        rest.replace(/See \S+\.md\./, with: "")
        text = rest.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }
}
