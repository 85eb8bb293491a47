import ArgumentParser

/// Arguments in tshark's style: a value may follow its letter (`-c5`), and letters may be joined (`-nr FILE`).
enum TsharkArguments {
    /// The short options of `decode` and `analyze` with a value, and those without.
    private static let valued = Set("rifscYTeEztOw")
    private static let flags = Set("pVxqnlDh")
    private static let commands = ["decode", "analyze"]

    /// Parses `arguments`. An unknown option is reported in preference to its consequences, such as a missing input,
    /// which the parser would report first.
    static func parse(_ arguments: [String]) throws -> any ParsableCommand {
        let arguments = try separated(arguments)
        do {
            return try RingbridgeCommand.parseAsRoot(arguments)
        } catch {
            guard !RingbridgeCommand.exitCode(for: error).isSuccess, let command = arguments.first,
                commands.contains(command),
                let option = try firstUnknownOption(of: command, in: arguments.dropFirst())
            else { throw error }
            // The parser's own error suggests similar names.
            guard !RingbridgeCommand.message(for: error).hasPrefix("Unknown option '\(option)'") else { throw error }
            throw unknown(option, of: command)
        }
    }

    private static func firstUnknownOption(of command: String, in arguments: ArraySlice<String>) throws -> String? {
        let declared = try HelpDescription(of: RingbridgeCommand.self).command.subcommands?.first {
            $0.commandName == command
        }?.arguments
        var takesValue = ["-h": false, "--help": false, "--version": false]
        for argument in declared ?? [] {
            for name in argument.names ?? [] {
                takesValue[(name.kind == .long ? "--" : "-") + name.name] = argument.kind == .option
            }
        }
        var rest = arguments
        while let argument = rest.popFirst(), argument != "--" {
            guard argument.hasPrefix("-"), argument.count > 1 else { continue }
            let name = String(argument.prefix { $0 != "=" })
            guard let hasValue = takesValue[name] else { return name }
            if hasValue, name == argument { rest = rest.dropFirst() }
        }
        return nil
    }

    private static func unknown(_ option: String, of command: String) -> ValidationError {
        ValidationError("there is no option \(option); `ringbridge \(command) --help` lists all options")
    }

    /// Splits joined options and values. Throws for an unknown letter before interpreting the letters after it.
    private static func separated(_ arguments: [String]) throws -> [String] {
        guard let command = arguments.first, commands.contains(command) else { return arguments }
        if arguments.dropFirst().first == "--version" { return ["--version"] }
        var result = [command]
        var rest = arguments.dropFirst()
        while let argument = rest.popFirst() {
            guard argument.hasPrefix("-"), !argument.hasPrefix("--"), argument.count > 1 else {
                result.append(argument)
                // Everything after `--` is a file.
                if argument == "--" { return result + rest }
                continue
            }
            var letters = argument.dropFirst()
            while let letter = letters.popFirst() {
                result.append("-\(letter)")
                if valued.contains(letter) {
                    if !letters.isEmpty {
                        result.append(String(letters))
                    } else if let value = rest.popFirst() {
                        result.append(value)
                    }
                    break
                }
                guard flags.contains(letter) else { throw unknown("-\(letter)", of: command) }
            }
        }
        return result
    }
}
