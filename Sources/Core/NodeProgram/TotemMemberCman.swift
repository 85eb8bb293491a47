import ClusterServices
import CmanNode
import Configuration
import EngineKit
import Glibc
import Logging
import TotemNode
import TotemWire
import WireFormat

/// cman on an openais or corosync ring: ports, votes and members come from cman, and groups still from CPG.
extension TotemMember {
    /// Executes the commands that cman handles in place of corosync's services. Returns false for all others.
    func performOnCman(_ command: NodeCommand, at now: Instant) -> Bool {
        switch command {
        case .listen(.port(let port)):
            if !engine.open(port: port, at: now, into: &effects) {
                fail("port \(port) is already open, or reserved for cman")
            }
        case .close(.port(let port)):
            if !engine.close(port: port, at: now, into: &effects) { fail("port \(port) is not open") }
        case .measure(_, .port, _, _): fail("measure needs a CPG group, not a port")
        case .probe(let node, let port):
            switch engine.isListening(node, port: port, at: now, into: &effects) {
            case .asked: askedListeners.append((node, port))
            case let answer: reportListener(node, port, answer == .yes)
            }
        case .members:
            output.report(
                NodeReport("members")
                    .with(
                        "members",
                        engine.cmanMembers.map { NodeReport("member").with("id", $0).with("name", cmanName($0)) }
                    )
                    .with("disallowed", engine.cmanDisallowed)
            )
        case .quorum: engine.cmanQuorum.map(report)
        case .kill(let node):
            if !engine.cmanKill(node, at: now, into: &effects) { fail("node \(node) is not a member") }
        case .barrier(let name, let nodes):
            if !engine.register(barrier: name, nodes: nodes) || !engine.wait(barrier: name, at: now, into: &effects) {
                fail("barrier \(name) is refused")
            }
        case .expect(let votes):
            if !engine.cmanReconfigure(expectedVotes: votes, at: now, into: &effects) {
                fail("cannot set expected votes to \(votes)")
            }
        case .votes(let votes):
            let node = totem.cman?.nodeID ?? configuration.id
            if !engine.cmanReconfigure(votes: votes, of: node, at: now, into: &effects) {
                fail("cannot set votes to \(votes)")
            }
        case .reread where totem.generation == .totem2005: fail("totem-2005 does not support reread: restart the node")
        case .reread:
            if !reread(announcing: true, at: now) { fail("config_version has not been increased") }
        default: return false
        }
        return true
    }

    /// Sends `payload` to the program at `port` of `node`, or of every node when that is 0.
    func sendOnCman(_ payload: [UInt8], to node: UInt32, port: UInt8, at now: Instant) throws(TotemSendError) {
        var failure: TotemSendError?
        payload.withUnsafeBytes { bytes in
            do throws(TotemSendError) {
                try engine.send(bytes, to: node, port: port, from: port, at: now, into: &effects)
            } catch { failure = error }
        }
        if let failure { throw failure }
    }

    func handle(_ event: CmanOnTotemEvent, _ effects: borrowing ProcessorEffects) {
        switch event {
        case .memberUp(let id): output.report(NodeReport("member-up").with("id", id).with("name", cmanName(id)))
        case .memberDown(let id, let reason):
            output.report(
                NodeReport("member-down").with("id", id).with("name", cmanName(id)).with(
                    "reason",
                    Self.word(for: reason)
                )
            )
            for asked in askedListeners where asked.node == id {
                output.report(NodeReport("listener").with("node", id).with("port", asked.port).with("gone", true))
            }
            askedListeners.removeAll { $0.node == id }
        case .leaving(let id, let reason): logger.info("node \(id) leaves: \(Self.word(for: reason))")
        case .disallowed(let id):
            logger.error("node \(id) rejoined with its old state: it is not a member until it is restarted")
            output.report(NodeReport("disallowed").with("id", id))
        case .quorum(let quorum): report(quorum)
        case .portOpened: break
        case .portClosed(let node, let port):
            output.report(NodeReport("port-closed").with("node", node).with("port", port))
        case .ports(let node, let ports):
            for asked in askedListeners where asked.node == node {
                reportListener(node, asked.port, ports.contains(asked.port))
            }
            askedListeners.removeAll { $0.node == node }
        case .data(let node, _, let target, let port, let payload):
            effects.withBytes(payload) {
                output.report(
                    NodeReport("message").with("from", node).with("port", port).with("to", target).with(payload: $0)
                )
            }
        case .unheard: break  // Reported only on request.
        case .barrier(let name): output.report(NodeReport("barrier").with("name", name).with("result", "completed"))
        case .left: break  // The ring is left next.
        case .newerConfiguration(let version, let node):
            logger.notice("node \(node) has config_version \(version)")
            nextReading = nextReading ?? .zero
        case .fenced(let id): logger.notice("node \(id) was fenced")
        }
    }

    /// Rereads cluster.conf, and schedules a retry in a second while other members have a newer one. Returns false if
    /// the file has no newer version.
    @discardableResult
    func reread(announcing: Bool = false, at now: Instant) -> Bool {
        guard let file = totem.cman?.file else { return false }
        let isFirstAttempt = nextReading == .zero
        nextReading = nil
        var isNewer = false
        do {
            let conf = try ClusterConf(text: ConfigurationFile.text(of: file), file: file, isOnTotem: true)
            isNewer = engine.reread(CmanOnTotemFile(conf), announcing: announcing, at: now, into: &effects)
            if isNewer {
                reloadConfiguration(at: now)
                let unknownNodes = conf.nodes.compactMap(\.id).filter { id in !totem.peers.contains { $0.id == id } }
                if !unknownNodes.isEmpty {
                    logger.error(
                        "\(file) has nodes \(unknownNodes), but this node's own configuration does not: add them to it"
                    )
                }
            }
        } catch {
            logger.error("\(error)")
        }
        if let newest = engine.cmanWantedVersion {
            nextReading = now + .seconds(1)
            guard isFirstAttempt else { return isNewer }
            logger.error("other nodes have config_version \(newest): update \(file)")
            output.report(NodeReport("outdated-configuration").with("newest", newest))
        }
        return isNewer
    }

    private func report(_ quorum: CmanOnTotemQuorum) {
        output.report(
            .quorum(quorum.isQuorate, needed: quorum.quorum, votes: quorum.totalVotes, expected: quorum.expectedVotes)
        )
    }

    private func reportListener(_ node: UInt32, _ port: UInt8, _ isListening: Bool) {
        output.report(NodeReport("listener").with("node", node).with("port", port).with("listening", isListening))
    }

    private func cmanName(_ id: UInt32) -> String { totem.cman?.names[id] ?? "" }

    /// The name of a LEAVE's reason; a flag above the lowest four bits says that it was forced.
    private static func word(for reason: UInt16) -> String {
        CmanLeaveReason(rawValue: UInt8(reason & 0xF)).map { "\($0)" } ?? "\(reason)"
    }
}

extension CmanOnTotemFile {
    fileprivate init(_ conf: ClusterConf) {
        let votes = conf.nodes.compactMap { node in node.id.map { ($0, UInt32(node.votes)) } }
        self.init(
            version: conf.version,
            votes: Dictionary(votes, uniquingKeysWith: { first, _ in first }),
            expectedVotes: conf.configuredExpectedVotes,
            twoNode: conf.twoNode
        )
    }
}
