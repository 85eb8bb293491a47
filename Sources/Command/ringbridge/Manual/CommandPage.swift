/// The manual page of a command, generated from its declaration.
///
/// These parts of a command's discussion become sections of their own:
///
///     Exit status: 0 all is well, 1 something needs attention. See docs/upgrade/relay.md.
///
///     Files:
///       /run/ringbridge  sockets
///
///     Examples:
///       ringbridge status --watch
struct CommandPage {
    private static let documentation = "/usr/share/doc/ringbridge/"

    private let command: HelpDescription.Command
    /// The page's name and the command as it is typed.
    let name: String
    private let call: String
    private let discussion: Discussion
    private var page = ManualText()

    /// The page of `command`, which is below the command `parent`. The exit statuses default to those of `root`.
    init(_ command: HelpDescription.Command, of parent: String?, root: HelpDescription.Command, heading: ManualHeading)
    {
        self.command = command
        name = [parent, command.commandName].compactMap(\.self).joined(separator: "-")
        call = [parent, command.commandName].compactMap(\.self).joined(separator: " ")
        discussion = Discussion(command.discussion)
        heading.write(name, section: 1, to: &page)
        writeBeginning()
        writeArguments(of: command, heading: "Sh")
        for subcommand in command.shownSubcommands where parent != nil { write(subcommand) }
        if !discussion.files.isEmpty {
            page.macro("Sh", "FILES")
            writeList(discussion.files) { "Pa \(ManualText.argument($0))" }
        }
        page.macro("Sh", "EXIT STATUS")
        let status = discussion.exitStatus.isEmpty ? Discussion(root.discussion).exitStatus : discussion.exitStatus
        writeList(status) { ManualText.argument($0) }
        if !discussion.examples.isEmpty {
            page.macro("Sh", "EXAMPLES")
            page.literal(discussion.examples)
        }
        writeReferences(isRoot: parent == nil)
    }

    var text: String { page.text }

    private mutating func writeBeginning() {
        let abstract = (command.abstract ?? "").drop { $0 == " " }
        page.macro("Sh", "NAME")
        page.macro("Nm", name)
        // By convention, this line has no capital letter and no full stop.
        page.macro(
            "Nd",
            ManualText.argument(abstract.prefix(1).lowercased() + abstract.dropFirst().trimmingSuffix("."))
        )
        page.macro("Sh", "SYNOPSIS")
        writeSynopsis(of: command, call: call)
        page.macro("Sh", "DESCRIPTION")
        page.prose(discussion.text.isEmpty ? String(abstract) : discussion.text)
        guard call == name else { return }
        page.macro("Bl", "-tag -width Ds")
        for command in command.shownSubcommands {
            page.macro("It", "Xr \(name)-\(command.commandName) 1")
            page.prose(command.abstract ?? "")
        }
        page.macro("El")
    }

    private mutating func writeSynopsis(of command: HelpDescription.Command, call: String) {
        page.macro("Nm", ManualText.argument(call))
        let arguments = command.shownArguments
        // As in --help, a long list of options is left out.
        let isLong = arguments.count > 12
        if isLong { page.macro("Op", "Ar option ...") }
        for argument in arguments where !["help", "version"].contains(argument.names?.last?.name) {
            if isLong, argument.isOptional, argument.kind != .positional { continue }
            page.macro(
                argument.isOptional ? "Op" : argument.firstMacro,
                argument.isOptional ? argument.usage : argument.usageWithoutMacro
            )
        }
        if !command.shownSubcommands.isEmpty { page.macro("Ar", "command") }
    }

    private mutating func write(_ subcommand: HelpDescription.Command) {
        let discussion = Discussion(subcommand.discussion)
        page.macro("Sh", ManualText.argument("\(call) \(subcommand.commandName)".uppercased()))
        writeSynopsis(of: subcommand, call: "\(call) \(subcommand.commandName)")
        page.macro("Pp")
        page.prose([subcommand.abstract ?? "", discussion.text].joined(separator: " "))
        if !discussion.exitStatus.isEmpty {
            page.macro("Pp")
            page.prose(
                "Exit status: " + discussion.exitStatus.map { "\($0.term) \($0.text)" }.joined(separator: ", ") + "."
            )
        }
        if !discussion.examples.isEmpty { page.literal(discussion.examples) }
        writeArguments(of: subcommand, heading: nil)
    }

