import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// Runs our engine in place of a captured cman daemon. It receives the daemon's input at the captured times, and must
/// send the same output.
///
/// A daemon has two threads: one numbers and sends messages, and the other acknowledges incoming ones. Their packets
/// interleave nondeterministically, so they are compared as two separate streams, each in order and in all initialised
/// fields.
public struct CmanReplay: Sendable {
    /// How the replay of one life ended.
    public struct Outcome: Sendable, Hashable {
        /// Packets that the daemon sent.
        public var sent = 0
        /// The number of those that the engine also sent: in each stream, all before its first difference.
        public var equal = 0
        /// The first difference of each stream: that of the messages, then that of the acknowledgements to each
        /// receiver.
        public var differences: [Difference] = []
    }

    /// The point at which a replay diverges from the capture.
    public struct Difference: Sendable, Hashable, CustomStringConvertible {
        /// Name of the capture.
        public var capture: String
        /// The daemon.
        public var node: String
        /// The frame of the capture; nil when the engine sent more than the daemon.
        public var frame: Int?
        /// The recorded message.
        public var message: String
        /// Field and both values; `time` and `missing` are fields too.
        public var difference: CmanPacketDifference

        public var description: String {
            let place = frame.map { "frame \($0)" } ?? "after the last frame"
            return
                "\(capture), \(node), \(place), \(message): \(difference.field) is \(difference.recorded), replayed \(difference.replayed)"
        }
    }

    /// The maximum time between a packet of the daemon and the engine's. The daemon's timers expire up to this late.
    public static let timeBound = Interval.milliseconds(250)

    let recording: CmanRecording
    let actions: CmanActions

    /// A replay of `recording`, whose nodes were started as `actions` says.
    public init(recording: CmanRecording, actions: CmanActions) {
        self.recording = recording
        self.actions = actions
    }

    /// One process of the recording.
    public struct Life: Sendable, CustomStringConvertible {
        var life: CmanRecording.Life
        var join: CmanActions.Join
        var isKilled: Bool
        /// Counts the processes of one node, from 1.
        var number: Int

        public var description: String { "\(node), \(ordinal)" }

        /// Name of the node.
        var node: String { join.name }
        /// `started`, for the node's second process `started 2`.
        var ordinal: String { number == 1 ? "started" : "started \(number)" }
    }

    /// All processes that can be distinguished.
    public var lives: [Life] {
        var count: [String: Int] = [:]
        return recording.lives.compactMap { life in
            guard let first = life.sent.first else { return nil }
            var join: CmanActions.Join?
            if case .joinReq(let request) = recording.packets[first].packet.body {
                let name = String(decoding: request.nodeName, as: UTF8.self)
                join = actions.joins.first { $0.name == name } ?? CmanActions.Join()
                join?.name = name
                join?.cluster = String(decoding: request.clusterName, as: UTF8.self)
                join?.expectedVotes = request.expectedVotes
                join?.nodeID = request.wantedNodeID
                join?.configVersion = request.configVersion
            } else {
                // A node that forms a cluster never sends its name. It is the first node that was started, or the one
                // with its id.
                let own = life.sent.map { recording.packets[$0].packet.header.sourceID }.first { $0 != 0 }
                let cluster = recording.packets[first].packet.header.cluster
                join = actions.joins.last {
                    (own == nil || own == Int32($0.nodeID)) && cmanClusterNumber($0.cluster.utf8) == cluster
                }
            }
            guard let join else { return nil }
            count[join.name, default: 0] += 1
            return Life(
                life: life,
                join: join,
                isKilled: actions.killed.contains(join.name),
                number: count[join.name, default: 1]
            )
        }
    }

    /// Replays one life.
    public func run(_ life: Life) -> Outcome {
        var player = CmanReplayPlayer(recording: recording, life: life)
        player.play()
        return compare(life, player.sent)
    }

