import Foundation
import TestSupport
import Testing

/// `ringbridge manual`: pages and completions have all that the commands declare, and those who read them take them.
@Suite(.slow) struct ManualTests {
    private struct Description: Decodable {
        struct Command: Decodable {
            struct Argument: Decodable {
                struct Name: Decodable { var name: String }

                var names: [Name]?
                var shouldDisplay: Bool
            }

            var commandName: String
            var arguments: [Argument]?
            var subcommands: [Command]?
            var shouldDisplay: Bool

            /// Names of all options, those of commands below it too.
            var options: Set<String> {
                let own = (arguments ?? []).filter(\.shouldDisplay).flatMap { ($0.names ?? []).map(\.name) }
                return (subcommands ?? []).reduce(into: Set(own)) { $0.formUnion($1.options) }
            }
        }

        var command: Command
    }

    private let folder: TemporaryFolder

    init() throws {
        folder = try TemporaryFolder()
        let configuration = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appending(
            path: "../../../docs/reference/configuration.md"
        )
        let result = try run([BuiltProgram.path, "manual", folder.path, "--configuration", configuration.path])
        try #require(result.status == 0, "\(result.output)")
    }

    private func run(_ arguments: [String]) throws -> (output: String, status: Int32) {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = arguments
        let output = Pipe()
        process.standardOutput = output
        process.standardError = output
        try process.run()
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        return (text, process.terminationStatus)
    }

    private func page(_ name: String) throws -> String {
        try String(contentsOfFile: "\(folder.path)/man/\(name)", encoding: .utf8)
    }

    @Test func everyCommandHasAPageWithItsOptions() throws {
        let description = try run([BuiltProgram.path, "--experimental-dump-help"]).output
        let root = try JSONDecoder().decode(Description.self, from: Data(description.utf8)).command
        let overview = try page("man1/ringbridge.1")
        let commands = (root.subcommands ?? []).filter { $0.shouldDisplay && $0.commandName != "help" }
        #expect(commands.count > 10)
        for command in commands {
            #expect(overview.contains("Xr ringbridge-\(command.commandName) 1"), "\(command.commandName) is not listed")
            let text = try page("man1/ringbridge-\(command.commandName).1").replacing("\\", with: "")
            for option in command.options {
                #expect(text.contains("Fl \"&\(option)\""), "the page of \(command.commandName) lacks \(option)")
            }
            for section in ["SYNOPSIS", "DESCRIPTION", "EXIT STATUS", "SEE ALSO"] {
                #expect(text.contains(".Sh \(section)\n"), "the page of \(command.commandName) lacks \(section)")
            }
        }
    }

    @Test func theHelpListsTheBridgeTheDecoderAndTheFixturesFirst() throws {
        let lists = try run([BuiltProgram.path, "--help"]).output.split(separator: "SUBCOMMANDS:").dropFirst()
        #expect(lists.first?.matches(of: /\n  ([a-z]+)/).map(\.1) == ["bridge", "decode", "fixtures"])
        #expect(try run([BuiltProgram.path, "run", "--help"]) == run([BuiltProgram.path, "bridge", "--help"]))
    }

    @Test func whatTheDiscussionTellsHasItsSection() throws {
        let text = try page("man1/ringbridge-status.1")
        #expect(
            text.contains(
                ".Sh EXIT STATUS\n.Bl -tag -width Ds\n.It \"\\&0\"\nthe next step is safe now\n.It \"\\&1\"\nsomething needs attention"
            )
        )
        #expect(text.contains(".Sh FILES\n.Bl -tag -width Ds\n.It Pa \"\\&/run/ringbridge/*.sock\"\n"))
    }

    @Test(arguments: [
        "upgrade", "analyze", "decode", "check", "convert", "status", "compat", "bridge", "relay", "record",
    ])
    func mainCommandsHaveExamplesAndNameAnInstalledPage(command: String) throws {
        let text = try page("man1/ringbridge-\(command).1")
        #expect(text.contains(".Sh EXAMPLES\n.Bd -literal"))
        #expect(text.contains(".Pa /usr/share/doc/ringbridge/docs/"))
    }

    @Test func configurationFilesHaveTheirKeys() throws {
        let bridge = try page("man5/bridge.yaml.5")
        for key in ["manageAddresses", "totem.corosyncConf", "deadNode"] {
            #expect(bridge.contains(key), "bridge.yaml(5) lacks \(key)")
        }
        #expect(try page("man5/node.yaml.5").contains("linkMode"))
    }

    /// mandoc complains of whatever a reader would stumble over.
    @Test(.enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/mandoc"), "mandoc is not installed"))
    func mandocIsContent() throws {
        let files = try FileManager.default.subpathsOfDirectory(atPath: "\(folder.path)/man").filter {
            $0.contains("/")
        }
        let result = try run(["mandoc", "-Tlint", "-W", "warning"] + files.map { "\(folder.path)/man/\($0)" })
        #expect(result.output.isEmpty && result.status == 0, "\(result.output)")
    }

    @Test func shellsTakeTheCompletions() throws {
        let bash = try run([
            "bash", "-c",
            """
            source "$0" && COMP_WORDS=(ringbridge sta) COMP_CWORD=1 COMP_LINE='ringbridge sta' COMP_POINT=14 COMP_TYPE=9
            _ringbridge ringbridge sta ringbridge; echo "${COMPREPLY[@]}"
            """,
            "\(folder.path)/bash-completion/completions/ringbridge",
        ])
        #expect(
            bash.output.split(separator: " ").map { $0.filter { !$0.isWhitespace } } == ["status"],
            "\(bash.output)"
        )
        for (shell, file) in [
            ("zsh", "zsh/site-functions/_ringbridge"), ("fish", "fish/vendor_completions.d/ringbridge.fish"),
        ] {
            #expect(try String(contentsOfFile: "\(folder.path)/\(file)", encoding: .utf8).contains("set-cib-aside"))
            guard FileManager.default.isExecutableFile(atPath: "/usr/bin/\(shell)") else { continue }
            let checked = try run([shell, "-n", "\(folder.path)/\(file)"])
            #expect(checked.status == 0, "\(shell): \(checked.output)")
        }
    }
}
