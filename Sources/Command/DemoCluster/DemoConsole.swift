import Glibc

/// The output of a demonstration: parts, their numbered steps, and the results of each.
package struct DemoConsole {
    package enum Level {
        case summary
        /// Printed with `--verbose`, or if its step fails.
        case detail
    }

    private static let indent = "    "

    private let isVerbose: Bool
    private var step = 0
    /// The details of the current step that have not been printed.
    private var withheld: [String] = []

    init(isVerbose: Bool) { self.isVerbose = isVerbose }

    mutating func write(_ text: String, _ level: Level = .summary) {
        guard isVerbose || level == .summary else { return withheld.append(text) }
        print(text)
        fflush(nil)
    }

    /// Begins a part.
    package mutating func introduce(_ title: String, _ text: String, _ level: Level = .summary) {
        withheld = []
        write("\n\(title)\n\(String(repeating: "=", count: title.count))\n\(text)", level)
    }

    /// Begins a step.
    package mutating func begin(_ title: String, _ level: Level = .summary) {
        withheld = []
        if isVerbose || level == .summary { step += 1 }
        write("\n" + "\(step)".padded(to: Self.indent.count) + title, level)
    }

    package mutating func result(_ text: String, _ level: Level = .summary) { write(Self.indent + text, level) }

    /// For the output of another program.
    package mutating func quote(_ text: String, _ level: Level = .summary) {
        for line in text.split(separator: "\n") { result("| \(line)", level) }
    }

    mutating func revealDetails() {
        for text in withheld { write(text) }
        withheld = []
    }
}

extension String {
    func padded(to width: Int) -> String { self + String(repeating: " ", count: max(0, width - count)) }
}
