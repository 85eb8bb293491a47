import Reporting

/// Reads cluster.conf, except for `<rm>`.
final class ClusterConfParser {
    /// Reading stops after this many errors.
    private static let failureLimit = 10

    private let file: String
    /// The line of the current start tag.
    private var line = 1
    /// The paths of the open elements, such as `cluster/cman`. The path is empty for an unknown element and its
    /// descendants, which are ignored.
    private var path: [String] = []
    /// The names of all open elements.
    private var elements: [String] = []
    private var result: ClusterConf?
    private var failures: [ConfigurationError] = []
    private var node: ClusterConf.Node?
    private let isOnTotem: Bool

    /// The cman attributes that this parser reads, by element. Elements that other daemons read are not listed.
    private static let known: [String: Set<String>] = [
        "cluster": ["name", "config_version", "alias"],
        "cluster/cman": ["expected_votes", "two_node", "port"],
        "cluster/cman/multicast": ["addr"],
        "cluster/clusternodes": [],
        "cluster/clusternodes/clusternode": ["name", "votes", "nodeid"],
        "cluster/clusternodes/clusternode/multicast": ["addr", "interface"],
    ]

    /// The attributes that only cman on Totem reads. Those of `<totem>` are Totem's own settings.
    private static let knownOnTotem: [String: Set<String>] = [
        "cluster/cman": ["keyfile", "cluster_id", "transport", "broadcast"],
        "cluster/cman/multicast": ["port", "ttl"],
        "cluster/cman/altmulticast": ["addr", "port", "ttl"],
        "cluster/clusternodes/clusternode/altname": ["name", "mcast", "port", "ttl"],
        "cluster/totem": [],
    ]

    /// Attributes that identify a file as one for cman on Totem. The legacy protocol has no equivalent.
    private static let signsOfTotem: [String: Set<String>] = [
        "cluster/cman": ["keyfile", "transport", "broadcast"],
        "cluster/cman/multicast": ["port", "ttl"],
    ]

    /// Unknown children of these elements cause a warning. The content of fence, rm and similar elements is ignored.
    private static let strict: Set<String> = [
        "cluster", "cluster/cman", "cluster/clusternodes", "cluster/clusternodes/clusternode",
    ]

    /// Elements that belong to other daemons.
    private static let foreign: Set<String> = [
        "cluster/quorumd", "cluster/fence_daemon", "cluster/fence_devices", "cluster/fencedevices", "cluster/rm",
        "cluster/dlm",
        "cluster/lock_dlm",
        "cluster/logging", "cluster/clusternodes/clusternode/fence", "cluster/clusternodes/clusternode/com_info",
        "cluster/clusternodes/clusternode/altname",
    ]

    init(file: String, isOnTotem: Bool) {
        self.isOnTotem = isOnTotem
        self.file = file
    }

