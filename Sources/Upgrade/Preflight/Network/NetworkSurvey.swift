import ClusterTransport
import Configuration
import EngineKit
import PreflightKit
import RelayConfiguration
import Reporting
import TotemSecurity
import WireFormat

/// Probes the other nodes before the first upgrade, for the facts that the files do not show. It sends nothing to any
/// program there.
public enum NetworkSurvey {
    /// Checks the network that a relay with `settings` would use from this host. Takes a few seconds.
    public static func run(_ settings: RelaySettings) -> [Finding] {
        do {
            return try findings(settings).results
        } catch {
            return [
                .warn(
                    "could not be probed: \(error)",
                    remedy: "run the check as root on a node of the cluster",
                    about: "network"
                )
            ]
        }
    }

    private static func findings(_ settings: RelaySettings) throws -> NetworkFindings {
        let local = try NetworkInterface.localAddresses()
        guard let own = settings.nodes.first(where: { local.contains($0.address) }) else { throw NotANode() }
        var findings = NetworkFindings(own: own, others: settings.nodes.filter { $0.id != own.id })
        findings.understood = settings.mayHaveCorosync3 ? [.corosync2, .corosync3] : [.corosync2]
        for (number, address) in own.addresses.enumerated() {
            let (interface, _) = try NetworkInterface.holding(address)
            let nodes = findings.others.map { $0.addresses[number] }
            guard let holders = try AddressSurvey.holders(of: nodes + [address], on: interface) else { continue }
            findings.holders = (findings.holders ?? [:]).merging(holders) { $0.union($1) }
        }
        // Relays use the old nodes' networks, and upgraded daemons use the new links.
        findings.largestSize =
            settings.networkMTU + RelaySettings.packetGrowth + settings.oldSecurity.scheme.largestOverhead
        for (number, address) in own.addresses.enumerated() {
            let relays = findings.others.map { Endpoint($0.addresses[number], settings.relayPort) }
            findings.ports.merge(try PortSurvey.ask(relays, from: address)) { first, _ in first }
            findings.largest.merge(try PortSurvey.ask(relays, size: findings.largestSize, from: address)) { first, _ in
                first
            }
        }
        for (number, address) in own.links.enumerated() {
            let daemons = findings.others.map { Endpoint($0.links[number], settings.newPorts[number]) }
            findings.ports.merge(try PortSurvey.ask(daemons, from: address)) { first, _ in first }
        }
        findings.clocks = try ClockSurvey.differences(to: findings.others.map(\.address))
        // An idle ring holds its token for a fifth of the timeout.
        try TrafficSurvey.overhear(
            Endpoint(own.address, settings.oldNetworks[0].port),
            for: min(settings.token, .seconds(10))
        ) {
            datagram,
            source in
            guard settings.nodes.contains(where: { $0.address == source.address }) else { return }
            findings.speech[source.address] = DetectedProtocol(datagram)
        }
        return findings
    }

    private struct NotANode: Error, CustomStringConvertible {
        var description: String { "no address of this host is in the nodelist" }
    }
}
