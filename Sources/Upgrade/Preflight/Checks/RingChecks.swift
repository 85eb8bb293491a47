import Configuration
import EngineKit
import PreflightKit
import RelayConfiguration
import Reporting
import TotemNode

extension UpgradeCheck {
    /// The checks that the nodes of the two files can form one ring: each of the relay's own rules, plus stricter ones.
    static let ringChecks = [
        UpgradeCheck(
            .oldRing,
            also: { refusals($0.ring.refusals, about: .oldRing, in: $0, after: $0.old.obstacles + uncertainIDs($0)) }
        ) { _ in [.ok("supports a rolling upgrade")]
        },
        UpgradeCheck(
            .newRing,
            also: {
                refusals($0.new.refusals, about: .newRing, in: $0, after: $0.new.obstacles + knetObstacles($0.new))
            }
        ) {
            [$0.new.doubtAboutCipher ?? .ok("uses \($0.new.transport.rawValue)")]
        },
        UpgradeCheck(.nodes, passing: nodes),
        UpgradeCheck(.token) { [.ok("\($0.old.timers.token.milliseconds) ms in both files")] },
        UpgradeCheck(subject: "consensus", run: consensus),
        UpgradeCheck(.configVersion) { [.ok("\($0.old.configVersion) in both files")] },
        UpgradeCheck(.netmtu, passing: packetSize),
        UpgradeCheck(.ports, passing: ports),
        UpgradeCheck(.keys, passing: keys),
        UpgradeCheck(.relay) { $0.relay == nil ? [] : [.ok("starts with these files")] },
    ]

    /// Fails with the relay's objections about `subject` and with those of `also`. If there are none, and the subject
    /// could be examined, the results are those of `passing`.
    private init(
        _ subject: RelayFiles.Subject,
        also: @escaping @Sendable (PreflightInput) -> [ConfigurationError] = { _ in [] },
        passing: @escaping @Sendable (PreflightInput) -> [Finding]
    ) {
        self.init(subject: subject.rawValue) { plan in
            if let error = ConfigurationError((plan.files.objections[subject] ?? []) + also(plan)) {
                return error.all.map(\.finding)
            }
            let needsOneFile = subject == .oldRing || subject == .newRing
            return plan.files.areComparable || needsOneFile ? passing(plan) : []
        }
    }

    /// With `totem.nodeid`, a node's id need not be the one that the relay derives from its address.
    private static func uncertainIDs(_ plan: PreflightInput) -> [ConfigurationError] {
        guard plan.old["totem.nodeid"] != nil else { return [] }
        let confirmed = plan.pacemaker?.namesByID ?? [:]
        return plan.nodes.filter { !$0.hasOwnID && confirmed[$0.id] == nil }.map {
            ConfigurationError(
                $0.place,
                "the node at \($0.address) has no nodeid in the nodelist, and totem.nodeid differs from node to node",
                remedy: "add the nodeid that `corosync-quorumtool -l` shows for it"
            )
        }
    }

    /// `obstacles`, and what corosync refuses in the file unless that has been said in other words.
    private static func refusals(
        _ refusals: [ConfigurationError],
        about subject: RelayFiles.Subject,
        in plan: PreflightInput,
        after obstacles: [ConfigurationError]
    ) -> [ConfigurationError] {
        let places = Set(((plan.files.objections[subject] ?? []) + obstacles).map(\.place))
        return obstacles + refusals.filter { !places.contains($0.place) }
    }

    private static func knetObstacles(_ new: CorosyncConf) -> [ConfigurationError] {
        guard new.transport == .knet else { return [] }
        return new.idsTooLargeForKnet
            + (new.networks.count > 1 ? new.nodes.filter { $0.givenName == nil }.map(\.missingNameForLinks) : [])
    }

