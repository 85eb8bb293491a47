import ArgumentParser
import Reporting

/// The commands' declarations, as `--experimental-dump-help` prints them.
struct HelpDescription: Decodable {
    struct Command: Decodable {
        var commandName: String
        var abstract: String?
        var discussion: String?
        var shouldDisplay: Bool
        var arguments: [Argument]?
        var subcommands: [Command]?

        /// The options and arguments that `--help` lists.
        var shownArguments: [Argument] { (arguments ?? []).filter(\.shouldDisplay) }

        /// The commands that `--help` lists.
        var shownSubcommands: [Command] { (subcommands ?? []).filter { $0.shouldDisplay && $0.commandName != "help" } }
    }

    struct Argument: Decodable {
        enum Kind: String, Decodable { case positional, option, flag }

        struct Name: Decodable {
            enum Kind: String, Decodable { case long, short, longWithSingleDash }

            var kind: Kind
            var name: String
        }

        var kind: Kind
        var names: [Name]?
        var valueName: String?
        var abstract: String?
        var discussion: String?
        var defaultValue: String?
        var allValues: [String]?
        var sectionTitle: String?
        var isOptional: Bool
        var isRepeating: Bool
        var shouldDisplay: Bool
    }

    var command: Command

    /// Describes `root` and all its subcommands.
    init(of root: any ParsableCommand.Type) throws {
        self = try JSON.read(Self.self, from: root._dumpHelp().utf8)
    }
}
