import Captures
import ClusterTransport
import FoundationEssentials
import WireFormat

/// The directory of a demonstration: configuration files as an operator would write them, logs, events and captures.
struct DemoFiles {
    let path: String
    /// The ring to which the bridge joins the legacy cluster.
    let ring: DemoRing
    private let site: LoopbackSite

    /// The names of all nodes. A node's id is its position, counted from 1.
    static let names = ["node1", "node2", "node3", "node4", "node5", "node6"]
    static let cluster = "demo"

    /// Timers of the legacy side: a tenth to a twentieth of the protocol's, so that a minute is enough.
    static let legacyTimers =
        """
        { joinWait: 700, newCluster: 700, join: 5 s, joinConf: 2 s, hello: 500, deadNode: 4 s, transition: 5 s, \
        duplicateJoin: 1 s, generationGrace: 1 s }
        """
    /// The ring's token timeout in milliseconds. It also applies to the 2005 ring: a busy host cannot meet its default
    /// of 200 ms, and its cman never readmits a lost node.
    static let token = 1000

    /// The directory cannot be used.
    struct Unusable: Error, CustomStringConvertible {
        var path: String
        var reason: String
        var description: String { "\(path) \(reason); name a new directory" }
    }

    /// Creates the directory `path` or, without one, a new temporary directory.
    init(path: String?, site: LoopbackSite, ring: DemoRing) throws {
        self.site = site
        self.ring = ring
        if let path {
            self.path = path
        } else {
            let parent = FileManager.default.temporaryDirectory.path
            let name = "ringbridge-demo-\(UUID().uuidString.prefix(8))"
            self.path = parent.hasSuffix("/") ? parent + name : "\(parent)/\(name)"
        }
        do {
            try FileManager.default.createDirectory(atPath: self.path, withIntermediateDirectories: true)
            // The state files of an earlier demonstration would be reused.
            guard try FileManager.default.contentsOfDirectory(atPath: self.path).isEmpty else {
                throw Unusable(path: self.path, reason: "is not empty")
            }
            try write("cluster.conf", clusterConf)
            if ring.hasCman {
                try write("ring-cluster.conf", ringClusterConf)
            } else {
                let isPlain = ring == .corosync3 ? [] : ["crypto_cipher: none", "crypto_hash: none"]
                try write("corosync.conf", corosyncConf(nodes: Self.names.count, port: site.totemPort, isPlain))
            }
            try write(
                "relay-old.conf",
                corosyncConf(nodes: 3, port: site.totemPort, ["crypto_cipher: none", "crypto_hash: none"])
            )
            // The relay uses the next higher port.
            try write("relay-new.conf", corosyncConf(nodes: 3, port: site.legacyPort))
            try write("bridge.yaml", bridge)
            for id in 1...3 { try write(Self.name("yaml", of: id, .legacy), legacyNode(id)) }
            for id in 3...6 { try write(Self.name("yaml", of: id, .totem), totemNode(id)) }
        } catch let error as CocoaError {
            throw Unusable(path: self.path, reason: "cannot be used: \(error.fileErrorReason)")
        }
    }

    /// The name of the file with `suffix` for node `id` as a member of `side`. Scripts depend on these names, so the
    /// Totem side stays `corosync`.
    static func name(_ suffix: String, of id: Int, _ side: DemoNode.Side) -> String {
        let name =
            switch side {
            case .legacy: "legacy"
            case .totem: "corosync"
            case .corosync2: "old"
            case .corosync3: "upgraded"
            }
        return "node\(id)-\(name).\(suffix)"
    }

    /// The arguments of `ringbridge` for node `id` of `side`.
    func arguments(of id: Int, _ side: DemoNode.Side) -> [String] {
        switch side {
        case .legacy, .totem: DemoRole.node(configuration: path(Self.name("yaml", of: id, side))).arguments
        case .corosync2: ["node", "--config", path("relay-old.conf"), "--name", "node\(id)", "--dialect", "corosync-2"]
        case .corosync3: ["node", "--config", path("relay-new.conf"), "--name", "node\(id)"]
        }
    }

    /// The path of the file `name`.
    func path(_ name: String) -> String { "\(path)/\(name)" }

    /// Writes the file `name`.
    func write(_ name: String, _ text: String) throws {
        try text.write(toFile: path(name), atomically: false, encoding: .utf8)
    }

