import CmanNode
import CmanWire
import EngineKit
import VirtualNetworking
import WireFormat

@testable import Simulation

/// Plays a `PortScript.Jump` on a kernel.
///
/// cman itself loses a reliable message that has the number of the receiver's previous one, and expels that receiver
/// (cnxman.c:546-566, 861@cman-kernel). Such a number is skipped, and no other.
final class BusySender {
    /// The counter skips 0.
    static let period = Int(UInt16.max)
    /// So many numbers are used up at one instant.
    private static let slice = 1024
    private static let numbersPerPing = 17
    private static let unusedPort: UInt8 = 3
    private static let patience = Interval.seconds(20)

    private let jump: PortScript.Jump
    private let cluster: BridgedCluster
    private let programs: PortPrograms
    /// The number of the last reliable message for each node.
    private var lastReliable: [UInt32: UInt16] = [:]

    private var host: EngineHost<LegacyPart> { cluster.legacyHosts[jump.node] }
    private var number: UInt16 { host.engine?.lastSequence ?? 0 }

    init(_ jump: PortScript.Jump, on cluster: BridgedCluster, programs: PortPrograms) {
        self.jump = jump
        self.cluster = cluster
        self.programs = programs
    }

    func play(run: (Interval) -> Void) {
        let rule = cluster.network.rule
        defer { cluster.network.rule = rule }
        cluster.network.rule = { [self] from, to, datagram in
            if from == host.number { note(datagram) }
            return rule?(from, to, datagram) ?? true
        }
        // The broadcasts give all receivers one last number, which the rest of the script cannot reach again.
        for message in [PortScript.Jump.Message(), jump.before] {
            awaitAcknowledgements(run)
            send(message)
        }
        var rest = jump.distance - 1
        repeat {
            let start = number
            run(jump.timePerNumber * Int64(min(rest, Self.slice)))
            awaitAcknowledgements(run)
            skip(min(rest - Self.distance(from: start, to: number), Self.slice))
            rest -= Self.distance(from: start, to: number)
        } while rest > 0 && host.engine?.state == .member
        send(jump.after)
        awaitAcknowledgements(run)
        send(PortScript.Jump.Message())
    }

    private static func distance(from: UInt16, to: UInt16) -> Int { (Int(to) - Int(from) + period) % period }

    private func note(_ datagram: UnsafeRawBufferPointer) {
        guard let header = try? CmanHeader(reading: datagram), !header.flags.contains(.noAck) else { return }
        for id in cluster.nodeIDs where header.targetID == 0 || header.targetID == id {
            lastReliable[id] = header.sequence
        }
    }

    private func awaitAcknowledgements(_ run: (Interval) -> Void) {
        let deadline = cluster.network.now + Self.patience
        while host.engine?.outstandingSequence != nil, cluster.network.now < deadline { run(.milliseconds(1)) }
    }

    private func send(_ message: PortScript.Jump.Message) {
        let receivers = message.target.map { [cluster.nodeIDs[$0]] } ?? cluster.nodeIDs
        let taken = message.isReliable ? receivers.compactMap { lastReliable[$0] } : []
        for _ in taken where taken.contains(max(1, number &+ 1)) { skip(1) }
        programs.send(0, on: PortScript.commonPort, from: jump.node, to: message.target, isReliable: message.isReliable)
    }

    /// Uses up numbers for packets that reach no wire, as a kernel's messages to itself do. Pings are the cheapest.
    private func skip(_ count: Int) {
        host.command { engine, now, _ in
            var discarded = CmanEffects()
            let start = engine.lastSequence
            for _ in 0..<max(0, count) / Self.numbersPerPing { _ = engine.ping(into: &discarded) }
            let (empty, port) = (UnsafeRawBufferPointer(start: nil, count: 0), Self.unusedPort)
            for _ in 0..<max(0, count - Self.distance(from: start, to: engine.lastSequence)) {
                _ = try? engine.send(empty, from: port, to: port, node: 0, flags: .noAck, at: now, into: &discarded)
            }
        }
    }
}
