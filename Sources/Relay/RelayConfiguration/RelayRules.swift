import Configuration
import EngineKit
import Reporting
import TotemNode
import TotemWire
import WireFormat

/// The relay's requirements for the two files. Each rule returns its violations.
enum RelayRules {
    /// The rules for one file.
    static func ring(_ conf: CorosyncConf) -> [ConfigurationError] {
        var errors = conf.addressesWithComments
        if conf.generation == .corosync3, conf.transport == .udp {
            let problem = "the relay does not support transport: udp (multicast) on upgraded nodes"
            errors.append(ConfigurationError(conf.place(of: "totem.transport"), problem, remedy: "use knet or udpu"))
        }
        // A single multicast ring discovers its members, and a ring on which no node has an address is left out.
        let counts = Set(conf.nodes.map { min($0.addresses.count, conf.networks.count) })
        let isEnough = conf.nodes.isEmpty ? conf.transport == .udp && conf.networks.count == 1 : counts.count == 1
        if !isEnough, let gap = conf.missingAddresses { errors.append(gap) }
        return errors
    }

    static func compression(_ new: CorosyncConf) -> [ConfigurationError] {
        guard new.knet?.isCompressed == true, let entry = new["totem.knet_compression_model"] else { return [] }
        let problem = "\(entry.line) compresses packets, which the relay cannot read"
        return [ConfigurationError(entry.place, problem, remedy: "remove the line until all nodes are upgraded")]
    }

    static func packetSize(_ old: CorosyncConf, _ new: CorosyncConf) -> [ConfigurationError] {
        [old, new].filter { $0.networkMTU > RelaySettings.largestPacket }.map { conf in
            ConfigurationError(
                conf.place(of: "totem.netmtu"),
                """
                netmtu allows packets of \(conf.networkMTU) bytes, \
                but corosync 2 receives at most \(RelaySettings.largestPacket) through the relay
                """,
                remedy:
                    """
                    set netmtu to \(conf.generation == .corosync3 ? old.unfragmentedMTU : RelaySettings.largestPacket) \
                    until all nodes are upgraded
                    """
            )
        }
    }

    static func nodes(_ old: CorosyncConf, _ new: CorosyncConf) -> [ConfigurationError] {
        guard !old.nodes.isEmpty else { return [] }
        let newNodes = Dictionary(new.nodes.map { ($0.id, $0) }) { first, _ in first }
        let oldIDs = Set(old.nodes.map(\.id))
        let remedy = "list the same nodes, with the same nodeid, in both files"
        var errors: [ConfigurationError] = []
        for node in old.nodes {
            guard let upgraded = newNodes[node.id] else {
                errors.append(
                    ConfigurationError(
                        node.place,
                        "node \(node.id) (\(node.name)) is not in \(new.file)",
                        remedy: remedy
                    )
                )
                continue
            }
            func differs(_ key: String, _ newValue: String, _ oldValue: String, _ remedy: String? = nil) {
                let problem = "node \(node.id) has \(key): \(newValue), but \(oldValue) in \(node.place)"
                errors.append(
                    ConfigurationError(
                        upgraded.place,
                        problem,
                        remedy: remedy ?? "set \(key): \(oldValue) in the new file"
                    )
                )
            }
            if let before = old.knownAddresses(of: node)[0], let after = new.knownAddresses(of: upgraded)[0],
                before != after
            {
                func described(_ node: CorosyncConf.Node, _ address: IPAddress) -> String {
                    node.hostName.map { "\($0) (\(address))" } ?? node.address
                }
                let remedy =
                    node.address == upgraded.address
                    ? "set the same ip_version in both files" : "set ring0_addr: \(node.address) in the new file"
                differs("ring0_addr", described(upgraded, after), described(node, before), remedy)
            }
            // Under Pacemaker 1.1 the node is known by its host name, which the new file must then give as `name`.
            if node.name != node.address, node.name != upgraded.name,
                node.hostName == nil || node.hostName != upgraded.givenName
            {
                let remedy =
                    """
                    give the node the name that `crm_node -l` shows, in both files; \
                    under another name it is a new node to Pacemaker
                    """
                differs("name", upgraded.givenName ?? "(none)", node.name, remedy)
            }
            if node.votes != upgraded.votes { differs("quorum_votes", "\(upgraded.votes)", "\(node.votes)") }
        }
        return errors
            + new.nodes.filter { !oldIDs.contains($0.id) }.map {
                ConfigurationError($0.place, "node \($0.id) (\($0.name)) is not in \(old.file)", remedy: remedy)
            }
    }

