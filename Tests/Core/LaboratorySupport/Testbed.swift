import Foundation
import Laboratory
import Synchronization

/// A laboratory for one test, with a temporary directory. Both end when the value is released.
///
/// Every host has one interface, `eth0`, with addresses in 10.77.0.0/16 or fd77::/64, and for a redundant ring also in
/// 10.78.0.0/16.
package final class Testbed: Sendable {
    /// The directory for configurations, logs and captures. Hosts see it at the same path. RINGBRIDGE_KEEP keeps it
    /// after the test.
    package let folder: String

    private let laboratory: Laboratory
    private let hosts = Mutex<[Host]>([])

    package init() throws {
        // Short, because the path of a Unix socket is limited to 107 bytes.
        folder =
            URL(fileURLWithPath: NSTemporaryDirectory()).path + "/ringbridge-interop-\(UUID().uuidString.prefix(13))"
        laboratory = try Laboratory(directory: folder)
    }

    deinit {
        for host in hosts.withLock({ $0 }) { host.powerOff() }
        if ProcessInfo.processInfo.environment["RINGBRIDGE_KEEP"] == nil {
            try? FileManager.default.removeItem(atPath: folder)
        }
    }

    /// Adds the host `node<number>` and boots it.
    package func addHost(_ number: Int, addresses: [String], system: Laboratory.System = .init()) throws -> Host {
        let machine = try laboratory.addHost(
            "node\(number)",
            number: number,
            interfaces: [addresses.map(Self.withPrefixLength)]
        )
        let host = try Host(machine, system: system, folder: folder)
        hosts.withLock { $0.append(host) }
        return host
    }

    /// Adds an IPv4 address to a host until its next boot, and notifies the other hosts, so that no test waits for a
    /// stale neighbour entry to expire.
    package func add(_ address: String, to owner: Host) throws {
        try owner.ip("address", "replace", Self.withPrefixLength(address), "broadcast", "+", "dev", "eth0")
        for host in hosts.withLock({ $0 }) where host !== owner {
            try host.ip(
                "neighbour",
                "replace",
                address,
                "lladdr",
                owner.interface.hardwareAddress,
                "dev",
                "eth0",
                "nud",
                "reachable"
            )
        }
    }

    /// Removes an address from a host.
    package func remove(_ address: String, from host: Host) throws {
        try host.ip("address", "delete", Self.withPrefixLength(address), "dev", "eth0")
    }

    private static func withPrefixLength(_ address: String) -> String {
        address + (address.contains(":") ? "/64" : "/16")
    }

    // MARK: The switch

    /// Drops every packet between two groups of hosts until `heal`.
    package func partition(_ one: [Host], from other: [Host]) throws {
        func ports(_ hosts: [Host]) -> String {
            "{ " + hosts.map { "\"\($0.interface.port)\"" }.joined(separator: ", ") + " }"
        }
        try drop("iifname \(ports(one)) oifname \(ports(other))", "iifname \(ports(other)) oifname \(ports(one))")
    }

    /// Drops a percentage of all UDP datagrams until `heal`.
    package func lose(_ percent: Int) throws { try drop("meta l4proto udp numgen random mod 100 < \(percent)") }

    /// Drops all packets from 10.`network`.0.0/16 until `heal`.
    package func cut(_ network: Int) throws { try drop("ip saddr 10.\(network).0.0/16") }

    /// Drops the packets that match one of these nftables expressions until `heal`.
    package func drop(_ matches: String...) throws {
        let rules = matches.map { "\($0) drop\n" }.joined()
        try run(
            laboratory.enterSwitch + [
                "nft", "table bridge lab { chain forward { type filter hook forward priority 0;\n\(rules)}\n}",
            ]
        )
    }

    /// Lets all packets through again.
    package func heal() throws { try run(laboratory.enterSwitch + ["nft", "delete table bridge lab"]) }

    /// Starts to capture everything that crosses the switch, into a file of `folder`.
    package func capture(to file: String) throws -> SwitchCapture {
        try SwitchCapture(to: folder + "/" + file, in: laboratory)
    }
}