    func parse(_ root: SourceElement) throws(ConfigurationError) -> ClusterConf {
        visit(root)
        if let error = ConfigurationError(failures) { throw error }
        guard let result else {
            throw ConfigurationError(
                ConfigurationPlace(file: file),
                "has no <cluster> element",
                remedy: "pass the cluster's cluster.conf"
            )
        }
        guard !result.nodes.isEmpty else {
            throw ConfigurationError(
                result.place,
                "has no <clusternode>",
                remedy: "list the nodes under <clusternodes>"
            )
        }
        // Only the cman_tool of RHEL 4 looks at expected_votes (docs/protocol/cman-membership.md#quorum).
        let hasTwoNodes = result.nodes.count == 2 && result.nodes.allSatisfy { $0.votes == 1 }
        if result.twoNode, !hasTwoNodes || !isOnTotem && result.expectedVotes != 1 {
            throw ConfigurationError(
                result.place,
                "two_node needs \(isOnTotem ? "" : "expected_votes=\"1\" and ")exactly two nodes of one vote",
                remedy: "fix the file; cman itself refuses it too"
            )
        }
        return result
    }

    /// The attributes that are read from the element at `name`; nil if the element is ignored.
    private func knownAttributes(of name: String) -> Set<String>? {
        if !isOnTotem, name == "cluster/cman" {
            return Self.known[name]?.union(CmanTimerSettings.Name.allCases.map(\.rawValue))
        }
        guard isOnTotem, let more = Self.knownOnTotem[name] else { return Self.known[name] }
        return more.union(Self.known[name] ?? [])
    }

    private var here: ConfigurationPlace { ConfigurationPlace(file: file, line: line) }

    private func fail(_ problem: String, remedy: String) {
        failures.append(ConfigurationError(here, problem, remedy: remedy))
    }

    private func visit(_ element: SourceElement) {
        guard failures.count < Self.failureLimit else { return }
        line = element.line
        elements.append(element.name)
        let place = here
        result?.fencing.read(elements.dropFirst(), element.attributes, node: node?.name, at: place)
        begin(element.name, element.attributes)
        for child in element.children { visit(child) }
        if path.last == "cluster/clusternodes/clusternode", let node {
            result?.nodes.append(node)
            self.node = nil
        }
        path.removeLast()
        elements.removeLast()
    }

    private func begin(_ element: String, _ attributes: [String: String]) {
        let parent = path.last
        let name = parent.map { $0.isEmpty ? "" : "\($0)/\(element)" } ?? element
        if element == "device", attributes["name"] != nil { result?.hasFencing = true }
        if element == "clusterfs", result?.clusterFileSystem == nil {
            result?.clusterFileSystem = ConfigurationPlace(file: file, line: line)
        }
        if name == "cluster/quorumd" {
            result?.hasQuorumDisk = true
            result?.quorumDiskVotes = attributes["votes"].flatMap { UInt32($0) } ?? 0
        }
        if name == "cluster/fence_daemon" { result?.postJoinDelay = attributes["post_join_delay"].flatMap { Int($0) } }
        if !isOnTotem, Self.knownOnTotem[name] != nil, Self.known[name] == nil {
            result?.signsOfTotem.append("<\(element)>")
        }
        guard let known = knownAttributes(of: name) else {
            path.append("")
            if parent == nil {
                return fail("the outermost element is <\(element)>", remedy: "pass the cluster's cluster.conf")
            }
            if name == "cluster/gulm" {
                return fail("the cluster is managed by gulm", remedy: "Ringbridge supports only cman clusters")
            }
            if let parent, Self.strict.contains(parent), !Self.foreign.contains(name), Self.knownOnTotem[name] == nil {
                result?.warnings.append(ConfigurationWarning(here, "<\(element)> is unknown and has no effect"))
            }
            return
        }
        path.append(name)
        noteSignsOfTotem(name, element, attributes)
        if name == "cluster/totem" { return beginTotem(attributes) }
        for unknown in attributes.keys.sorted()
        where !known.contains(unknown) && Self.signsOfTotem[name]?.contains(unknown) != true {
            result?.warnings.append(
                ConfigurationWarning(here, "\(unknown)=\"\(attributes[unknown] ?? "")\" of <\(element)> has no effect")
            )
        }
        read(name, attributes)
    }

    private func noteSignsOfTotem(_ name: String, _ element: String, _ attributes: [String: String]) {
        for key in attributes.keys.sorted() where Self.signsOfTotem[name]?.contains(key) == true {
            result?.signsOfTotem.append("\(key)=\"\(attributes[key] ?? "")\" of <\(element)>")
        }
    }

    private func read(_ name: String, _ attributes: [String: String]) {
        switch name {
        case "cluster": beginCluster(attributes)
        case "cluster/cman": beginCman(attributes)
        case "cluster/cman/multicast":
            result?.multicast = attributes["addr"]
            if isOnTotem { result?.ring.multicast = multicast(attributes, address: "addr") }
        case "cluster/cman/altmulticast": result?.ring.alternateMulticast = multicast(attributes, address: "addr")
        case "cluster/clusternodes/clusternode": beginNode(attributes)
        case "cluster/clusternodes/clusternode/altname": beginAlternateName(attributes)
        case "cluster/clusternodes/clusternode/multicast": node?.multicastInterface = attributes["interface"]
        default: break
        }
    }

    private func beginCluster(_ attributes: [String: String]) {
        guard let name = attributes["name"], (1...15).contains(name.utf8.count) else {
            return fail(
                "the cluster's name must have 1 to 15 bytes",
                remedy: "give <cluster> the name the running cluster has"
            )
        }
        guard let version = number(attributes["config_version"], 0...UInt32.max) else {
            return fail(
                "config_version is not a number",
                remedy: "give <cluster> the config_version the running cluster has"
            )
        }
        result = ClusterConf(name: name, version: version, place: here)
    }

    private func beginCman(_ attributes: [String: String]) {
        if let text = attributes["expected_votes"] {
            guard let votes = number(text, 1...65_535) else {
                return fail("expected_votes=\"\(text)\" is not a valid number of votes", remedy: "write 1 or more")
            }
            result?.configuredExpectedVotes = votes
        }
        if isOnTotem { readRing(attributes) }
        readTimers(attributes)
        if let text = attributes["two_node"] {
            guard let flag = number(text, 0...1) else {
                return fail("two_node=\"\(text)\" is neither 0 nor 1", remedy: "write 0 or 1")
            }
            result?.twoNode = flag == 1
        }
        if let text = attributes["port"] {
            guard let port = number(text, 1...65_535) else {
                return fail("port=\"\(text)\" is not a UDP port", remedy: "write 1 to 65535")
            }
            result?.configuredPort = UInt16(port)
        }
    }

    /// A mistake is only a warning, because it must not keep a bridge from restarting.
    private func readTimers(_ attributes: [String: String]) {
        var timers = CmanTimerSettings()
        var faults: [String] = []
        for name in CmanTimerSettings.Name.allCases {
            guard let text = attributes[name.rawValue], !timers.set(name, to: text) else { continue }
            faults.append("\(name.rawValue)=\"\(text)\" of <cman> is not within 1 to \(name.range.upperBound)")
        }
        if timers.isSelfDefeating {
            faults.append("deadnode_timeout of <cman> is no longer than hello_timer")
            timers.values[.hello] = nil
            timers.values[.deadNode] = nil
        }
        result?.timers = timers
        guard !isOnTotem else { return }
        let place = here
        result?.warnings += faults.map { ConfigurationWarning(place, "\($0), so the default is used") }
    }

    private func readRing(_ attributes: [String: String]) {
        result?.ring.keyFile = attributes["keyfile"]
        readTransport(attributes)
        guard let text = attributes["cluster_id"] else { return }
        guard let id = number(text, 1...65_535) else {
            return fail("cluster_id=\"\(text)\" is not a 16-bit number", remedy: "write 1 to 65535")
        }
        result?.ring.clusterID = UInt16(id)
    }

    private func readTransport(_ attributes: [String: String]) {
        let isBroadcast = attributes["broadcast"] == "yes"
        guard let transport = attributes["transport"] else {
            result?.ring.transport = isBroadcast ? "udpb" : nil
            return
        }
        guard ["udp", "udpb", "udpu"].contains(transport) else {
            return fail(
                "transport=\"\(transport)\" of <cman> is not supported by Ringbridge",
                remedy: "use udp, udpb or udpu"
            )
        }
        guard !isBroadcast || transport != "udpu" else {
            return fail(
                "broadcast=\"yes\" and transport=\"udpu\" are mutually exclusive",
                remedy: "remove one; cman itself refuses it too"
            )
        }
        result?.ring.transport = isBroadcast ? "udpb" : transport
    }

    private func multicast(_ attributes: [String: String], address: String) -> ClusterConf.Multicast {
        var result = ClusterConf.Multicast(address: attributes[address])
        if let text = attributes["port"] {
            result.port = number(text, 1...65_535).map { UInt16($0) }
            if result.port == nil { fail("port=\"\(text)\" is not a UDP port", remedy: "write 1 to 65535") }
        }
        if let text = attributes["ttl"] {
            result.hops = number(text, 0...255).map { UInt8($0) }
            if result.hops == nil { fail("ttl=\"\(text)\" is not a valid hop limit", remedy: "write 0 to 255") }
        }
        return result
    }

    private func beginAlternateName(_ attributes: [String: String]) {
        guard let name = attributes["name"], !name.isEmpty else {
            return fail("an <altname> has no name", remedy: "set its name attribute")
        }
        guard node?.alternate == nil else {
            return fail("a node has a second <altname>", remedy: "remove one: Totem has two networks at most")
        }
        node?.alternate = ClusterConf.AlternateName(
            name: name,
            multicast: multicast(attributes, address: "mcast"),
            place: here
        )
    }

    private func beginTotem(_ attributes: [String: String]) {
        let place = here
        result?.ring.totem += attributes.sorted { $0.key < $1.key }.map {
            CorosyncSection.Entry(key: $0.key, value: $0.value, place: place)
        }
    }

    private func beginNode(_ attributes: [String: String]) {
        guard let name = attributes["name"], (1...254).contains(name.utf8.count) else {
            return fail("a <clusternode> has no name of 1 to 254 bytes", remedy: "set its name attribute")
        }
        guard result?.nodes.contains(where: { $0.name == name }) != true else {
            return fail("node \(name) is listed twice", remedy: "remove one")
        }
        let votesText = attributes["votes"] ?? "1"
        guard let votes = number(votesText, 0...255) else {
            return fail(
                "votes=\"\(votesText)\" of \(name) is not within 0 to 255",
                remedy: "use a number in that range"
            )
        }
        var id: UInt32?
        if let text = attributes["nodeid"] {
            guard let number = number(text, 1...4096) else {
                return fail(
                    "nodeid=\"\(text)\" of \(name) is not within 1 to 4096",
                    remedy: "use a number in that range"
                )
            }
            guard result?.nodes.contains(where: { $0.id == number }) != true else {
                return fail(
                    "nodeid \(number) is used twice",
                    remedy: "give \(name) the id it has in the running cluster"
                )
            }
            id = number
        }
        node = ClusterConf.Node(name: name, votes: UInt8(votes), id: id, multicastInterface: nil, place: here)
    }

    private func number(_ text: String?, _ range: ClosedRange<UInt32>) -> UInt32? {
        guard let text, let number = UInt32(text), range.contains(number) else { return nil }
        return number
    }
}
