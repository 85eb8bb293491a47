import ClusterTransport
import LinuxRuntime
import UpgradeDriver
import WireFormat

/// Asks firewalld what it lets in on the ring's interfaces.
final class Firewalld {
    /// The exit status of `firewall-cmd --state`.
    private static let notRunning: Int32 = 252

    private let addresses: [String]
    private let ring: [IPAddress]
    /// Each call takes a third of a second.
    private var services: [String: String] = [:]

    /// Nil if firewalld does not run. `addresses` are the node's own in the ring. A rule for certain sources
    /// counts if one of `ring` is among them.
    init?(addresses: [String], ring: [String]) throws {
        guard ClusterTool.path(of: "firewall-cmd") != nil else { return nil }
        do { try Tool.run("firewall-cmd", ["--state"]) } catch let failure as Tool.Failure {
            // firewall-cmd cannot answer without D-Bus.
            let state = try Tool.run("systemctl", ["show", "--property=ActiveState", "firewalld.service"])
            let isStopped = ["inactive", "failed"].contains { state.contains("=\($0)") }
            guard isStopped || failure.status == Self.notRunning && !state.contains("=activ") else { throw failure }
            return nil
        }
        self.addresses = addresses
        self.ring = ring.compactMap { IPAddress($0) }
    }

    /// The zone of each ring's interface. What a zone for the other nodes' addresses opens counts for all of them.
    func ringZones(isPermanent: Bool = false) throws -> [FirewallZone] {
        let bySource = try Self.zones(forSources: ring, in: ask("--get-active-zones")).map { try zone($0, isPermanent) }
        let names = try addresses.isEmpty ? [defaultZone()] : addresses.map(zoneName)
        return try names.map { name in
            var zone = try zone(name, isPermanent)
            for other in bySource where other.name != name {
                zone.acceptsAll = zone.acceptsAll || other.acceptsAll
                zone.openings += other.openings
            }
            return zone
        }
    }

    /// A zone's name is followed by indented lines for its interfaces and its sources.
    static func zones(forSources ring: [IPAddress], in listing: String) -> [String] {
        var names: [String] = []
        var current: Substring?
        for line in listing.split(whereSeparator: \.isNewline) {
            if line.first?.isWhitespace == false { current = line.prefix { !$0.isWhitespace } }
            let sources = FirewallZone.values(of: "sources", in: String(line))
            if let current, sources.contains(where: { source($0, includesOneOf: ring) }) {
                names.append(String(current))
            }
        }
        return names
    }

    /// `text` is an address or a network. An ipset or a MAC address may stand for any node.
    static func source(_ text: Substring, includesOneOf ring: [IPAddress]) -> Bool {
        let parts = text.split(separator: "/")
        guard let network = parts.first.flatMap({ IPAddress(String($0)) }) else { return true }
        let own = network.networkBytes
        let length = parts.dropFirst().first.map { Int($0) ?? 0 } ?? own.count * 8
        return ring.contains { address in
            address.family == network.family
                && zip(address.networkBytes, own).enumerated().allSatisfy { index, bytes in
                    (bytes.0 ^ bytes.1).leadingZeroBitCount >= min(8, max(length, 0) - 8 * index)
                }
        }
    }

    private func zoneName(of address: String) throws -> String {
        guard let parsed = IPAddress(address) else { throw Obstacle(.stepFailed, "\(address) is not an address") }
        // The label of an alias is not an interface.
        let interface = try NetworkInterface.holding(parsed).interface.name.prefix { $0 != ":" }
        let noZone: Int32 = 2
        do { return try ask("--get-zone-of-interface=\(interface)").filter { !$0.isWhitespace } } catch let failure
            as Tool.Failure where failure.status == noZone
        {
            return try defaultZone()
        }
    }

    private func defaultZone() throws -> String { try ask("--get-default-zone").filter { !$0.isWhitespace } }

    private func zone(_ name: String, _ isPermanent: Bool) throws -> FirewallZone {
        let options = (isPermanent ? ["--permanent"] : []) + ["--zone=\(name)", "--list-all"]
        let listing = try Tool.run("firewall-cmd", options, isParsed: true)
        let isForRing = { [ring] in Self.source($0, includesOneOf: ring) }
        return try FirewallZone(name: name, listing: listing, isForRing: isForRing) { service in
            let description = try services[service] ?? ask("--info-service=\(service)")
            services[service] = description
            return description
        }
    }

    private func ask(_ option: String) throws -> String { try Tool.run("firewall-cmd", [option], isParsed: true) }
}
