import ClusterServices
import CmanConversion
import Configuration
import Preflight
import Reporting
import UpgradeDriver

/// Makes a corosync.conf for each size of the ring.
extension CmanPlanner {
    func planRings(_ text: String, _ ring: CorosyncConf, key: [UInt8]) throws {
        let file = path(of: .corosyncConf)
        let listed = Set(ring.nodes.map { "\($0.name) (\($0.id))" })
        let members = plan.nodes.map { "\($0.name) (\($0.id))" }
        if listed != Set(members) || !ring.hasVoteQuorum {
            let remedy = "use votequorum, and the names and ids \(Phrase.commaList(members))"
            planner.fail("files", "\(file) does not describe this cluster", remedy: remedy)
        }
        let isBridged = plan.method == .bridge
        if !isBridged {
            try planFinalQuorum(text, ring)
        } else if ring.quorumDevice != nil {
            let remedy = "add the device after `finish`, or pass --method cutover"
            planner.fail("quorum", "the bridge does not work with a quorum device", remedy: remedy)
        }
        planner.findings += ring.findingsOnExpectedVotes(isKept: isBridged || cman.finalRing != nil)
        cman.ports = CmanPlan.Ports(ring: ConfigurationEdit.links(of: ring).map { ring.port &+ UInt16($0) })
        let keyFile = try planner.directory.store(key, as: "authkey", for: ring.keyPath, isSecret: true)
        cman.rings = try (1...plan.nodes.count).map { count in
            let ids = Set(plan.nodes.prefix(isBridged ? .max : count).map(\.id))
            let isFinal = ids.count == plan.nodes.count && (isBridged || FinalQuorum(ring) == .plain)
            let bytes = Array((isFinal ? text : ConfigurationEdit.keeping(ids, in: text, ring)).utf8)
            let name = "corosync-\(ids.count).conf"
            return [try planner.directory.store(bytes, as: name, for: UpgradePlan.configurationPath), keyFile]
        }
    }

    func storeFinalRing(_ text: String) throws {
        let path = UpgradePlan.configurationPath
        cman.finalRing = try planner.directory.store(Array(text.utf8), as: "corosync-final.conf", for: path)
    }

    private func planFinalQuorum(_ text: String, _ ring: CorosyncConf) throws {
        switch FinalQuorum(ring) {
        case .plain: break
        case .equalVotes: planner.note("quorum", "all nodes have the same votes, so each gets one")
        case .reloadable:
            try storeFinalRing(text)
            cman.startsQuorumDevice = ring.quorumDevice != nil
            cman.quorumServer = ring.quorumServer
            let change = ring.quorumDevice == nil ? "applies the configured votes" : "adds the quorum device"
            planner.note("quorum", "each upgraded node has one vote until `finish`, which \(change)")
        case .needsRestart:
            try planner.directory.write(Array(text.utf8), as: "corosync-final.conf")
            let summary = "each node keeps one vote, because a change to the configured votes could cost the quorum"
            let remedy =
                "if you need them, stop the cluster after `finish`, "
                + "and install \(planner.directory.path)/corosync-final.conf as each node's corosync.conf"
            planner.findings.append(.warn(summary, remedy: remedy, about: "quorum"))
        }
    }
}

/// A ring keeps its quorum while it grows if each node has one vote. This is how its own settings differ from that.
enum FinalQuorum {
    case plain, equalVotes, reloadable, needsRestart

    init(_ ring: CorosyncConf) {
        let votes = ring.nodes.map { Int($0.votes) }
        let total = votes.reduce(0, +)
        let isUsual = ring.quorumOptions.twoNode == (votes.count == 2) && Int(ring.expectedVotes) == total
        if isUsual, ring.quorumDevice == nil, Set(votes).count == 1 {
            self = total == votes.count ? .plain : .equalVotes
            return
        }
        let device = ring.quorumDevice.map { $0.value("votes").flatMap { UInt32($0.value) }.map(Int.init) ?? total - 1 }
        let expected = max(Int(ring.expectedVotes), total + (device ?? 0))
        // In a reload, a node raises its quorum before it has heard of the others' new votes.
        self = votes.count { $0 > 0 } > expected / 2 ? .reloadable : .needsRestart
    }
}

extension CorosyncConf {
    private static let quorumServerPort: UInt16 = 5403

    fileprivate var quorumDevice: CorosyncSection? { root.section("quorum")?.section("device") }

    var quorumServer: Endpoint? {
        guard let net = quorumDevice?.section("net"), let host = net.value("host")?.value else { return nil }
        return Endpoint(host, port: net.value("port").flatMap { UInt16($0.value) } ?? Self.quorumServerPort)
    }

    /// corosync raises the expected votes only once it has seen more, so the setting counts after a cold start.
    func findingsOnExpectedVotes(isKept: Bool) -> [Finding] {
        let total = nodes.map { Int($0.votes) }.reduce(0, +)
        let quorum = Int(expectedVotes) / 2 + 1
        guard isKept, !quorumOptions.twoNode, 2 * quorum <= total else { return [] }
        let summary =
            "expected_votes stays \(expectedVotes), although the nodes have \(total) votes, "
            + "which permits a split brain when they start without each other"
        let remedy = "remove it from the corosync.conf that you pass with --converted"
        return [.fail(summary, remedy: remedy, about: "quorum")]
    }
}
