import ClusterServices
import CmanNode
import CmanWire
import EngineKit
import TotemNode
import VirtualNetworking
import WireFormat

@testable import Simulation

/// The programs of a `PortScript`, and what they observe. On the ring, they follow docs/upgrade/cman-programs.md and
/// use none of the bridge's code.
final class PortPrograms: NodePrograms {
    private struct Question {
        var node: Int
        var port: UInt8
        var target: UInt32
    }

    private static let pid: UInt32 = 300
    private static let queryGroup = "cman.query"
    private static let headerSize = 16

    /// Each list is in an order that cman fixes, and there is none between the lists.
    private(set) var observations: [String: [String]] = [:]
    private let cluster: BridgedCluster
    private var bound: [Set<UInt8>]
    private var questions: [UInt32: Question] = [:]
    private var lastTag: UInt32 = 0
    private var lastMessage = 0

    init(on cluster: BridgedCluster) {
        self.cluster = cluster
        bound = Array(repeating: [], count: cluster.count)
        cluster.programs = self
        for host in cluster.totemHosts {
            host.command { _ = $0.join(group: Self.queryGroup, pid: Self.pid, at: $1, into: &$2) }
        }
    }

    func isBound(_ port: UInt8, on node: Int) -> Bool { bound[node].contains(port) }

    func received(on port: UInt8, from peer: Int, at node: Int) -> Int {
        observations[Self.stream(port, from: cluster.nodeIDs[peer], at: node)]?.count ?? 0
    }

    // MARK: Calls

    func bind(_ port: UInt8, on node: Int) {
        if cluster.isLegacy[node] { bound[node].insert(port) }
        cluster.legacyHosts[node].command { engine, _, _ in engine.openPort(port) }
        cluster.totemHosts[node].command { _ = $0.join(group: "cman.\(port)", pid: Self.pid, at: $1, into: &$2) }
    }

    func close(_ port: UInt8, on node: Int) {
        bound[node].remove(port)
        cluster.legacyHosts[node].command { $0.closePort(port, at: $1, into: &$2) }
        cluster.totemHosts[node].command { _ = $0.leave(group: "cman.\(port)", pid: Self.pid, at: $1, into: &$2) }
    }

    func send(_ length: Int, on port: UInt8, from node: Int, to target: Int?, isReliable: Bool = true) {
        lastMessage += 1
        let number = Array("\(lastMessage)".utf8)
        let payload = number + [UInt8](repeating: UInt8(ascii: "."), count: max(0, length - number.count))
        let targetID = target.map { cluster.nodeIDs[$0] } ?? 0
        let flags: CmanFlags = isReliable ? [] : .noAck
        cluster.legacyHosts[node].command { engine, now, effects in
            payload.withUnsafeBytes {
                _ = try? engine.send($0, from: port, to: port, node: targetID, flags: flags, at: now, into: &effects)
            }
        }
        let header = Self.bytes([UInt32(port) | UInt32(port) << 8, 0, cluster.nodeIDs[node], targetID])
        multicast(header + payload, in: "cman.\(port)", from: node)
    }

    func ask(_ target: Int, for port: UInt8, from node: Int) {
        let id = cluster.nodeIDs[target]
        cluster.legacyHosts[node].command { $0.probeListener(node: id, port: port, at: $1, into: &$2) }
        guard !cluster.isLegacy[node] else { return }
        // Upgraded nodes answer each other without the bridge.
        guard cluster.isLegacy[target] else { return note(isBound(port, on: target), from: id, port, at: node) }
        lastTag += 1
        questions[lastTag] = Question(node: node, port: port, target: id)
        sendQuestion(lastTag)
    }

    func repeatQuestions() {
        for tag in questions.keys.sorted() { sendQuestion(tag) }
    }

    private func sendQuestion(_ tag: UInt32) {
        guard let question = questions[tag] else { return }
        multicast(
            Self.bytes([tag, 0, question.target, UInt32(question.port)]),
            in: Self.queryGroup,
            from: question.node
        )
    }

    private func multicast(_ bytes: [UInt8], in group: String, from node: Int) {
        cluster.totemHosts[node].command { engine, now, effects in
            bytes.withUnsafeBytes { _ = try? engine.send($0, group: group, from: Self.pid, at: now, into: &effects) }
        }
    }

    private static func bytes(_ words: [UInt32]) -> [UInt8] {
        words.flatMap { word in withUnsafeBytes(of: word.littleEndian) { Array($0) } }
    }

    // MARK: Events

    func observe(_ event: CmanEvent, in effects: borrowing CmanEffects, on node: Int) {
        switch event {
        case .message(let message):
            let text = String(decoding: effects.bytes(message.payload), as: UTF8.self)
            note(text, from: message.source, message.targetPort, at: node)
        case .portClosed(let peer, let port): note("closed", from: peer, port, at: node)
        case .listener(let peer, let port, let isListening?): note(isListening, from: peer, port, at: node)
        case .transitionBegan: observations["members at \(node)", default: []].append("transition")
        default: break
        }
    }

    func observe(_ event: ProcessorEvent, in effects: borrowing ProcessorEffects, on node: Int) {
        let own = cluster.nodeIDs[node]
        switch event {
        case .group(let group):
            guard let port = Self.port(of: group.group) else { return }
            if group.joined.contains(where: { $0.process.node == own }) { bound[node].insert(port) }
            for change in group.left { note("closed", from: change.process.node, port, at: node) }
        case .message(let group, let sender, let range) where sender.node != own:
            receive(effects.bytes(range), in: group, from: sender.node, at: node)
        case .membership(let membership) where !membership.left.isEmpty:
            observations["members at \(node)", default: []].append("left \(membership.left)")
        default: break
        }
    }

    private func receive(_ bytes: [UInt8], in group: String, from sender: UInt32, at node: Int) {
        func word(at offset: Int) -> UInt32 { bytes[offset..<offset + 4].reversed().reduce(0) { $0 << 8 | UInt32($1) } }
        if let port = Self.port(of: group) {
            guard [0, cluster.nodeIDs[node]].contains(word(at: 12)) else { return }
            note(String(decoding: bytes.dropFirst(Self.headerSize), as: UTF8.self), from: sender, port, at: node)
        } else if let question = questions[word(at: 0)], question.node == node, question.target == sender {
            questions[word(at: 0)] = nil
            note(bytes[13] == 2, from: sender, question.port, at: node)
        }
    }

    private static func port(of group: String) -> UInt8? { UInt8(group.dropFirst("cman.".count)) }

    private static func stream(_ port: UInt8, from peer: UInt32, at node: Int) -> String {
        "port \(port) from \(peer - 1) at \(node)"
    }

    private func note(_ text: String, from peer: UInt32, _ port: UInt8, at node: Int) {
        guard isBound(port, on: node) else { return }
        observations[Self.stream(port, from: peer, at: node), default: []].append(text)
    }

    private func note(_ isListening: Bool, from peer: UInt32, _ port: UInt8, at node: Int) {
        observations["answers for port \(port) of \(peer - 1) at \(node)", default: []].append("\(isListening)")
    }
}
