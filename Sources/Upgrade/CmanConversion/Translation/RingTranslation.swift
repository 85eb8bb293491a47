import BridgeConfiguration
import Configuration
import Reporting

/// A node as corosync knows it.
struct ConvertedNode: Equatable {
    var name: String
    var id: UInt32
    var votes: UInt8
    /// Its name or address on each link.
    var links: [String]

    var exclusion: PacemakerExclusion { PacemakerExclusion(id: id, name: name) }
}

/// Turns the membership settings of cluster.conf into a corosync.conf.
struct RingTranslation {
    /// cman's default, in milliseconds.
    private static let defaultToken: UInt32 = 10_000
    /// The settings of `<totem>` that mean the same over knet.
    private static let keptSettings = ["token", "consensus", "join", "token_retransmits_before_loss_const"]

    let conf: ClusterConf
    let root: ConfElement
    let disk: QuorumDisk?
    /// The host of a corosync-qnetd.
    let device: String?
    /// See `ConversionRequest.timers`.
    let runningTimers: CmanTimerSettings?
    let log: ConversionLog

    /// Whether the disk decided which of two nodes survives, and nothing takes its place.
    var hasLostTieBreaker: Bool { disk != nil && device == nil && conf.nodes.count == 2 }

    /// Beside a disk, the nodes often have more votes only to outweigh it.
    private var hasPlainVotes: Bool {
        disk != nil && (conf.nodes.count == 2 || Set(conf.nodes.map(\.votes)).count == 1)
    }

    func nodes(bridge: BridgeRequest) -> [ConvertedNode] {
        for element in root.elements("clusternodes", "clusternode") {
            element.accept("name", "nodeid", "votes")
            for alternate in element.elements("altname") { alternate.accept("name") }
        }
        let hasSecondLink = conf.nodes.contains { $0.alternate != nil }
        var taken = Set(conf.nodes.compactMap(\.id))
        return conf.nodes.map { node in
            let line = node.place.line
            let alternates = node.alternate.map { [$0.name] } ?? []
            for name in [node.name] + alternates where !Identifiers.isPlain(name) {
                log.refuse(
                    line,
                    "\"\(name)\" is not a host name",
                    remedy: "use only letters, digits, dots, hyphens and underscores"
                )
            }
            if hasSecondLink, alternates.isEmpty {
                log.refuse(
                    line,
                    "\(node.name) has no <altname>, but knet needs each link on all nodes",
                    remedy: "add one"
                )
            }
            var id = node.id ?? 1
            if node.id == nil {
                while !taken.insert(id).inserted { id += 1 }
                log.note(
                    .task,
                    line,
                    "nodes without a nodeid were numbered in order; "
                        + "add the ids of `cman_tool nodes`, and convert again",
                    covering: .all
                )
            }
            let address = bridge.newAddresses[node.name].map { "\($0)" } ?? node.name
            return ConvertedNode(
                name: node.name,
                id: id,
                votes: hasPlainVotes ? 1 : node.votes,
                links: [address] + alternates
            )
        }
    }

    func corosyncConf(of cluster: String, nodes: [ConvertedNode], isBridged: Bool) -> String {
        let entries = nodes.flatMap { node in
            let links = node.links.enumerated().map { "ring\($0)_addr: \($1)" }
            return section("node", links + ["name: \(node.name)", "nodeid: \(node.id)", "quorum_votes: \(node.votes)"])
        }
        let sections = [
            section("totem", totem(of: cluster) + (isBridged ? fixedMTU() : [])),
            section("nodelist", entries),
            section("quorum", quorum()),
            section("logging", ["to_syslog: yes"]),
        ]
        return sections.map { $0.joined(separator: "\n") + "\n" }.joined(separator: "\n")
    }

    /// Refuses values that cman accepted, but corosync 3 does not.
    func validate(_ corosyncConf: String) throws(ConfigurationError) {
        do throws(ConfigurationError) {
            _ = try CorosyncConf(text: corosyncConf, file: ClusterConversion.File.corosyncConf.rawValue)
        } catch {
            for fault in error.all {
                log.refuse(
                    root.line,
                    "the resulting corosync.conf is not valid: \(fault.problem)",
                    remedy: fault.remedy
                )
            }
        }
        try log.throwRefusals()
    }

    private func totem(of cluster: String) -> [String] {
        root.accept("name", "config_version")
        if !conf.name.split(separator: " ", omittingEmptySubsequences: false).allSatisfy({
            Identifiers.isPlain(String($0))
        }) {
            log.refuse(
                root.line,
                "the cluster's name has special characters",
                remedy: "use only letters, digits, dots, hyphens and underscores"
            )
        }
        for cman in root.elements("cman") { cman.accept("transport", "broadcast", "keyfile") }
        log.note(
            .changed,
            nil,
            "the transport is now encrypted knet, which uses unicast on UDP port 5405, with a new key"
        )
        let timers = timers()
        let kept = Self.keptSettings.compactMap { key in timers[key].map { "\(key): \($0)" } }
        let fixed = [
            "version: 2", "cluster_name: \(cluster)", "transport: knet", "crypto_cipher: aes256",
            "crypto_hash: sha256",
        ]
        // cman's token timeout does not grow with the number of nodes.
        return fixed + kept + ["token_coefficient: 0"]
    }

