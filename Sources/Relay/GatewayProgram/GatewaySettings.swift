import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import RingGateway
import WireFormat
import YAMLReading

/// A gateway.yaml, together with the files that it names (docs/upgrade/gateway.md#configuration).
public struct GatewaySettings {
    struct Ring {
        var gateway: GatewayConfiguration
        var node: NodeConfiguration
        var totem: NodeConfiguration.Totem
    }

    /// The connection to the other site.
    struct Peer {
        var endpoint: Endpoint
        var listens: Bool
        var key: [UInt8]
    }

    /// Two, or one and a `peer`.
    var rings: [Ring] = []
    var peer: Peer?
    let socket: String
    let stateDirectory: String
    let usesRealTimePriority: Bool

    public init(contentsOf path: String) throws(ConfigurationError) {
        let root = try YAMLSection(text: ConfigurationFile.text(of: path), file: path)
        let directory = FilePaths.directory(of: path)
        try root.allowOnly(["groups", "rings", "peer", "queueMiB", "header", "socket", "state", "realTime"])
        let groups = try Self.groups(of: root)
        let sections = try root.sections("rings") ?? []
        let peerSection = try root.section("peer")
        guard sections.count == (peerSection == nil ? 2 : 1) else {
            throw ConfigurationError(
                root.place(of: "rings"),
                "rings has \(sections.count) entries, and there is \(peerSection == nil ? "no" : "a") peer",
                remedy: "list two rings, or one ring and a peer"
            )
        }
        for section in sections {
            try section.allowOnly(["name", "config", "node", "dialect", "withoutCheckpoints"])
            var gateway = GatewayConfiguration(
                ring: try Self.name(of: section, besides: rings.first?.gateway.ring),
                groups: groups
            )
            if let size = try root.number("queueMiB", 2...4095) { gateway.queueLimit = size << 20 }
            gateway.addsHeader = try root.flag("header") ?? false
            if let peerSection, let timeout = try Self.timeout(of: peerSection) { gateway.timeout = timeout }
            let node = try Self.node(of: section, in: directory)
            rings.append(Ring(gateway: gateway, node: node, totem: try node.ringForGateway()))
            if try section.flag("withoutCheckpoints") != true, var refusal = node.threatToCheckpoints {
                refusal.remedy.replace("pass --without-checkpoints", with: "set rings[].withoutCheckpoints to true")
                throw refusal
            }
        }
        if let peerSection { peer = try Self.peer(of: peerSection, in: directory) }
        let standard = "\(RuntimeDirectory.ofThisBoot)/gateway-\(rings[0].gateway.ring).sock"
        socket = try root.text("socket").map { FilePaths.resolve($0, from: directory) } ?? standard
        stateDirectory =
            try root.text("state").map { FilePaths.resolve($0, from: directory) } ?? RuntimeDirectory.persistent
        usesRealTimePriority = try root.flag("realTime") ?? true
    }

    /// The output of `--check`. `lacksFencers` is the statement that no ring runs Pacemaker or the DLM.
    public func summary(lacksFencers: Bool) -> String {
        var lines = rings.map {
            """
            ring \($0.gateway.ring): joins as node \($0.node.id) at \($0.node.local.address), \
            one of \($0.totem.peers.count) nodes
            """
        }
        if let peer { lines.append("peer: \(peer.listens ? "listens at" : "connects to") \(peer.endpoint)") }
        lines.append("groups: \(rings[0].gateway.groups.joined(separator: ", ").visible)")
        let doubt = [
            "not checked: that no ring runs Pacemaker or the DLM, which would fence the gateway's node",
            "Do not add the gateway to a nodelist yet. If `corosync-cpgtool` on a node of each ring lists no group "
                + "of Pacemaker (crmd, cib) or of the DLM (dlm:...), pass --without-pacemaker-or-dlm.",
        ]
        return (lines + (lacksFencers ? [] : doubt)).joined(separator: "\n")
    }

