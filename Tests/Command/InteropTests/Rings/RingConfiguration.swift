import Compat

/// The configuration files of a ring, in the format of each generation.
struct RingConfiguration {
    let scenario: RingScenario
    let dialect: DaemonInstallation.Dialect
    /// The key for encrypted scenarios.
    let keyFile: String
    /// The port of the daemons.
    var port = 5405

    /// The address of a node on one of the ring's networks.
    func address(_ node: Int, over network: Int = 0) -> String {
        let number = scenario.reversesAddresses ? scenario.kinds.count + 1 - node : node
        return scenario.network.isIPv6 ? "fd77::\(number)" : "10.\(77 + network).2.\(number)"
    }

    /// The addresses of a node.
    func addresses(_ node: Int) -> [String] { networks.map { address(node, over: $0) } }

    private var networks: Range<Int> { 0..<(scenario.extra.isRedundant ? 2 : 1) }
    private var nodes: ClosedRange<Int> { 1...scenario.kinds.count }
    /// The token timeout of corosync 2 or 3 in seconds: the configured value, plus 650 ms for each node beyond the
    /// second.
    var token: Double { Double(scenario.token) / 1000 + 0.65 * Double(max(0, scenario.kinds.count - 2)) }
    /// Before corosync 2 every node has a file of its own, which does not name the others.
    private var hasNodeList: Bool { dialect >= .corosync2 }

    /// Whether members count votes.
    var hasQuorum: Bool { dialect > .openais080 || scenario.extra == .cman }

    /// The configuration file for `node`, whether it runs a daemon or our member.
    func text(_ node: Int) -> String {
        scenario.extra == .cman ? clusterConf : corosyncConf(node)
    }

    /// Nodes are named by address, so that no name resolution is needed.
    private var clusterConf: String {
        """
        <?xml version="1.0"?>
        <cluster name="interop" config_version="1">
            <cman/>
            <totem token="1500" consensus="1800" secauth="off"/>
            <logging to_stderr="yes" to_syslog="no" to_logfile="yes" logfile="/dev/stdout"/>
            <clusternodes>
        \(nodes.map { "        <clusternode name=\"\(address($0))\" nodeid=\"\($0)\"/>" }.joined(separator: "\n"))
            </clusternodes>
        </cluster>

        """
    }

    private func corosyncConf(_ node: Int) -> String {
        """
        totem {
            version: 2
            token: \(scenario.token)
            \((general(node) + scenario.extra.settings(of: dialect, keyFile: keyFile)).joined(separator: "\n    "))
        \(hasNodeList ? "" : networks.map { interface($0, of: node) }.joined(separator: "\n"))
        }
        \(hasNodeList ? "nodelist {\n\(nodes.map(listEntry).joined(separator: "\n"))\n}" : "")
        \(dialect == .openais080 ? "aisexec {\n    user: root\n    group: root\n}" : quorum)
        logging {
            to_stderr: yes
            to_syslog: no
            timestamp: \(dialect == .corosync3 ? "hires" : "on")
        }

        """
    }

    /// The file that gives our member the node list if `text` has none. `file` is the path of `text`.
    func nodes(for node: Int, besides file: String) -> String? {
        guard !hasNodeList else { return nil }
        let list = nodes.map { other in
            let second = scenario.extra.isRedundant ? ", secondAddress: \(address(other, over: 1))" : ""
            return "  - { id: \(other), name: node\(other), address: \"\(address(other))\"\(second) }"
        }
        return """
            protocol: corosync
            dialect: \(dialect.name)
            cluster: interop
            id: \(node)
            \(scenario.extra == .cman ? "clusterConf" : "corosyncConf"): \(file)
            nodes:
            \(list.joined(separator: "\n"))

            """
    }

    private func general(_ node: Int) -> [String] {
        switch dialect {
        case .openais080: ["nodeid: \(node)"]
        case .corosync1: ["nodeid: \(node)", "transport: \(scenario.network.transport)"]
        case .corosync2, .corosync3:
            [
                "cluster_name: interop", "transport: \(scenario.network.transport)",
                "ip_version: \(scenario.network.isIPv6 ? "ipv6" : "ipv4")",
            ]
                + (port == 5405
                    ? []
                    : [
                        "netmtu: \(scenario.network.isKnet ? 8000 : 1380)", "interface {", "    mcastport: \(port)",
                        "}",
                    ])
        }
    }

    private func interface(_ network: Int, of node: Int) -> String {
        let members = nodes.map { "        member {\n            memberaddr: \(address($0, over: network))\n        }" }
        let isMulticast = scenario.network.transport == "udp"
        return """
                interface {
                    ringnumber: \(network)
                    bindnetaddr: \(address(node, over: network))
                    mcastport: 5405
            \(isMulticast ? "        mcastaddr: \(scenario.network.isIPv6 ? "ff15::77" : "239.192.77.\(network)")" : members.joined(separator: "\n"))
                }
            """
    }

    private func listEntry(_ node: Int) -> String {
        let addresses = networks.map { "        ring\($0)_addr: \(address(node, over: $0))" }
        return
            "    node {\n        nodeid: \(node)\n        name: node\(node)\n\(addresses.joined(separator: "\n"))\n    }"
    }

    private var quorum: String {
        let settings = ["provider: corosync_votequorum"] + (hasNodeList ? [] : ["expected_votes: \(nodes.count)"])
        return "quorum {\n    \((settings + (scenario.rule?.settings ?? [])).joined(separator: "\n    "))\n}"
    }
}
