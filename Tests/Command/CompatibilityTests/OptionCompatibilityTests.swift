import Foundation
import TestSupport
import Testing

/// Every command and option, hidden ones too, as the program describes them to other programs.
@Suite(.slow) struct OptionCompatibilityTests {
    private struct Description: Decodable {
        var command: Command
    }

    private struct Command: Decodable {
        var commandName: String
        var subcommands: [Command]?
        var arguments: [Argument]?
        var aliases: [String]?

        var names: Set<String> { Set([commandName] + (aliases ?? [])) }
    }

    private struct Argument: Decodable {
        struct Name: Decodable, Hashable {
            var kind: String
            var name: String
        }

        /// positional, option or flag.
        var kind: String
        var names: [Name]?
        var isOptional: Bool
        var isRepeating: Bool
        var defaultValue: String?
        var allValues: [String]?
    }

    /// The changelog has an upgrade step for each of these.
    private static let changedDefaults = ["ringbridge rehearse seeds"]

    @Test(arguments: Release.having("outputs/commands.json")) func everyOneIsThere(_ release: Release) throws {
        let old = try JSONDecoder().decode(Description.self, from: Data(try release.bytes(of: "outputs/commands.json")))
        let text = try Program.run(["--experimental-dump-help"], in: "/").output
        let new = try JSONDecoder().decode(Description.self, from: Data(text.utf8))
        #expect(old.command.subcommands?.isEmpty == false)
        compare(new.command, with: old.command, path: "ringbridge")
    }

    private func compare(_ new: Command, with old: Command, path: String) {
        let positional = (new.arguments ?? []).filter { $0.kind == "positional" }
        var places = positional.makeIterator()
        for argument in old.arguments ?? [] {
            let names = Set(argument.names ?? [])
            let title = "\(path) \(names.isEmpty ? "argument" : names.map(\.name).sorted().joined(separator: "|"))"
            let found = names.isEmpty ? places.next() : new.arguments?.first { names.isSubset(of: $0.names ?? []) }
            guard let found, found.kind == argument.kind else {
                Issue.record("\(title) is gone")
                continue
            }
            #expect(found.isOptional || !argument.isOptional, "\(title) may be left out")
            #expect(found.isRepeating || !argument.isRepeating, "\(title) may be repeated")
            #expect(Set(argument.allValues ?? []).isSubset(of: found.allValues ?? []), "values of \(title)")
            // A flag's default says nothing of what the command does without it.
            guard argument.kind == "option", !Self.changedDefaults.contains(title) else { continue }
            #expect(found.defaultValue == argument.defaultValue, "default of \(title)")
        }
        for command in old.subcommands ?? [] {
            guard let found = new.subcommands?.first(where: { $0.names.isSuperset(of: command.names) }) else {
                Issue.record("\(path) \(command.commandName) is gone")
                continue
            }
            compare(found, with: command, path: "\(path) \(command.commandName)")
        }
    }
}