    private static func groups(of root: YAMLSection) throws(ConfigurationError) -> [String] {
        let groups = try root.texts("groups") ?? []
        let place = root.place(of: "groups")
        guard (1...255).contains(groups.count), Set(groups).count == groups.count else {
            throw ConfigurationError(
                place,
                "groups has \(groups.count) names",
                remedy: "list 1 to 255 CPG groups, each once"
            )
        }
        for group in groups {
            guard (1...128).contains(group.utf8.count) else {
                throw ConfigurationError(
                    place,
                    "a group name has \(group.utf8.count) bytes",
                    remedy: "use 1 to 128 bytes"
                )
            }
            guard let program = OrderedProgram(group: group) else { continue }
            throw ConfigurationError(
                place,
                """
                group \(group.visible) belongs to \(program.rawValue), which needs one total order, \
                and there is none across two rings
                """,
                remedy: "remove it from groups"
            )
        }
        return groups
    }

    private static func name(of ring: YAMLSection, besides other: String?) throws(ConfigurationError) -> String {
        let name = try ring.requiredText("name")
        let hasValidCharacters = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }
        guard name.utf8.count <= 32, hasValidCharacters, name != other else {
            throw ConfigurationError(
                ring.place(of: "name"),
                "\(name.visible) is not a valid, unique ring name",
                remedy: "give each ring its own name of up to 32 letters, digits and hyphens"
            )
        }
        return name
    }

    private static func node(of ring: YAMLSection, in directory: String) throws(ConfigurationError) -> NodeConfiguration
    {
        let name = try ring.text("dialect")
        let dialect = name.flatMap { RingDialect(name: $0) }
        if let name, dialect == nil {
            let remedy = "use one of \(RingDialect.names.joined(separator: ", "))"
            throw ConfigurationError(ring.place(of: "dialect"), "dialect \(name.visible) is unknown", remedy: remedy)
        }
        let path = FilePaths.resolve(try ring.requiredText("config"), from: directory)
        do {
            return try NodeConfiguration(contentsOf: path, name: try ring.text("node"), dialect: dialect)
        } catch var error {
            // The reader's remedy names an option of `ringbridge node`.
            error.remedy = error.remedy.replacing(
                "pass --name with",
                with: "add the gateway to the nodelist, and set rings[].node to"
            )
            throw error
        }
    }

    private static func timeout(of peer: YAMLSection) throws(ConfigurationError) -> Interval? {
        guard let timeout = try peer.interval("timeout") else { return nil }
        guard timeout >= .seconds(2) else {
            throw ConfigurationError(peer.place(of: "timeout"), "peer.timeout is \(timeout)", remedy: "use 2 s or more")
        }
        return timeout
    }

    private static func peer(of section: YAMLSection, in directory: String) throws(ConfigurationError) -> Peer {
        try section.allowOnly(["listen", "connect", "keyFile", "timeout"])
        let listens = section.has("listen")
        guard listens != section.has("connect") else {
            throw ConfigurationError(
                section.place,
                "peer needs either listen or connect",
                remedy: "use listen at one site and connect at the other"
            )
        }
        let key = listens ? "listen" : "connect"
        let text = try section.requiredText(key)
        guard let endpoint = Endpoint(text), endpoint.port != 0 else {
            let problem = "peer.\(key): \(text.visible) is not an IP address with a port"
            throw ConfigurationError(
                section.place(of: key),
                problem,
                remedy: "write 192.0.2.1:5420 or \"[2001:db8::1]:5420\""
            )
        }
        return Peer(
            endpoint: endpoint,
            listens: listens,
            key: try Self.key(at: FilePaths.resolve(section.requiredText("keyFile"), from: directory))
        )
    }

    private static func key(at path: String) throws(ConfigurationError) -> [UInt8] {
        let place = ConfigurationPlace(file: path)
        let create = "create it with `corosync-keygen -k FILE`, and copy it to the other site"
        let key: [UInt8]
        do {
            key = try SmallFile.read(path)
        } catch {
            throw ConfigurationError(place, "cannot read the key: \(error.reason)", remedy: create)
        }
        guard (32...256).contains(key.count) else {
            throw ConfigurationError(place, "the key has \(key.count) bytes, but needs 32 to 256", remedy: create)
        }
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & 0o077 == 0 else {
            throw ConfigurationError(place, "other users have access to the key", remedy: "run chmod 600 on it")
        }
        return key
    }
}
