import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import VirtualNetworking
import WireFormat

/// The native members of a bridged cluster's ring, with one program on each that listens, sends and receives on a port.
/// If cman runs above the ring the port is cman's; otherwise it is mapped to a CPG group.
package struct RingProgram: Sendable {
    /// A message that the program receives.
    package struct Message {
        package var source: UInt32
        package var target: UInt32
        /// Lies in the store of the effects.
        package var payload: ByteRange
    }

    package static let pid: UInt32 = 100

    /// The generation whose protocol the ring speaks.
    package let generation: TotemGeneration
    package let port: UInt8
    private let transport: RingTransport
    private let clusterName: String

    package init(_ generation: TotemGeneration, port: UInt8, of clusterName: String, over transport: RingTransport) {
        self.generation = generation
        self.port = port
        self.clusterName = clusterName
        self.transport = transport
    }

    /// Whether cman runs above the ring. Daemons before corosync 2 are bridged only with it.
    package var hasCman: Bool { generation < .corosync2 }

    /// The group that the port is mapped to.
    package var group: String { "cman.\(port)" }

    /// The cluster.conf of cman.
    package var file: CmanOnTotemFile {
        CmanOnTotemFile(version: 1, votes: Dictionary(uniqueKeysWithValues: transport.nodeIDs.map { ($0, 1) }))
    }

    /// The Totem id of `node`: in 2005 its address as a number.
    package func ringID(of node: UInt32) -> UInt32 {
        generation == .totem2005 ? transport.endpoint(of: node).address.ipv4Number ?? node : node
    }

    /// The node whose Totem id is `ringID`.
    package func node(onRing ringID: UInt32) -> UInt32 {
        generation == .totem2005 ? transport.nodeIDs.first { self.ringID(of: $0) == ringID } ?? ringID : ringID
    }

    /// `membership` with the ids of nodes.
    package func named(_ membership: TotemMembership) -> TotemMembership {
        guard generation == .totem2005 else { return membership }
        var result = membership
        result.members = membership.members.map(node(onRing:))
        result.joined = membership.joined.map(node(onRing:))
        result.left = membership.left.map(node(onRing:))
        return result
    }

    /// The configuration of the processor of `node` when it starts at `now`.
    package func configuration(of node: UInt32, timers: TotemTimers? = nil, at now: Instant) -> ProcessorConfiguration {
        let nodes = transport.nodeIDs
        var configuration = ProcessorConfiguration(nodeID: ringID(of: node), nodes: nodes.map(ringID(of:)))
        configuration.totem = TotemConfiguration(
            nodeID: ringID(of: node),
            nodes: nodes.map(ringID(of:)),
            generation: generation
        )
        for other in nodes {
            configuration.totem.addresses[ringID(of: other)] = [transport.endpoint(of: other).address]
        }
        if let timers { configuration.totem.timers = timers }
        guard hasCman else { return configuration }
        configuration.quorum = nil
        if generation == .totem2005 {
            configuration.firstCman = FirstCmanConfiguration(
                clusterName: clusterName,
                nodeName: "node\(node)",
                nodeID: node,
                votes: 1,
                expectedVotes: UInt32(nodes.count)
            )
        } else {
            configuration.cman = CmanOnTotemConfiguration(
                generation == .openais080 ? .cman2 : .cman3,
                clusterName: clusterName,
                votes: file.votes,
                joinTime: 1_000_000 + UInt64(now.nanoseconds / 1_000_000)
            )
        }
        return configuration
    }

    /// Starts a processor, and its program listens.
    package func start(
        _ processor: inout ClusterProcessor,
        listens: Bool = true,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) {
        processor.start(at: now, into: &effects)
        guard listens else { return }
        if hasCman {
            processor.open(port: port, at: now, into: &effects)
        } else {
            processor.join(group: group, pid: Self.pid, at: now, into: &effects)
        }
    }

    /// The program of `node` sends `payload` to the program of `target`, 0 for all.
    package func send(
        _ payload: [UInt8],
        from node: UInt32,
        to target: UInt32,
        by processor: inout ClusterProcessor,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) throws(TotemSendError) {
        var bytes = payload
        if !hasCman {
            var header = CmanOnTotemHeader(
                source: Int32(node),
                sourcePort: port,
                target: Int32(target),
                targetPort: port
            )
            var front = [UInt8](repeating: 0, count: CmanOnTotemHeader.byteCount)
            front.withUnsafeMutableBytes { buffer in
                var writer = WireWriter(buffer)
                // The buffer is large enough.
                try? header.visit(&writer)
            }
            bytes = front + payload
        }
        var failure: TotemSendError?
        bytes.withUnsafeBytes { bytes in
            do throws(TotemSendError) {
                if hasCman {
                    try processor.send(bytes, to: target, port: port, from: port, at: now, into: &effects)
                } else {
                    try processor.send(bytes, group: group, from: Self.pid, at: now, into: &effects)
                }
            } catch { failure = error }
        }
        if let failure { throw failure }
    }

    /// The message that `event` delivers to the program; nil if there is none, or it is unreadable.
    package func message(_ event: ProcessorEvent, in effects: borrowing ProcessorEffects) -> Message? {
        switch event {
        case .cman(.data(let node, _, let target, _, let payload)):
            return Message(source: node, target: target, payload: payload)
        case .message(_, let sender, let payload):
            guard payload.count >= CmanOnTotemHeader.byteCount,
                let header = effects.withBytes(payload, { try? CmanOnTotemHeader(reading: $0) }),
                UInt32(exactly: header.srcid) == sender.node
            else { return nil }
            let size = CmanOnTotemHeader.byteCount
            let rest = ByteRange(start: payload.start + size, count: payload.count - size)
            return Message(source: sender.node, target: UInt32(clamping: header.tgtid), payload: rest)
        default: return nil
        }
    }

    /// The members as programs see them, ascending.
    package func members(of processor: borrowing ClusterProcessor) -> [UInt32] {
        hasCman ? processor.cmanMembers : processor.members
    }

    /// The votes that are present, and whether they are enough; nil while nothing is known.
    package func quorum(of processor: borrowing ClusterProcessor) -> (votes: UInt32, isQuorate: Bool)? {
        hasCman
            ? processor.cmanQuorum.map { ($0.totalVotes, $0.isQuorate) }
            : processor.quorum.map { ($0.totalVotes, $0.isQuorate) }
    }
}