    /// The arguments with the headings of their groups, the options without one last, as in `--help`.
    private mutating func writeArguments(of command: HelpDescription.Command, heading: String?) {
        var groups: [(title: String?, arguments: [HelpDescription.Argument])] = []
        for argument in command.shownArguments {
            let title = argument.sectionTitle
            if let index = groups.firstIndex(where: { $0.title == title }) {
                groups[index].arguments.append(argument)
            } else {
                groups.append((title, [argument]))
            }
        }
        if let heading { page.macro(heading, "OPTIONS") }
        for group in groups.filter({ $0.title != nil }) + groups.filter({ $0.title == nil }) {
            if let title = group.title {
                page.macro("Ss", ManualText.argument(title))
            } else if groups.count > 1 {
                page.macro("Ss", "Other options")
            }
            page.macro("Bl", "-tag -width Ds")
            for (index, argument) in group.arguments.enumerated() {
                page.macro("It", argument.title)
                // A flag and its negation share one description.
                let next = index + 1 < group.arguments.count ? group.arguments[index + 1] : nil
                if argument.kind == .flag, next?.kind == .flag, next?.abstract == argument.abstract { continue }
                page.prose(argument.description)
            }
            page.macro("El")
        }
    }

    private mutating func writeList(_ items: [Discussion.Item], term: (String) -> String) {
        page.macro("Bl", "-tag -width Ds")
        for item in items {
            page.macro("It", term(item.term))
            page.prose(item.text)
        }
        page.macro("El")
    }

    private mutating func writeReferences(isRoot: Bool) {
        page.macro("Sh", "SEE ALSO")
        let commands = [command] + (isRoot ? [] : command.shownSubcommands)
        let everything = commands.flatMap {
            [$0.discussion ?? ""] + $0.shownArguments.map { $0.abstract ?? "" }
        }
        var pages = isRoot ? [] : [("ringbridge", 1)]
        for text in everything {
            pages += text.matches(of: /`ringbridge ([a-z-]+)/).map { ("ringbridge-\($0.1)", 1) }
            pages += text.matches(of: /\b(bridge|node)\.yaml\b/).map { ("\($0.1).yaml", 5) }
        }
        let sorted = Set(pages.filter { $0.0 != name }.map { "\($0.1) \($0.0)" }).sorted()
        let documents = Set(
            everything.flatMap { $0.matches(of: /docs\/[A-Za-z0-9\/\-]+\.md/).map { String($0.output) } }
        ).sorted()
        let references =
            sorted.map { entry in "Xr \(entry.dropFirst(2)) \(entry.prefix(1))" }
            + (documents.isEmpty && isRoot ? ["README.md"] : documents).map { "Pa \(Self.documentation)\($0)" }
        for (index, reference) in references.enumerated() {
            page.macro(String(reference.prefix(2)), reference.dropFirst(3) + (index + 1 < references.count ? " ," : ""))
        }
    }
}

extension HelpDescription.Argument {
    private var value: String { "Ar \(ManualText.argument(valueName ?? "value"))" }

    private static func option(_ name: Name) -> String {
        "\(name.kind == .long ? "Fl Fl" : "Fl") \(ManualText.argument(name.name))"
    }

    /// The argument as it appears in a synopsis.
    fileprivate var usage: String {
        let name = names?.first { $0.kind == .long } ?? names?.first
        let parts = [name.map(Self.option), kind == .flag ? nil : value, isRepeating ? "..." : nil]
        return parts.compactMap(\.self).joined(separator: " ")
    }

    fileprivate var firstMacro: String { String(usage.prefix(2)) }
    fileprivate var usageWithoutMacro: String { String(usage.dropFirst(3)) }

    /// All its names, and its value.
    fileprivate var title: String {
        let names = (names ?? []).map(Self.option).joined(separator: " , ")
        return [names.isEmpty ? nil : names, kind == .flag ? nil : value].compactMap(\.self).joined(separator: " ")
    }

    /// Its description, as in `--help`.
    fileprivate var description: String {
        let values = allValues.map { "values: \($0.joined(separator: ", "))" }
        let notes = [values, kind == .flag ? nil : defaultValue.map { "default: \($0)" }].compactMap(\.self)
        return [abstract, discussion, notes.isEmpty ? nil : "(\(notes.joined(separator: "; ")))"].compactMap(\.self)
            .joined(separator: " ")
    }
}

extension Substring {
    fileprivate func trimmingSuffix(_ suffix: String) -> Substring { hasSuffix(suffix) ? dropLast(suffix.count) : self }
}