    func legacyAddress(_ id: Int) -> IPAddress { site.address(id) }

    func totemAddress(_ id: Int) -> IPAddress { site.address(100 + id) }

    /// The cluster.conf of a ring with cman. Packets are not encrypted, so that the capture shows them.
    private var ringClusterConf: String {
        let nodes = Self.names.enumerated().map {
            "    <clusternode name=\"\($0.element)\" nodeid=\"\($0.offset + 1)\"/>"
        }
        return """
            <?xml version="1.0"?>
            <cluster name="\(Self.cluster)" config_version="1">
              <cman port="\(site.totemPort)"><multicast addr="239.192.99.1"/></cman>
              <totem token="\(Self.token)" consensus="\(Self.token * 6 / 5)"\(ring == .totem2005 ? "" : " secauth=\"off\"")/>
              <clusternodes>
            \(nodes.joined(separator: "\n"))
              </clusternodes>
            </cluster>

            """
    }

    private var clusterConf: String {
        let nodes = Self.names.enumerated().map {
            "    <clusternode name=\"\($0.element)\" nodeid=\"\($0.offset + 1)\" votes=\"1\"/>"
        }
        return """
            <?xml version="1.0"?>
            <cluster name="\(Self.cluster)" config_version="1">
              <cman expected_votes="\(Self.names.count)" port="\(site.legacyPort)"/>
              <clusternodes>
            \(nodes.joined(separator: "\n"))
              </clusternodes>
            </cluster>

            """
    }

    private func corosyncConf(nodes count: Int, port: UInt16, _ more: [String] = []) -> String {
        let nodes = Self.names.prefix(count).enumerated().map {
            "    node {\n        nodeid: \($0.offset + 1)\n        name: \($0.element)\n        ring0_addr: \(totemAddress($0.offset + 1))\n    }"
        }
        return """
            totem {
                version: 2
                cluster_name: \(Self.cluster)
                transport: udpu
                token: \(Self.token)
                token_coefficient: 0
            \(more.map { "    \($0)\n" }.joined())    interface {
                    ringnumber: 0
                    mcastport: \(port)
                }
            }
            nodelist {
            \(nodes.joined(separator: "\n"))
            }
            quorum {
                provider: corosync_votequorum
            }
            system {
                sched_rr: no
            }

            """
    }

    private var bridge: String {
        let addresses = Self.names.enumerated().map { "    \($0.element): \(legacyAddress($0.offset + 1))" }
        return """
            cluster: \(Self.cluster)
            legacy:
              clusterConf: cluster.conf
              addresses:
            \(addresses.joined(separator: "\n"))
              timers: \(Self.legacyTimers)
            totem:
              \(ring.hasCman ? "clusterConf: ring-cluster.conf" : "corosyncConf: corosync.conf")
              dialect: \(ring.rawValue)
              withoutCheckpoints: true
              addresses:
            \(Self.names.enumerated().map { "    \($0.element): \(totemAddress($0.offset + 1))" }.joined(separator: "\n"))
            fencing: { method: manual }
            state: bridge.state
            admin: bridge.sock
            capture: bridge.pcap
            captureDirection: sent

            """
    }

    private func legacyNode(_ id: Int) -> String {
        """
        protocol: cman
        cluster: \(Self.cluster)
        name: node\(id)
        id: \(id)
        expectedVotes: \(Self.names.count)
        address: \(legacyAddress(id))
        port: \(site.legacyPort)
        timers: \(Self.legacyTimers)
        capture: \(Self.name("pcap", of: id, .legacy))
        captureDirection: sent

        """
    }

    private func totemNode(_ id: Int) -> String {
        let nodes = Self.names.enumerated().map {
            "  - { id: \($0.offset + 1), name: \($0.element), address: \(totemAddress($0.offset + 1)) }"
        }
        return """
            protocol: corosync
            dialect: \(ring.rawValue)
            cluster: \(Self.cluster)
            id: \(id)
            \(ring.hasCman ? "clusterConf: ring-cluster.conf" : "port: \(site.totemPort)\ntransport: udpu\ntimers: { token: \(Self.token) }")
            nodes:
            \(nodes.joined(separator: "\n"))
            capture: \(Self.name("pcap", of: id, .totem))
            captureDirection: sent

            """
    }
}
