import ArgumentParser
import BridgeConfiguration
import Configuration
import StatusQueries

/// Selects the local bridge, relay or gateway to query.
struct ProgramChoice: ParsableArguments {
    @Option(
        help: ArgumentHelp("The bridge's configuration, which names its socket.", valueName: "file"),
        completion: .file()
    )
    var config: String?

    @Option(
        help: ArgumentHelp(
            "The socket of a bridge, relay or gateway; by default the only one in /run/ringbridge.",
            valueName: "path"
        ),
        completion: .file()
    )
    var socket: String?

    @Flag(help: "If no relay answers, report what corosync, Pacemaker, SBD and the DLM of this node show.")
    var cluster = false

    func validate() throws {
        guard !cluster || config == nil else {
            throw ValidationError("--cluster is for a node of the cluster, and --config for a bridge: drop one")
        }
    }

    var client: StatusClient {
        get throws {
            try StatusClient(
                socket ?? config.map { try BridgeSettings(contentsOf: $0).adminSocket },
                needsNoRelay: cluster
            )
        }
    }
}
