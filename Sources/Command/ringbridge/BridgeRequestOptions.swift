import ArgumentParser
import CmanConversion
import Reporting
import WireFormat

/// The options that `convert` needs for a bridge.
struct BridgeRequestOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "For a cluster.conf: a node's address for corosync. Repeat it for each node to get bridge.yaml.",
            valueName: "node=address"
        )
    )
    var newAddress: [String] = []

    @Option(
        help: ArgumentHelp(
            "With --new-address: a node's address for cman, if the bridge's host cannot resolve its name.",
            valueName: "node=address"
        )
    )
    var oldAddress: [String] = []

    @Option(help: ArgumentHelp("With --new-address: the node that you will upgrade first.", valueName: "node"))
    var first: String?

    var isEmpty: Bool { newAddress.isEmpty && oldAddress.isEmpty && first == nil }

    func read() throws -> BridgeRequest {
        try BridgeRequest(
            oldAddresses: Self.parse(oldAddress, "--old-address"),
            newAddresses: Self.parse(newAddress, "--new-address"),
            first: first
        )
    }

    private static func parse(_ values: [String], _ option: String) throws -> [String: IPAddress] {
        var addresses: [String: IPAddress] = [:]
        for value in values {
            let parts = value.split(separator: "=").map(String.init)
            guard parts.count == 2, let address = IPAddress(parts[1]) else {
                throw ValidationError("\(option) \(value.visible) is not valid; write it like node1=192.0.2.1")
            }
            guard addresses.updateValue(address, forKey: parts[0]) == nil else {
                throw ValidationError("\(option) names \(parts[0].visible) twice; give each node one address")
            }
        }
        return addresses
    }
}
