/// The parts of a command's discussion that have sections of their own in a manual page.
struct Discussion {
    /// A line of a list.
    struct Item: Equatable {
        var term: String
        var text: String
    }

    /// What is left: sentences, without references to documents.
    private(set) var text = ""
    private(set) var exitStatus: [Item] = []
    private(set) var files: [Item] = []

    /// Takes `discussion` apart.
    init(_ discussion: String?) {
        var rest = discussion ?? ""
        if let list = rest.firstMatch(of: /(?:^|\n)Files:\n((?: +.+(?:\n|$))+)/) {
            for line in list.1.split(separator: "\n") {
                let line = line.drop { $0 == " " }
                guard let gap = line.firstRange(of: "  ") else { continue }
                files.append(Item(term: String(line[..<gap.lowerBound]), text: String(line[gap.upperBound...].drop { $0 == " " })))
            }
            rest.removeSubrange(list.range)
        }
        if let sentence = rest.firstMatch(of: /Exit status: (.+?)\.(?:\s|$)/) {
            // Each begins with its number.
            for item in sentence.1.split(separator: /, (?=[0-9])/) {
                let parts = item.split(separator: " ", maxSplits: 1)
                if parts.count == 2 { exitStatus.append(Item(term: String(parts[0]), text: String(parts[1]))) }
            }
            rest.removeSubrange(sentence.range)
        }
        rest.replace(/See docs\/[a-z0-9-]+\.md\./, with: "")
        text = rest.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }
}