    /// See `UpgradeCautions.pathDiscovery`.
    private func fixedMTU() -> [String] {
        log.note(.changed, nil, "knet_mtu turns off path MTU discovery for the bridge; remove it after the upgrade")
        return ["knet_mtu: \(UpgradeCautions.safeKnetMTU)"]
    }

    private func timers() -> [String: UInt32] {
        var timers = ["token": kernelsToken() ?? Self.defaultToken]
        for totem in root.elements("totem") {
            for key in Self.keptSettings {
                guard let text = totem.take(key) else { continue }
                timers[key] = UInt32(text)
                if timers[key] == nil {
                    log.refuse(totem.line, "\(key) of <totem> is not a number", remedy: "correct it")
                }
            }
            if let consensus = timers["consensus"], let token = timers["token"], Int(consensus) * 5 < Int(token) * 6 {
                timers["consensus"] = nil
                log.note(
                    .changed,
                    totem.line,
                    "consensus is raised to 1.2 times token, the minimum of corosync.conf(5)"
                )
            }
        }
        return timers
    }

    /// A site that has given its nodes more time keeps that. Short timers never shorten the token.
    private func kernelsToken() -> UInt32? {
        let isOnTotem = !root.elements("totem").isEmpty || !conf.signsOfTotem.isEmpty
        guard let seconds = (runningTimers ?? (isOnTotem ? nil : conf.timers))?.longTolerance else { return nil }
        let elements = root.elements("cman")
        for cman in elements { cman.accept(CmanTimerSettings.Name.deadNode.rawValue) }
        log.note(
            .behaviour,
            elements.first?.line,
            "the token timeout is \(seconds) s, like kernel cman's deadnode_timeout, so each failover waits that long, "
                + "even where a busy kernel has dropped a dead node sooner"
        )
        return UInt32(seconds * 1000)
    }

    private func quorum() -> [String] {
        let elements = root.elements("cman")
        for cman in elements { cman.accept("two_node", "expected_votes") }
        let line = elements.first?.line
        let provider = "provider: corosync_votequorum"
        if hasPlainVotes, conf.nodes.contains(where: { $0.votes != 1 }) {
            log.note(.changed, disk?.line, "without the quorum disk, each node has one vote")
        }
        if let device { return [provider] + quorumDevice(on: device) }
        if let disk {
            let successor =
                hasLostTieBreaker
                ? "two_node replaces the quorum disk, and fencing decides which node survives a split"
                : "a majority of the nodes' votes replaces the quorum disk, so \(costOfMajority)"
            log.note(.downtime, disk.line, "\(successor); a quorum device (--qdevice) is the closer match")
            guard hasLostTieBreaker else { return [provider] }
        }
        if conf.twoNode || hasLostTieBreaker {
            log.note(
                .downtime,
                line,
                "two_node now includes wait_for_all: after a cold start, no service runs until both nodes are up"
            )
            return [provider, "two_node: 1", "wait_for_all: 1"]
        }
        let total = conf.nodes.reduce(0) { $0 + UInt32($1.votes) }
        guard conf.expectedVotes != total else { return [provider] }
        // corosync raises the expected votes only once it has seen more, so the setting counts after a cold start.
        guard 2 * (conf.expectedVotes / 2 + 1) > total else {
            log.note(
                .downtime,
                line,
                "expected_votes \(conf.expectedVotes) is dropped, because two groups of nodes could each start with "
                    + "quorum: after a cold start, services now wait for \(total / 2 + 1) of the \(total) votes, "
                    + "unless you run `corosync-quorumtool -e VOTES` while the other nodes are off"
            )
            return [provider]
        }
        log.note(
            .task,
            line,
            "expected_votes stays \(conf.expectedVotes), although the nodes have \(total) votes; "
                + "remove it unless that is intended"
        )
        return [provider, "expected_votes: \(conf.expectedVotes)"]
    }

    private var costOfMajority: String {
        let total = conf.nodes.reduce(0) { $0 + Int($1.votes) }
        let vital = hasPlainVotes ? [] : conf.nodes.filter { 2 * Int($0.votes) >= total }.map(\.name)
        guard !vital.isEmpty else { return "a lone survivor now stops its services" }
        return "all services stop without \(Phrase.list(vital)), unless you make the votes equal"
    }

    /// The algorithm `lms` has one vote fewer than there are nodes, as a disk has by default.
    private func quorumDevice(on host: String) -> [String] {
        if !hasPlainVotes, conf.nodes.contains(where: { $0.votes != 1 }) {
            let remedy = "convert a copy of the file with votes=\"1\" for each, or omit --qdevice"
            log.refuse(root.line, "a quorum device needs one vote for each node", remedy: remedy)
        }
        log.note(.behaviour, disk?.line, "the quorum device on \(host) decides which side of a split survives")
        log.note(
            .task,
            nil,
            "run corosync-qnetd on \(host), and corosync-qdevice on each upgraded node, "
                + "with the certificates of corosync-qdevice-net-certutil"
        )
        let programs = (disk?.deviceHeuristics ?? []).enumerated().map {
            "exec_\($0 + 1): /usr/bin/env \($1.words.joined(separator: " "))"
        }
        let heuristics = programs.isEmpty ? [] : section("heuristics", ["mode: on"] + programs)
        return section("device", ["model: net"] + section("net", ["host: \(host)", "algorithm: lms"]) + heuristics)
    }

    private func section(_ name: String, _ lines: [String]) -> [String] {
        ["\(name) {"] + lines.map { "    \($0)" } + ["}"]
    }
}