    /// Differences that the relay accepts, but that can change a node's identity.
    private static func nodes(_ plan: PreflightInput) -> [Finding] {
        let upgraded = Dictionary(plan.new.nodes.map { ($0.id, $0) }) { first, _ in first }
        var results: [Finding] = []
        for old in plan.nodes {
            guard let new = upgraded[old.id] else { continue }
            if let name = old.givenName, new.pacemakerName == nil {
                let remedy = "add name: \(name); under another name it is a new node to Pacemaker"
                results.append(
                    .fail(new.place, "node \(new.id) has no name, but Pacemaker knows it as \(name)", remedy: remedy)
                )
            } else if plan.pacemaker == nil, let name = old.pacemakerName, name != new.pacemakerName {
                let summary =
                    """
                    node \(new.id) is named \(new.name), but \(name) in the old file, \
                    and there is no CIB to show which name Pacemaker uses
                    """
                results.append(
                    .warn(
                        new.place,
                        summary,
                        remedy: "pass cib.xml with --cib; under another name it is a new node to Pacemaker"
                    )
                )
            }
            if old.address != new.address, old.hostName != nil || new.hostName != nil {
                let summary =
                    """
                    node \(new.id) has ring0_addr: \(new.address), but \(old.address) in the old file; \
                    they may resolve differently on other nodes
                    """
                results.append(.warn(new.place, summary, remedy: "set ring0_addr: \(old.address) in the new file"))
            }
        }
        return results.isEmpty && !plan.nodes.isEmpty
            ? [.ok("\(plan.nodes.count) in both files, with matching ids, names, addresses and votes")] : results
    }

    private static func consensus(_ plan: PreflightInput) -> [Finding] {
        // Unless it is set, it follows the token timeout, whose difference is reported already.
        guard plan.files.areComparable,
            plan.old.timers.token == plan.new.timers.token || plan.new["totem.consensus"] != nil
        else {
            return []
        }
        let old = plan.old.timers.consensus.milliseconds
        let new = plan.new.timers.consensus.milliseconds
        guard old != new else {
            let least = plan.old.timers.token.milliseconds * 6 / 5
            guard old < least else { return [.ok("\(old) ms in both files")] }
            let summary =
                """
                consensus is \(old) ms, but corosync.conf(5) requires at least 1.2 times the token timeout, \(least) ms
                """
            return [
                .warn(
                    plan.old.place(of: "totem.consensus"),
                    summary,
                    remedy: "remove consensus from both files, and reload corosync"
                )
            ]
        }
        let summary = "the effective consensus timeout is \(new) ms, but \(old) ms on the old nodes"
        return [.fail(plan.new.place(of: "totem.consensus"), summary, remedy: "set consensus: \(old) in the new file")]
    }

    private static func packetSize(_ plan: PreflightInput) -> [Finding] {
        let size = plan.new.networkMTU
        let limit = plan.old.unfragmentedMTU
        guard size > limit else { return [.ok("\(size): no packet is larger than those of the old nodes")] }
        let summary =
            "with netmtu \(size), packets can need IP fragments, and a network that drops fragments stalls the ring"
        return [
            .warn(
                plan.new.place(of: "totem.netmtu"),
                summary,
                remedy: "set netmtu: \(limit) in the new file until all nodes are upgraded"
            )
        ]
    }

    private static func ports(_ plan: PreflightInput) -> [Finding] {
        let new = plan.new.networksInUse
        let relay = plan.new.relayPort
        let summary =
            """
            \(ClusterPorts.list(plan.old.networks)) for old nodes, \(ClusterPorts.list(new)) for upgraded nodes, \
            \(relay) for the relay
            """
        guard !(new.map(\.port) + [relay]).allSatisfy(ClusterPorts.open.contains) else { return [.ok(summary)] }
        let usual =
            """
            firewalls usually open only \(ClusterPorts.open.lowerBound) to \(ClusterPorts.open.upperBound) for corosync
            """
        return [
            .note(
                plan.new.placeOfPort,
                "\(summary), but \(usual)",
                remedy: "open these UDP ports between all nodes, and test them with --network"
            )
        ]
    }
}

extension CorosyncConf.Node {
    /// With several links corosync 3 requires a name for every node (totemconfig.c:492@cs3).
    var missingNameForLinks: ConfigurationError {
        ConfigurationError(
            place,
            "node \(id) (\(address)) has no name, which corosync 3 requires with more than one link",
            remedy: "add the name that `crm_node -l` shows for it, or convert with --cib and Pacemaker's cib.xml"
        )
    }
}
