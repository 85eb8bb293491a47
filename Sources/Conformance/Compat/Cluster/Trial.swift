/// A build, with the way in which its nodes are configured beside a certain partner.
struct Side: Sendable, Hashable {
    enum Wiring: String, Sendable {
        /// knet between builds of corosync 3, and udpu if one is corosync 2.
        case direct
        /// The old nodes of an upgrade through the relay, over udpu.
        case beforeRelay = "udpu"
        /// knet behind a relay and its guard.
        case behindRelay = "relay"
    }

    var build: Build
    var wiring: Wiring
    /// The dialect of the pair's older build.
    var dialect: String

    var hasCorosync2: Bool { dialect != "corosync-3" }

    /// Unique among the sides of a matrix.
    var name: String {
        build.name + (wiring == .direct ? "" : "@" + wiring.rawValue) + (hasCorosync2 ? "@" + dialect : "")
    }
}

/// What one run does. With the same side twice it is a control.
struct Trial: Sendable, Hashable {
    var old: Side
    var new: Side
    var scenario: CompatCase
    var profile: CompatProfile
    var representative: BuildRole
    /// Of the case `seeded`.
    var drawn: DrawnCase?
    /// Of the profile `config`.
    var settings: UserSettings?

    var nodes: Int { drawn?.nodes ?? scenario.nodes }

    /// Whether a daemon gets SIGSTOP, and so logs that it was not scheduled.
    var pausesDaemons: Bool {
        [.pause, .twoNodeFaults].contains(scenario)
            || drawn?.steps.flatMap(\.parts).contains { if case .freeze = $0 { true } else { false } } == true
    }

    var layout: ClusterLayout {
        ClusterLayout(
            addresses: (1...nodes).map { node in links.map { Self.address(of: node, link: $0) + "/16" } },
            hasCorosync2: old.hasCorosync2,
            profile: profile,
            usesPacemaker: scenario.usesPacemaker,
            configuration: configuration
        )
    }

    subscript(role: BuildRole) -> Side { role == .old ? old : new }

    /// The same with one build on every node.
    func alone(_ role: BuildRole) -> Trial {
        var alone = self
        alone.old = self[role]
        alone.new = self[role]
        alone.representative = .old
        return alone
    }

    static func address(of node: Int, link: Int) -> String { "10.\(77 + link).2.\(node)" }

    /// Those of a node, as a set of nftables.
    func addresses(of node: Int) -> String {
        "{ " + links.map { Self.address(of: node, link: $0) }.joined(separator: ", ") + " }"
    }

    var links: Range<Int> { 0..<(settings?.links ?? (profile == .twoLinks ? 2 : 1)) }

    var usesKnet: Bool {
        settings?["transport"].map { $0 == "knet" } ?? (!old.hasCorosync2 || new.wiring == .behindRelay)
    }

    /// How long the cluster may take to settle, if `usual` is enough for the usual timeouts.
    func timeout(_ usual: Duration) -> Duration { usual + .milliseconds(3 * (settings?.extraDelay ?? 0)) }

    /// Why these builds cannot run the case at all; nil if they can.
    var limitation: String? {
        if old.wiring != .direct {
            if profile == .defaults { return "the relay needs files that set the transport and the port" }
            if scenario == .keyChange { return "the key cannot change while nodes use udpu" }
        }
        if scenario.usesPacemaker, let lacking = [old, new].first(where: { $0.build.pacemaker == nil }) {
            return "\(lacking.build.name) has no Pacemaker"
        }
        guard let feature = scenario.feature, !hasFeature(1), !hasFeature(2) else { return nil }
        let release = feature.release.map(String.init).joined(separator: ".")
        return "\(scenario.rawValue) needs corosync \(release) or later as one of the builds"
    }

    private func initialBuild(of node: Int) -> Build {
        self[scenario.initialRole(of: node, representative: representative)].build
    }

    /// Whether a node can be asked to do what the case is about.
    func hasFeature(_ node: Int) -> Bool { scenario.feature?.isOffered(by: initialBuild(of: node)) ?? true }

    /// The case's feature, if exactly one of the builds has it.
    var oneSidedFeature: BuildFeature? { hasFeature(1) == hasFeature(2) ? nil : scenario.feature }

    var steps: [ClusterStep] {
        if let drawn { return drawn.steps }
        var leaders = [1, 2].filter(hasFeature)
        if scenario.usesPacemaker, let was = old.build.pacemaker, let now = new.build.pacemaker {
            let senior: BuildRole = now.isOlder(than: was) ? .new : .old
            leaders = [senior == representative ? 1 : 2]
        }
        return scenario.steps(
            nodes: scenario.nodes,
            representative: representative,
            leaders: leaders,
            links: links.count
        )
    }

    private var quorumSettings: [String] {
        if let drawn { return drawn.rule?.settings ?? [] }
        guard scenario == .quorumDevice else { return scenario.rule?.settings ?? [] }
        // The device is polled only once, so its vote must outlast the run.
        return Self.section("device", ["model: net", "votes: \(VoteLedger.deviceVotes)", "timeout: 3600000"])
    }

    /// corosync.conf for nodes with this wiring.
    func configuration(_ wiring: Side.Wiring, version: Int) -> String {
        var totem = ["version: 2", "cluster_name: compat"]
        if scenario.usesConfigVersion { totem.append("config_version: \(version)") }
        if let settings {
            totem.removeAll { settings[String($0.prefix { $0 != ":" })] != nil }
            totem += settings.totemLines { "10.\(77 + $0).0.0" }
            if scenario.needsSmallPackets { totem.append("netmtu: \(CompatCase.smallPacket)") }
        } else if profile != .defaults {
            let isKnet = wiring == .behindRelay || wiring == .direct && !old.hasCorosync2
            // corosync 3 has no encryption over udpu.
            let isPlain = profile == .plain || wiring == .beforeRelay && !old.hasCorosync2
            totem += ["transport: \(isKnet ? "knet" : "udpu")", "ip_version: ipv4"]
            if scenario != .idle || wiring != .direct { totem.append("token: \(UserSettings.usualToken)") }
            totem += [
                "crypto_cipher: \(isPlain || profile == .hashed ? "none" : "aes256")",
                "crypto_hash: \(isPlain ? "none" : "sha256")",
            ]
            if profile == .twoLinks { totem.append("\(isKnet ? "link_mode" : "rrp_mode"): passive") }
            if scenario.needsSmallPackets, wiring == .direct { totem.append("netmtu: \(CompatCase.smallPacket)") }
            // The relay's two files must agree on more than these options would.
            if wiring == .direct { totem += drawn?.totemOptions ?? [] }
            if wiring == .behindRelay { totem += ["netmtu: 8000"] + Self.section("interface", ["mcastport: 5407"]) }
        }
        let nodes = (1...self.nodes).flatMap { node in
            let addresses = links.map { "ring\($0)_addr: \(Self.address(of: node, link: $0))" }
            return Self.section("node", ["nodeid: \(node)", "name: node\(node)"] + addresses)
        }
        let sections = [
            Self.section("totem", totem), Self.section("nodelist", nodes),
            Self.section("quorum", ["provider: corosync_votequorum"] + quorumSettings),
            Self.section("logging", ["to_stderr: yes", "to_syslog: no", "timestamp: on"]),
        ]
        let system = settings?.systemLines ?? []
        return (sections + (system.isEmpty ? [] : [Self.section("system", system)])).joined().map { $0 + "\n" }.joined()
    }

    private static func section(_ name: String, _ lines: [String]) -> [String] {
        [name + " {"] + lines.map { "    " + $0 } + ["}"]
    }
}
