import Configuration
import TotemWire
import WireFormat
import YAMLReading

/// Reads the `totem` section of bridge.yaml: the ring's dialect, and its members' configuration file.
struct BridgedRingReader {
    /// A ring that the bridge joins to a legacy cluster.
    struct Ring {
        /// corosync.conf, or the configuration that cman derives from `clusterConf`.
        var corosyncConf: CorosyncConf
        /// Set if cman runs on top of the ring.
        var clusterConf: ClusterConf?
    }

    let section: YAMLSection
    let directory: String

    func read() throws(ConfigurationError) -> Ring {
        let hasCman = section.has("clusterConf")
        if hasCman, section.has("corosyncConf") {
            throw ConfigurationError(
                section.place(of: "clusterConf"),
                "totem has both corosyncConf and clusterConf",
                remedy:
                    "name the file that the members of the ring read: cluster.conf for cman, otherwise corosync.conf"
            )
        }
        let dialect = try readDialect(hasCman: hasCman)
        let path = try section.requiredFile(hasCman ? "clusterConf" : "corosyncConf", from: directory)
        var ring: Ring
        if hasCman {
            let clusterConf = try ClusterConf(text: ConfigurationFile.text(of: path), file: path, isOnTotem: true)
            ring = Ring(corosyncConf: try clusterConf.corosyncConf(of: dialect.generation), clusterConf: clusterConf)
            if clusterConf.quorumDiskVotes > 0 {
                ring.corosyncConf.warnings.append(
                    ConfigurationWarning(
                        clusterConf.place,
                        """
                        the bridge does not see the quorum disk: on the totem side it counts its \(clusterConf.quorumDiskVotes) votes \
                        while a native member is present
                        """
                    )
                )
            }
        } else {
            ring = Ring(corosyncConf: try CorosyncConf(contentsOf: path, generation: dialect.generation))
            ring.corosyncConf.security.envelope = dialect.envelope
        }
        try readAddresses(into: &ring.corosyncConf)
        return ring
    }

    /// Reads the dialect, which the configuration file itself does not state.
    private func readDialect(hasCman: Bool) throws(ConfigurationError) -> RingDialect {
        // In every cluster upgraded from legacy cman, daemons before corosync 2 ran with cman on top.
        let names = RingDialect.names.filter { name in
            RingDialect(name: name).map { ($0.generation < .corosync2) == hasCman } ?? false
        }
        guard let name = try section.text("dialect") ?? (hasCman ? nil : TotemGeneration.corosync3.name.description)
        else {
            throw ConfigurationError(
                section.place(of: "clusterConf"),
                "cluster.conf does not specify which Totem version its cman uses",
                remedy: "add dialect: openais-0.80 (RHEL 5), corosync-1 (RHEL 6) or totem-2005"
            )
        }
        guard names.contains(name), let dialect = RingDialect(name: name) else {
            throw ConfigurationError(
                section.place(of: "dialect"),
                "totem.dialect: \(name) cannot be used with \(hasCman ? "clusterConf" : "corosyncConf")",
                remedy:
                    """
                    write one of \(names.joined(separator: ", ")), \
                    or name a \(hasCman ? "corosyncConf" : "clusterConf")
                    """
            )
        }
        return dialect
    }

    /// Reads the nodes' ring addresses, for a file that has only names.
    private func readAddresses(into conf: inout CorosyncConf) throws(ConfigurationError) {
        for (network, key) in ["addresses", "secondAddresses"].enumerated() {
            guard let addresses = try section.section(key) else { continue }
            try addresses.allowOnly(Set(conf.nodes.filter { network < $0.addresses.count }.map(\.name)))
            for index in conf.nodes.indices {
                guard let address = try addresses.address(conf.nodes[index].name) else { continue }
                conf.nodes[index].addresses[network] = "\(address)"
            }
        }
    }
}