    static func ports(_ old: CorosyncConf, _ new: CorosyncConf) -> [ConfigurationError] {
        // With multicast, corosync sends from the port below its own (totemudp.c:837@ne).
        let taken = Set(old.networksInUse.flatMap { $0.group == nil ? [$0.port] : [$0.port, $0.port &- 1] })
        let problem: String
        if let port = new.networksInUse.map(\.port).first(where: taken.contains) {
            problem = "upgraded nodes would use UDP port \(port), which the old nodes use"
        } else if new.relayPort == 0 {
            problem = "the relay uses the port above the highest mcastport, and there is none above 65535"
        } else if taken.contains(new.relayPort) {
            problem =
                """
                the relay would use UDP port \(new.relayPort), one above the highest mcastport, which the old nodes use
                """
        } else {
            return []
        }
        return [
            ConfigurationError(
                new.placeOfPort,
                problem,
                remedy: "set mcastport: \(old.freePort) for each link in the new file"
            )
        ]
    }

    /// With different timeouts the ring re-forms again and again.
    static func token(_ old: CorosyncConf, _ new: CorosyncConf) -> [ConfigurationError] {
        guard old.timers.token != new.timers.token else { return [] }
        let coefficient = old.nodes.isEmpty ? 0 : old.tokenCoefficient.milliseconds
        let hint =
            old["totem.token"] == nil ? "; if the old nodes run corosync 3, add their token to \(old.file) instead" : ""
        return [
            ConfigurationError(
                new.place(of: "totem.token"),
                """
                the effective token timeout is \(new.timers.token.milliseconds) ms, \
                but \(old.timers.token.milliseconds) ms on the old nodes
                """,
                remedy:
                    """
                    set token: \(old.baseToken.milliseconds) and token_coefficient: \
                    \(coefficient) in the new file\(hint)
                    """
            )
        ]
    }

    static func configVersion(_ old: CorosyncConf, _ new: CorosyncConf) -> [ConfigurationError] {
        guard old.configVersion != new.configVersion else { return [] }
        return [
            ConfigurationError(
                new.place(of: "totem.config_version"),
                """
                config_version is \(new.configVersion), but \(old.configVersion) on the old nodes, \
                and corosync exits if it joins with the lower one
                """,
                remedy: "set config_version: \(old.configVersion) in the new file"
            )
        ]
    }
}

/// Properties of one file that the relay's rules, `convert` and `check` share.
extension CorosyncConf {
    /// The networks on which nodes have addresses.
    package var networksInUse: [TotemNetwork] { Array(networks.prefix(nodes.first?.addresses.count ?? 1)) }

    /// The relays' port, if this is the new file: the one above its highest.
    package var relayPort: UInt16 { (networksInUse.map(\.port).max() ?? 0) &+ 1 }

    /// A port for corosync 3 that this ring leaves free, along with the relay's port above it. It also avoids the port
    /// below each `mcastport`, which multicast uses.
    package var freePort: UInt16 {
        let taken = Set(networks.flatMap { [$0.port, $0.port &- 1] })
        return [5406, 5410, 5408, 5412].first { taken.isDisjoint(with: [$0, $0 + 1]) } ?? 5414
    }

    package var placeOfPort: ConfigurationPlace { interfaces[0]?.last?.value("mcastport")?.place ?? place }

    /// corosync reads a comment after an address as part of it.
    package var addressesWithComments: [ConfigurationError] {
        addressEntries.filter { $0.value.contains { $0.isWhitespace || $0 == "#" } }.map {
            ConfigurationError(
                $0.place,
                "\($0.line) is not an address or host name\($0.hint())",
                remedy: "leave only the address on this line"
            )
        }
    }

    /// Why the file does not give the address of every node on every ring; nil if it does.
    package var missingAddresses: ConfigurationError? {
        if nodeSections.isEmpty {
            guard generation < .corosync3, addressEntries.isEmpty || networks.count > 1 else { return nil }
            return ConfigurationError(
                file,
                """
                has no nodelist, and the relay needs the id and the \(networks.count > 1 ? "addresses" : "address") of \
                every node
                """,
                remedy: "read them from the running cluster with `ringbridge convert --members FILE --old-copy FILE`"
            )
        }
        guard let node = nodes.first(where: { $0.addresses.count < networks.count }) else { return nil }
        let key = "ring\(node.addresses.count)_addr"
        return ConfigurationError(
            node.place,
            """
            node \(node.id) (\(node.name)) has no \(key), but the cluster has \(networks.count) \
            \(transport == .knet ? "links" : "rings")
            """,
            remedy: generation == .corosync3
                ? "add \(key) to every node"
                : "make a copy of this file, add \(key) to every node in it (`corosync-cfgtool -s` shows a node's addresses), and pass "
                    + "the copy to Ringbridge; the running nodes need no change"
        )
    }
}
