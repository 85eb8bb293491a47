import Captures
import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// `CmanNode` with the kernel's rules in the role of a recorded kernel (docs/internals/replay.md#the-kernel-module).
///
/// In captures/kernel, node N is called nodeN and has the address 10.79.1.N, in the cluster alpha.
public struct KernelReplay: Sendable {
    /// One membership of a kernel: from the start of the capture or its first request, to its last packet.
    public struct Life: Sendable {
        /// Its node id.
        public var node: UInt32
        /// `running`, `started` or `started 2`, as in `ReplayResult.Role`.
        public var name: String
        var sent: [CmanRecording.Packet]
    }

    /// The outcome of a race between a kernel's threads or sockets, which no packet shows.
    public enum Race: Sendable {
        /// It read the first frame after the second, which came on its other socket.
        case read(Int, after: Int)
        /// Its membership thread got no CPU time while these frames arrived.
        case stalled(ClosedRange<Int>)
    }

    /// The engine's behaviour in place of a kernel.
    public struct Outcome: Sendable {
        /// The line for the table of results.
        public var result: ReplayResult
        /// Every difference, in the order of the frames.
        public var differences: [String]
        /// The engine's events.
        public var events: [CmanEvent]
        /// Its state at the end of the capture.
        public var state: CmanState
    }

    let name: String
    let recording: CmanRecording

    /// A replay of the capture `name`.
    public init(name: String, datagrams: [CapturedDatagram]) {
        self.name = name
        recording = CmanRecording(
            name: name,
            datagrams: datagrams.filter { $0.destination.port == Self.address(of: 1).port }
        )
    }

    static func address(of node: UInt32) -> Endpoint { Endpoint(IPAddress(ipv4: 0x0A4F_0100 + node), 6809) }

    /// The lives of `node`. A kernel's sequence numbers survive a leave, so a new life shows only by a request that
    /// follows an ending.
    public func lives(of node: UInt32) -> [Life] {
        var lives: [Life] = []
        var hasEnded = true
        for packet in recording.packets where packet.source == Self.address(of: node) {
            switch packet.packet.body {
            case .joinReq where hasEnded, .newCluster where hasEnded:
                let number = lives.count { $0.name != "running" } + 1
                lives.append(Life(node: node, name: number == 1 ? "started" : "started \(number)", sent: []))
                hasEnded = false
            case .portClosed(let message) where message.port == CmanPort.membership: hasEnded = true
            default: if packet.packet.header.sourceID != 0 { hasEnded = true }
            }
            if lives.isEmpty { lives.append(Life(node: node, name: "running", sent: [])) }
            lives[lives.count - 1].sent.append(packet)
        }
        return lives
    }

    /// Replays one life, and continues until the time of frame `last` if that is later.
    public func run(_ life: Life, until last: Int = 0, races: [Race] = []) -> Outcome {
        var player = KernelReplayPlayer(replay: self, life: life, races: races)
        player.play(until: last)
        return player.outcome
    }

    // MARK: The cluster at the start of the capture

    private var views: [(source: Endpoint, entries: [CmanNodeEntry])] {
        recording.packets.compactMap { packet in
            switch packet.packet.body {
            case .masterView(let list), .joinConf(let list): (packet.source, list.entries)
            default: nil
            }
        }
    }

    /// Whether the first packet of `node` is that of a member; nil if there is none.
    private func wasMember(_ node: UInt32) -> Bool? {
        for packet in recording.packets {
            if packet.source == Self.address(of: node) { return packet.packet.header.sourceID != 0 }
            if case .nodeDown(let message) = packet.packet.body, message.nodeID == node { return true }
        }
        return nil
    }

    /// The node table of `node`, oldest first, as far as views and packets show it. Each node has its own order. If it
    /// sends no view, only its LEAVE, KILL and NODEDOWN messages reveal the order, because each selects the newest
    /// eligible node.
    func table(of node: UInt32) -> [CmanMember] {
        let members = (1...8 as ClosedRange<UInt32>).filter { wasMember($0) == true }
        let own = views.filter { $0.source == Self.address(of: node) }
        let view =
            (own.first { Set($0.entries.map(\.nodeID)).isSuperset(of: members) } ?? own.first ?? views.first)?.entries
            ?? []
        let listed = view.reversed().filter {
            members.contains($0.nodeID) || $0.state == CmanMember.State.dead.rawValue
        }.map(\.nodeID)
        let unlisted = members.filter { !listed.contains($0) }
        var order = listed + unlisted
        if !own.isEmpty {
            // Its views omit a joining node, which must be older than any node that it selected first.
            let picks = choices(of: node)
            let older = unlisted.filter { picks.contains($0) && picks.first != $0 }
            order = older + order.filter { !older.contains($0) }
        } else {
            for choice in choices(of: node).reversed() where order.contains(choice) {
                order = order.filter { $0 != choice } + [choice]
            }
        }
        return order.map { id in
            CmanMember(
                id: id,
                name: "node\(id)",
                votes: 1,
                expectedVotes: view.first?.expectedVotes ?? UInt32(members.count),
                state: members.contains(id) ? .member : .dead,
                addresses: [Self.address(of: id)]
            )
        }
    }

    private func choices(of node: UInt32) -> [UInt32] {
        recording.packets.filter { $0.source == Self.address(of: node) }.compactMap { packet in
            switch packet.packet.body {
            case .leave, .kill:
                packet.packet.header.flags.contains(.noAck) ? UInt32(bitPattern: packet.packet.header.targetID) : nil
            case .nodeDown(let message) where message.reason == CmanLeaveReason.noResponse.rawValue: message.nodeID
            default: nil
            }
        }
    }

    /// The kernel's generation before `life`, unless its host was rebooted in between and numbers its messages from 1
    /// again.
    func generation(before life: Life) -> UInt32? {
        guard let first = life.sent.first, life.sent.prefix(2).allSatisfy({ $0.packet.header.sequence != 1 }) else {
            return nil
        }
        for packet in recording.packets.reversed() where packet.frame < first.frame && packet.source == first.source {
            if case .hello(let hello) = packet.packet.body { return hello.generation }
        }
        return nil
    }

    /// The expected votes of the first node that announces them.
    var expectedVotes: UInt32? {
        for packet in recording.packets {
            if case .joinReq(let request) = packet.packet.body { return request.expectedVotes }
            if case .masterView(let list) = packet.packet.body { return list.entries.first?.expectedVotes }
        }
        return nil
    }

    var firstGeneration: UInt32 {
        for packet in recording.packets {
            if case .hello(let hello) = packet.packet.body { return hello.generation }
            if case .startTrans(let start) = packet.packet.body { return start.generation &- 1 }
        }
        return 1
    }
}
