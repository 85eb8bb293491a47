import ClusterTransport
import Configuration
import Reporting
import TotemSecurity
import WireFormat

/// The results of probing the other hosts of a cluster from one of its nodes.
package struct NetworkFindings: Sendable {
    /// The node that sent the probes.
    package var own: AddressedNode
    package var others: [AddressedNode]
    /// The other hosts that answer for each node's address, including this node's; nil if the interface cannot be
    /// probed.
    package var holders: [IPAddress: Set<HardwareAddress>]?
    /// The results of empty datagrams to the ports that the upgrade needs.
    package var ports: [Endpoint: PortSurvey.Answer] = [:]
    /// The results of datagrams of the ring's maximum size to the relay port.
    package var largest: [Endpoint: PortSurvey.Answer] = [:]
    /// That size, in bytes.
    package var largestSize = 0
    /// How far other clocks are ahead, in milliseconds.
    package var clocks: [IPAddress: Int] = [:]
    /// The protocol that each node was heard to speak at the old port.
    package var speech: [IPAddress: DetectedProtocol] = [:]
    /// The protocols that the relay accepts from old nodes; empty if no traffic check was run.
    package var understood: Set<DetectedProtocol> = []

    package init(own: AddressedNode, others: [AddressedNode]) {
        self.own = own
        self.others = others
    }

    package var results: [Finding] { [generation, addresses, firewall, packets, time].flatMap { $0 } }

    /// The name of the node that has `address`.
    private func name(_ address: IPAddress) -> String {
        (others + [own]).first { ($0.addresses + $0.links).contains(address) }.map { "\($0.name) (\(address))" }
            ?? "\(address)"
    }

    private func names(_ addresses: some Collection<IPAddress>) -> String {
        Phrase.list(Set(addresses).sorted().map(name))
    }

    // MARK: Protocol

    private var generation: [Finding] {
        let subject = "generation"
        guard !understood.isEmpty else { return [] }
        guard !speech.isEmpty else {
            return [
                .warn(
                    "no corosync traffic seen on the old port",
                    remedy: "run the check on a ring member, with its own corosync.conf",
                    about: subject
                )
            ]
        }
        return Dictionary(grouping: speech, by: \.value).sorted { "\($0.key)" < "\($1.key)" }.map { heard, nodes in
            let finding = "\(heard) detected on \(names(nodes.map(\.key)))"
            guard !understood.contains(heard) else { return .ok(finding, about: subject) }
            return .fail(
                "\(finding), which the relay does not accept",
                remedy: "pass the running cluster's corosync.conf with --old",
                about: subject
            )
        }
    }

    // MARK: Addresses

    private var addresses: [Finding] {
        guard let holders else { return [] }
        let subject = "addresses"
        var results: [Finding] = []
        let isOwn = own.addresses.contains
        for (address, hosts) in holders.sorted(by: { $0.key < $1.key }) where hosts.count > (isOwn(address) ? 0 : 1) {
            let list = hosts.map(\.description).sorted().joined(separator: " and ")
            if isOwn(address) {
                let finding = "another host (\(list)) answers for this host's address \(address)"
                results.append(
                    .fail(
                        finding,
                        remedy: "find that host by its MAC address, and remove the IP address from it",
                        about: subject
                    )
                )
            } else {
                let finding =
                    """
                    \(list) answer for \(name(address)): two hosts have the address, \
                    or one has two interfaces in this network
                    """
                results.append(
                    .warn(
                        finding,
                        remedy: "check the MAC addresses: a duplicate IP address breaks the ring",
                        about: subject
                    )
                )
            }
        }
        // Detect a single host that answers for several nodes.
        var nodes: [HardwareAddress: Set<IPAddress>] = [:]
        for (address, hosts) in holders { for host in hosts { nodes[host, default: []].insert(address) } }
        for (host, held) in nodes.sorted(by: { "\($0.key)" < "\($1.key)" }) where nodeCount(held) > 1 {
            let finding = "one host (\(host)) answers for \(names(held)): a bridge, or a router with proxy ARP"
            results.append(
                .fail(finding, remedy: "stop the bridge or proxy ARP before you upgrade the first node", about: subject)
            )
        }
        let silent = holders.filter { $0.value.isEmpty && !isOwn($0.key) }.keys
        if !silent.isEmpty {
            results.append(
                .warn(
                    "no host answers for \(names(silent))",
                    remedy: "start the nodes that are down before the upgrade",
                    about: subject
                )
            )
        }
        return results.isEmpty ? [.ok("no duplicates among the \(holders.count) addresses", about: subject)] : results
    }

    private func nodeCount(_ addresses: Set<IPAddress>) -> Int {
        (others + [own]).count { !addresses.isDisjoint(with: $0.addresses + $0.links) }
    }

    // MARK: Firewalls

    private var firewall: [Finding] {
        let subject = "firewall"
        let remedy = "open UDP 5404 to 5412 between all nodes (firewalld: \(ClusterPorts.firewalldOption))"
        var results = endpoints(ports, .forbidden).map { port, hosts in
            Finding.fail(
                "\(names(hosts)) \(hosts.count == 1 ? "refuses" : "refuse") port \(port)",
                remedy: remedy,
                about: subject
            )
        }
        // A host that is down has already been reported.
        for (port, hosts) in endpoints(ports, .nothing) {
            results.append(
                .warn(
                    """
                    no reply from \(names(hosts)) on port \(port): a firewall drops the probe, \
                    or a program listens on the port
                    """,
                    remedy: "\(remedy); on an upgraded node this is expected, because the relay listens",
                    about: subject
                )
            )
        }
        let open = ports.values.count { $0 == .closed }
        if results.isEmpty, open > 0 {
            let numbers = Set(ports.keys.map(\.port)).sorted().map { "\($0)" }.joined(separator: " and ")
            results.append(
                .ok("UDP from this node reaches \(numbers) on the other nodes; run the check there too", about: subject)
            )
        }
        return results
    }

    private var packets: [Finding] {
        let subject = "large packets"
        // A host that small packets do not reach says nothing about large ones.
        let reached = largest.filter { ports[$0.key] == .closed }
        guard !reached.isEmpty else { return [] }
        let lost = reached.filter { $0.value != .closed }.keys.map(\.address)
        guard lost.isEmpty else {
            return [
                .fail(
                    """
                    packets of \(largestSize) bytes do not reach \(names(lost)), but small ones do: \
                    IP fragments are dropped
                    """,
                    remedy:
                        """
                        allow IP fragments in the firewall, or lower netmtu in the new file \
                        (\(Documentation.path("docs/reference/preflight.md#packet-size")))
                        """,
                    about: subject
                )
            ]
        }
        return [.ok("packets of \(largestSize) bytes reach all nodes that are up", about: subject)]
    }

    /// The hosts that gave `answer`, by port.
    private func endpoints(_ answers: [Endpoint: PortSurvey.Answer], _ answer: PortSurvey.Answer) -> [(
        UInt16, [IPAddress]
    )] {
        let ends = Dictionary(grouping: answers.filter { $0.value == answer }.keys, by: \.port)
        return ends.sorted { $0.key < $1.key }.map { ($0.key, $0.value.map(\.address)) }
    }

    // MARK: Clocks

    /// In milliseconds. With a larger offset, the logs of several nodes cannot be correlated, and Pacemaker's own
    /// timestamps mislead.
    private static let largestDifference = 1000

    private var time: [Finding] {
        guard !clocks.isEmpty else { return [] }
        let subject = "clocks"
        let wrong = clocks.filter { abs($0.value) > Self.largestDifference }
        guard !wrong.isEmpty else {
            return [.ok("within one second on each node that replied (\(clocks.count))", about: subject)]
        }
        return wrong.sorted { $0.key < $1.key }.map { host, difference in
            let seconds = (Double(abs(difference)) / 100).rounded() / 10
            return .warn(
                "the clock of \(name(host)) is \(seconds) s \(difference > 0 ? "ahead" : "behind")",
                remedy: "synchronise the clocks of all nodes with chrony or ntpd",
                about: subject
            )
        }
    }
}
