import ArgumentParser
import CLinuxNet
import Glibc

/// The command `ringbridge`.
@main
struct RingbridgeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ringbridge",
        abstract: "Rolling upgrades of corosync and Pacemaker clusters across incompatible wire protocols.",
        discussion: """
            Exit status: 0 done, 1 a check failed, 2 the input or the arguments cannot be used. Errors are one line on standard error.
            """,
        version: Version.text,
        groupedSubcommands: [
            CommandGroup(
                name: "Upgrade",
                subcommands: [
                    UpgradeCommand.self, ConvertCommand.self, CheckCommand.self, RehearseCommand.self, StatusCommand.self,
                    ReopenCommand.self,
                ]
            ),
            CommandGroup(
                name: "Service",
                subcommands: [
                    RelayCommand.self, GuardCommand.self, RunCommand.self, GatewayCommand.self, MonitorCommand.self,
                    WaitForRingCommand.self,
                    SetCIBAsideCommand.self,
                ]
            ),
            CommandGroup(
                name: "Analysis",
                subcommands: [
                    RecordCommand.self, AnalyzeCommand.self, DecodeCommand.self, FieldsCommand.self, DialectsCommand.self,
                    WiresharkPluginCommand.self,
                    ExtcapCommand.self,
                ]
            ),
            CommandGroup(
                name: "Test",
                subcommands: [CompatCommand.self, DemoCommand.self, NodeSubcommand.self, FixturesCommand.self, ManualCommand.self]
            ),
        ]
    )

    /// A starter may have closed some of the three. The next file to be opened would take its place, and get what is meant for the log.
    private static func openStandardDescriptors() {
        // The lowest free number is taken, so that all before it are open then.
        while true {
            let number = open("/dev/null", O_RDWR)
            guard number >= 0, number <= STDERR_FILENO else {
                close(number)
                return
            }
        }
    }

    /// Exit codes: 0 done, 1 a check failed, 2 the input or the arguments are unusable. Errors are one line on the standard error.
    static func main() {
        openStandardDescriptors()
        // If the starter ignores it, no child's exit status can be read.
        signal(SIGCHLD, SIG_DFL)
        linuxnet_resolve_without_modules()
        do {
            var command = try TsharkArguments.parse(ExtcapCommand.named(Array(CommandLine.arguments.dropFirst())))
            try command.run()
        } catch {
            if exitCode(for: error).isSuccess { exit(withError: error) }
            if let code = error as? ExitCode { Glibc.exit(code.rawValue) }
            StandardError.report("ringbridge: \(message(for: error))")
            Glibc.exit(2)
        }
    }
}
