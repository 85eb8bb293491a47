import Foundation
import TestSupport
import Testing

/// What was typed and what came of it: options, exit statuses, output.
@Suite(.slow, Lanes(2)) struct CommandCompatibilityTests {
    /// A line of `commands.txt`.
    struct Command: Sendable, CustomStringConvertible {
        var release: Release
        /// The exit statuses that are allowed: several where the status is a verdict.
        var statuses: [Int32]
        /// The file with the output, if it was kept.
        var output: String?
        var arguments: [String]

        var description: String { "\(release): ringbridge \(arguments.joined(separator: " "))" }

        init?(_ line: String, of release: Release) {
            let words = line.split(separator: " ").map(String.init)
            guard words.count > 2 else { return nil }
            self.release = release
            statuses = words[0].split(separator: "|").compactMap { Int32($0) }
            output = words[1] == "-" ? nil : words[1]
            arguments = Array(words[2...])
        }

        static let all = Release.all.flatMap { release in
            ((try? release.lines(of: "commands.txt")) ?? []).compactMap { Command($0, of: release) }
        }
    }

    @Test(arguments: Command.all) func itDoesWhatItDid(_ command: Command) throws {
        let temporary = try TemporaryFolder()
        let folder = "\(temporary.path)/copy"
        try command.release.copy(to: folder)
        let result = try Program.run(command.arguments, in: folder)
        // The changelog announces this status for a check that is incomplete, which used to pass.
        let isCheck = command.arguments[0] == "check" || command.arguments.contains("--check")
        let isIncomplete = isCheck && result.output.contains(/(?i)not checked: |"unchecked"/)
        #expect((command.statuses + (isIncomplete ? [3] : [])).contains(result.status), "\(result.errors)")
        guard let name = command.output else { return }
        let old = try command.release.text(of: "outputs/\(name)")
        switch URL(fileURLWithPath: name).pathExtension {
        case "json":
            #expect(try JSONValue(result.output).difference(from: try JSONValue(old)) == nil)
        case "keys": #expect(try JSONValue(result.output).missingKeys(of: try JSONValue(old)) == [])
        case "ndjson":
            let lines = result.output.split(separator: "\n").map(String.init)
            let oldLines = old.split(separator: "\n").map(String.init)
            try #require(lines.count == oldLines.count)
            for (new, old) in zip(lines, oldLines) {
                if old.contains(#""not-checked""#) {
                    // A later release may reach a verdict on it, which needs no reason, and changes the totals.
                    let missing = try JSONValue(new).missingKeys(of: try JSONValue(old))
                    #expect(missing.filter { !$0.contains("reason") } == [])
                } else {
                    #expect(try JSONValue(new).difference(from: try JSONValue(old)) == nil)
                }
            }
        case "csv":
            let columns = columnsOfCSV(result.output)
            for (title, values) in columnsOfCSV(old) { #expect(columns[title] == values, "column \(title)") }
        case "list": #expect(firstMissingLine(of: old, in: result.output) == nil)
        default: #expect(result.output == old)
        }
    }

    /// A node that is added later gets the current agents, under the CIB that the release wrote.
    @Test(arguments: Release.having("converted/install-agents.sh"))
    func theAgentsKeepTheirParameters(_ release: Release) throws {
        let folder = try TemporaryFolder()
        let arguments = ["convert", "\(release.folder)/upgrade/cluster.conf", "--wrap", "apache", "--output", "new"]
        let result = try Program.run(arguments, in: folder.path)
        try #require(result.status == 0, "\(result.errors)")
        for name in ["cib.xml", "install-agents.sh"] {
            let old = stableNames(in: try release.text(of: "converted/\(name)"))
            let new = stableNames(in: try String(contentsOfFile: "\(folder.path)/new/\(name)", encoding: .utf8))
            #expect(!old.isEmpty)
            #expect(old.subtracting(new).sorted() == [], "\(name)")
        }
    }

    /// The names of Ringbridge's own agents, their parameters and its meta attributes.
    private func stableNames(in text: String) -> Set<String> {
        let parts: [String] = text.components(separatedBy: "\"")
        let leads = ["<parameter name=", "<resource-agent name="]
        var names: Set<String> = []
        for (before, quoted) in zip(parts, parts.dropFirst()) where !quoted.contains("$") {
            let isDeclared = leads.contains { before.hasSuffix($0) }
            if isDeclared || quoted.hasPrefix("rgmanager_") || quoted.hasPrefix("rgmanager-") { names.insert(quoted) }
        }
        return names
    }

    /// The first line of `old` that does not come in `new`, in the same order.
    private func firstMissingLine(of old: String, in new: String) -> Substring? {
        var rest = new.split(separator: "\n")[...]
        for line in old.split(separator: "\n") {
            guard let place = rest.firstIndex(of: line) else { return line }
            rest = rest[(place + 1)...]
        }
        return nil
    }
}
