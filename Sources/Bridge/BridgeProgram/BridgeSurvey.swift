import BridgeConfiguration
import BridgeStandby
import Bridging
import ClusterTransport
import CmanNode
import Configuration
import EngineKit
import LinuxRuntime
import PreflightKit
import Reporting
import WireFormat

/// Checks this host and its networks before a bridge starts. It sends nothing to any cluster program.
public struct BridgeSurvey {
    private let settings: BridgeSettings
    private let interfaces: PerSide<NetworkInterface>
    /// The nodes that must still run cman.
    private let legacyNodes: [BridgeSettings.Node]

    /// Listens and probes, which takes two HELLO periods and a few seconds.
    public static func run(_ settings: BridgeSettings) -> [Finding] {
        do {
            let local = LocalHost(settings)
            let isStandby = local.seat == .second
            let upgraded = [local.node?.id, isStandby ? settings.standby?.first.node : nil]
            let survey = BridgeSurvey(
                settings: settings,
                interfaces: try settings.interfaces(),
                legacyNodes: settings.nodes.filter { !upgraded.contains($0.id) }
            )
            // The first bridge holds the Totem addresses by the time that its standby is set up.
            return try survey.members() + (isStandby ? [] : survey.freeAddresses()) + survey.hosts()
        } catch {
            return [
                .warn(
                    "could not be probed: \(error)",
                    remedy: "run the check as root on the bridge's host",
                    about: "network"
                )
            ]
        }
    }

    /// Checks that the legacy members match the configuration files.
    private func members() throws -> [Finding] {
        let subject = "members"
        var sightings = Sightings(settings)
        let now = MonotonicClock.now()
        TrafficSurvey.listen(
            at: try settings.openLegacyGroup(on: interfaces.legacy),
            for: settings.legacyTimers.hello * 5 / 2
        ) {
            sightings.observe($0, from: $1, on: .legacy, at: now) { _, _ in false }
        }
        var results: [Finding] = legacyNodes.compactMap { node in
            if let fault = sightings.fault(of: node.id, on: .legacy, at: now) {
                return .fail(
                    UpgradeCircumstances.describe(fault, of: node, on: .legacy, settings),
                    remedy: "fix this, then repeat the check",
                    about: subject
                )
            }
            guard sightings.silence(of: node.id, at: now) == nil else { return nil }
            return .fail(
                "no legacy cman traffic from \(node.name) (\(node.legacyAddress))",
                remedy: "start cman on that node, or open UDP port \(settings.clusterConf.port) on this host, "
                    + "which needs an address in that subnet; if the node's hello_timer is longer than "
                    + "\(settings.legacyTimers.hello), set legacy.timers",
                about: subject
            )
        }
        if sightings.isLegacyQuorate(at: now) == false {
            results.append(.fail("the nodes report no quorum", remedy: "check `cman_tool status`", about: subject))
        }
        let count = legacyNodes.count
        let nodes = count == settings.nodes.count ? "all \(count)" : Phrase.shortList(legacyNodes.map(\.name))
        let summary = "\(nodes) \(count == 1 ? "runs" : "run") legacy cman with the configured ids, quorate"
        return results.isEmpty ? [.ok(summary, about: subject)] : results
    }

    /// Checks that the ring addresses are free for the proxies.
    private func freeAddresses() throws -> [Finding] {
        let subject = "totem addresses"
        var networks = [(legacyNodes.map(\.totemAddress), interfaces.totem, settings.corosyncConf.port)]
        if let second = try settings.interfaceOfSecondNetwork() {
            let addresses = legacyNodes.compactMap { settings.secondAddresses[$0.id] }
            networks.append((addresses, second, settings.corosyncConf.networks[1].port))
        }
        let local = try NetworkInterface.localAddresses()
        let taken = "run only one bridge, and assign this address to its node only when you upgrade the node"
        var results: [Finding] = []
        for (addresses, interface, port) in networks {
            let holders = try AddressSurvey.holders(of: addresses, on: interface) ?? [:]
            for address in addresses {
                if let holder = holders[address]?.first {
                    results.append(.fail("another host (\(holder)) has \(address)", remedy: taken, about: subject))
                } else if PortWatch(Endpoint(address, port)).isTaken {
                    results.append(.fail("a process of this host uses \(address)", remedy: taken, about: subject))
                } else if !settings.manageAddresses, settings.addressHook == nil, !address.isLoopback,
                    !local.contains(address)
                {
                    results.append(
                        .fail(
                            "\(address) is not assigned to this host",
                            remedy: "set manageAddresses: true",
                            about: subject
                        )
                    )
                }
            }
        }
        return results.isEmpty ? [.ok("no host was found to use them", about: subject)] : results
    }

    /// Probes the nodes' hosts at their legacy addresses.
    private func hosts() throws -> [Finding] {
        let addresses = legacyNodes.map(\.legacyAddress)
        var findings = NetworkFindings(
            own: AddressedNode(id: 0, name: "the bridge", addresses: [], links: [], votes: 0),
            others: legacyNodes.map {
                .init(id: $0.id, name: $0.name, addresses: [$0.legacyAddress], links: [], votes: $0.totemVotes)
            }
        )
        findings.holders = try AddressSurvey.holders(of: addresses, on: interfaces.legacy)
        // If both sides use the same port, cman is listening on it.
        if settings.corosyncConf.port != settings.clusterConf.port,
            let any = IPAddress(addresses.first?.family == .ipv6 ? "::" : "0.0.0.0")
        {
            findings.ports = try PortSurvey.ask(addresses.map { Endpoint($0, settings.corosyncConf.port) }, from: any)
        }
        findings.clocks = try ClockSurvey.differences(to: addresses)
        return findings.results
    }
}
