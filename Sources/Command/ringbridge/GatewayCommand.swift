import ArgumentParser
import Configuration
import GatewayProgram
import LinuxRuntime
import PreflightKit
import Reporting

/// `ringbridge gateway`: carries CPG groups between two rings.
struct GatewayCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "gateway",
        abstract: "Carry CPG groups between two independent rings, on one network or across a WAN.",
        discussion: """
            Joins each ring as a member without votes. Keeps each sender's order and causal order, but no total order, \
            so it is not for Pacemaker, the DLM or pmxcfs. Exit status: 0 stopped, 1 an address or a file is \
            unavailable, 2 the configuration or a ring is unsuitable, or another gateway carries the groups, 3 --check \
            does not know whether a ring runs Pacemaker or the DLM. See \
            \(Documentation.path("docs/upgrade/gateway.md")).

            Files:
              /etc/ringbridge/NAME.yaml  the configuration of the service ringbridge-gateway@NAME

            Example:
              ringbridge gateway --config /etc/ringbridge/site.yaml --check
            """
    )

    @Option(help: ArgumentHelp("The gateway's YAML file.", valueName: "file"), completion: .file())
    var config: String

    @Flag(help: "Only check the configuration, and join no ring.")
    var check = false

    @Flag(
        name: .customLong("without-pacemaker-or-dlm"),
        help: "With --check: state that no ring runs Pacemaker or the DLM, which the files do not show."
    )
    var lacksFencers = false

    func validate() throws {
        guard check || !lacksFencers else { throw ValidationError("--without-pacemaker-or-dlm needs --check") }
    }

    func run() throws {
        guard !check else {
            print(try GatewaySettings(contentsOf: config).summary(lacksFencers: lacksFencers))
            throw ExitCode(lacksFencers ? 0 : UpgradeReport.uncheckedStatus)
        }
        do {
            try GatewayProcess.run(GatewaySettings(contentsOf: config))
        } catch  where error is SystemCallError || (error as? ConfigurationError)?.isTransient == true {
            // systemd restarts after this status: at boot, an address or the name service may not be available yet.
            StandardError.report("ringbridge: \(error)")
            throw ExitCode(1)
        }
    }
}
