import ClusterTransport
import LinuxRuntime
import Reporting
import UpgradeDriver
import WireFormat

/// Asks firewalld what it lets in on the ring's interfaces.
final class Firewalld {
    /// The exit status of `firewall-cmd --state`.
    private static let notRunning: Int32 = 252

    private let ring: RingAddresses
    private let command: ([String]) throws -> String
    /// Each call takes a third of a second.
    private var answers: [[String]: String] = [:]

    /// `command` runs firewall-cmd.
    init(ring: RingAddresses, command: @escaping ([String]) throws -> String) {
        self.ring = ring
        self.command = command
    }

    /// Nil if firewalld does not run.
    static func running(for ring: RingAddresses) throws -> Firewalld? {
        if ClusterTool.path(of: "firewall-cmd") == nil, HostProcesses.named(["firewalld"]).isEmpty { return nil }
        do { try Tool.run("firewall-cmd", ["--state"]) } catch let failure as Tool.Failure {
            // firewall-cmd cannot answer without D-Bus.
            let state = try Tool.run("systemctl", ["show", "--property=ActiveState", "firewalld.service"])
            let isStopped = ["inactive", "failed"].contains { state.contains("=\($0)") }
            guard isStopped || failure.status == Self.notRunning && !state.contains("=activ") else { throw failure }
            return nil
        }
        return Firewalld(ring: ring) { options in
            let answer = try Tool.run("firewall-cmd", options, isParsed: true)
            // At `plan`, an empty listing would leave nothing to compare the new system with.
            let listsPorts = options.contains { $0 == "--list-all" || $0.hasPrefix("--info-service=") }
            guard !listsPorts || answer.contains("ports:") else {
                throw Tool.unreadable(Shell.line(["firewall-cmd"] + options))
            }
            return answer
        }
    }

    /// What the zone of each ring's interface admits from each other node, with the zones for that node's address.
    func ringZones(isPermanent: Bool = false) throws -> [FirewallZone] {
        let addresses: [String?] = ring.own.isEmpty ? [nil] : ring.own
        return try addresses.flatMap { address in
            let name = try address.map(zoneName) ?? defaultZone()
            let partners = ring.partners(of: address)
            let peers: [IPAddress?] = partners.isEmpty ? [nil] : partners
            return try peers.map { peer in
                // In a cluster of one node, prepare.sh opens the ring's ports only to that node.
                let source = ring.peers.isEmpty ? address.flatMap { IPAddress($0) } : peer
                var own = try zone(name, for: source, isPermanent)
                own.peer = peer?.description
                for other in try Self.zones(forSource: peer, in: ask("--get-active-zones")) where other != name {
                    let bySource = try zone(other, for: peer, isPermanent)
                    own.acceptsAll = own.acceptsAll || bySource.acceptsAll
                    own.openings += bySource.openings
                }
                return own
            }
        }
    }

    /// A zone's name is followed by indented lines for its interfaces and its sources.
    static func zones(forSource peer: IPAddress?, in listing: String) -> [String] {
        var names: [String] = []
        var current: Substring?
        for line in listing.split(whereSeparator: \.isNewline) {
            if line.first?.isWhitespace == false { current = line.prefix { !$0.isWhitespace } }
            let sources = FirewallZone.values(of: "sources", in: String(line))
            if let current, sources.contains(where: { source($0, includes: peer) }) {
                names.append(String(current))
            }
        }
        return names
    }

    /// `text` is an address or a network. An ipset or a MAC address may stand for any node.
    static func source(_ text: Substring, includes peer: IPAddress?) -> Bool {
        let parts = text.split(separator: "/")
        guard let network = parts.first.flatMap({ IPAddress(String($0)) }) else { return true }
        let length = parts.dropFirst().first.map { Int($0) ?? 0 } ?? network.networkBytes.count * UInt8.bitWidth
        return peer?.commonBits(with: network).map { $0 >= length } == true
    }

    private func zoneName(of address: String) throws -> String {
        guard let parsed = IPAddress(address) else { throw DriverFinding(.stepFailed, "\(address) is not an address") }
        // The label of an alias is not an interface.
        let interface = try NetworkInterface.holding(parsed).interface.name.prefix { $0 != ":" }
        let noZone: Int32 = 2
        do { return try askName("--get-zone-of-interface=\(interface)") } catch let failure
            as Tool.Failure where failure.status == noZone
        {
            return try defaultZone()
        }
    }

    private func defaultZone() throws -> String { try askName("--get-default-zone") }

    /// An empty name would select the default zone.
    private func askName(_ option: String) throws -> String {
        guard let name = try ask(option).split(whereSeparator: \.isWhitespace).last else {
            throw Tool.unreadable("firewall-cmd \(option)")
        }
        return String(name)
    }

    private func zone(_ name: String, for peer: IPAddress?, _ isPermanent: Bool) throws -> FirewallZone {
        let listing = try ask((isPermanent ? ["--permanent"] : []) + ["--zone=\(name)", "--list-all"])
        let isForPeer = { Self.source($0, includes: peer) }
        return try FirewallZone(name: name, listing: listing, isForRing: isForPeer) { try ask("--info-service=\($0)") }
    }

    private func ask(_ option: String) throws -> String { try ask([option]) }

    private func ask(_ options: [String]) throws -> String {
        let answer = try answers[options] ?? command(options)
        answers[options] = answer
        return answer
    }
}