    private func compare(_ life: Life, _ replayed: [CmanReplayPlayer.Sent]) -> Outcome {
        let recorded = life.life.sent.map { recording.packets[$0] }
        let isAck = { (bytes: [UInt8]) in
            bytes[0] == CmanPort.protocol && bytes[CmanHeader.size] == CmanMessageKind.ack.command
        }
        var outcome = Outcome(sent: recorded.count)
        func add(_ one: [CmanRecording.Packet], _ other: [CmanReplayPlayer.Sent]) {
            let (equal, difference) = compare(life, one, other)
            outcome.equal += equal
            if let difference { outcome.differences.append(difference) }
        }
        add(recorded.filter { !isAck($0.bytes) }, replayed.filter { !isAck($0.bytes) })
        // Packets from different nodes may be read in another order than they were captured, but not those from one
        // node.
        let targets = Set(recorded.map(\.destination)).union(replayed.compactMap(\.destination))
        for target in targets.sorted() {
            let ours = recorded.filter { isAck($0.bytes) && $0.destination == target }
            let theirs = replayed.filter { isAck($0.bytes) && $0.destination == target }
            add(ours, matchingIDs(theirs, ours))
        }
        return outcome
    }

    /// The thread that acknowledges races with the thread that learns the node's id from ENDTRANS, so an
    /// acknowledgement without an id matches one with it.
    private func matchingIDs(_ replayed: [CmanReplayPlayer.Sent], _ recorded: [CmanRecording.Packet])
        -> [CmanReplayPlayer.Sent]
    {
        var result = replayed
        for index in result.indices.prefix(recorded.count) {
            let isWithoutID = result[index].bytes[12..<16].allSatisfy { $0 == 0 }
            guard isWithoutID || recorded[index].packet.header.sourceID == 0 else { continue }
            result[index].bytes.replaceSubrange(12..<16, with: recorded[index].bytes[12..<16])
        }
        return result
    }

    /// A message acknowledges the last message received before it is sent. The daemon's may therefore acknowledge one
    /// that arrived after the engine had sent its own.
    func isRacing(_ recorded: CmanRecording.Packet, _ replayed: CmanReplayPlayer.Sent) -> Bool {
        recording.packets.contains {
            $0.source != recorded.source && $0.packet.header.sequence == recorded.packet.header.acknowledgement
                && $0.packet.header.sourceID == recorded.packet.header.targetID
                && $0.time >= replayed.time && $0.time <= recorded.time
        }
    }

    /// The number of matching packets in one stream, and the first difference after them.
    private func compare(
        _ life: Life,
        _ recorded: [CmanRecording.Packet],
        _ replayed: [CmanReplayPlayer.Sent]
    ) -> (equal: Int, difference: Difference?) {
        func report(_ packet: CmanRecording.Packet?, _ message: String, _ field: String, _ one: String, _ other: String)
            -> Difference
        {
            Difference(
                capture: recording.name,
                node: life.description,
                frame: packet?.frame,
                message: message,
                difference: CmanPacketDifference(field: field, recorded: one, replayed: other)
            )
        }
        var raced: Set<UInt16> = []
        for (index, (one, other)) in zip(recorded, replayed).enumerated() {
            let name = one.packet.body.name.description
            var other = other
            if raced.contains(one.packet.header.sequence) || isRacing(one, other) {
                raced.insert(one.packet.header.sequence)
                other.bytes.replaceSubrange(4..<6, with: one.bytes[4..<6])
            }
            if let difference = CmanPacketDifference.first(recorded: one.bytes, replayed: other.bytes) {
                return (index, report(one, name, difference.field, difference.recorded, difference.replayed))
            }
            let isGroup = recording.groups.contains(one.destination)
            if other.destination.map({ $0 != one.destination }) ?? !isGroup {
                return (
                    index,
                    report(
                        one,
                        name,
                        "destination",
                        one.destination.description,
                        other.destination?.description ?? "group"
                    )
                )
            }
            let distance = one.time - other.time
            if distance > Self.timeBound || distance < Interval.zero - Self.timeBound {
                return (
                    index, report(one, name, "time", "\(one.time.nanoseconds)", "\(Interval.zero - distance) later")
                )
            }
        }
        if recorded.count > replayed.count {
            let missing = recorded[replayed.count]
            return (
                replayed.count, report(missing, missing.packet.body.name.description, "missing", "sent", "not sent")
            )
        }
        if replayed.count > recorded.count {
            let more = replayed[recorded.count]
            let name = more.bytes.withUnsafeBytes { CmanPacket(shapeOf: $0) }.body.name.description
            return (recorded.count, report(nil, name, "missing", "not sent", "sent at \(more.time.nanoseconds)"))
        }
        return (recorded.count, nil)
    }
}
