import CmanNode
import CmanWire
import EngineKit
import WireFormat

extension CmanReplay {
    /// Whose rules the engine follows in a replay.
    public enum Profile: String, Sendable, Hashable, CaseIterable {
        /// The captured daemon's rules, including the `-k` switch.
        case recorded = "daemon"
        /// The kernel module's rules.
        case kernel
        /// Ringbridge's rules.
        case ringbridge

        /// Whether the profile differs from the capture's daemon in this rule.
        func has(_ deviation: CmanDeviation, in recording: CmanRecording) -> Bool {
            if deviation == .copiesInTime { return self == .ringbridge }
            return rules(for: recording, withholding: []) != rules(for: recording, withholding: [deviation])
        }

        /// The rules for a capture. Those in `withheld` have the daemon's setting.
        func rules(for recording: CmanRecording, withholding withheld: Set<CmanDeviation>) -> CmanProfileRules {
            let daemon = recording.isKernelLike ? CmanProfileRules.recordedKernelLike : CmanProfileRules(.daemon)
            var rules: CmanProfileRules
            switch self {
            case .recorded: return daemon
            case .kernel: rules = CmanProfileRules(.kernel)
            case .ringbridge: rules = CmanProfileRules(.ringbridge)
            }
            for deviation in withheld { deviation.withhold(from: &rules, as: daemon) }
            return rules
        }
    }

    /// A difference between the engine's behaviour and the daemon's.
    struct Discrepancy: Sendable {
        enum Kind: Sendable {
            /// A field of a message, or of an acknowledgement.
            case field(CmanPacketDifference)
            /// The engine sent it later than the daemon by this interval, or earlier.
            case time(Interval)
            /// Sent by the daemon only.
            case missing
            /// Sent by the engine only.
            case additional
            /// The daemon's and the engine's number of retransmissions.
            case copies(recorded: Int, replayed: Int)
        }

        var time: Instant
        var kind: Kind
        var recorded: CmanRecording.Packet?
        var replayed: CmanReplayPlayer.Sent?

        /// The affected message.
        var packet: CmanPacket? {
            recorded?.packet ?? replayed.flatMap { sent in sent.bytes.withUnsafeBytes { try? CmanPacket(reading: $0) } }
        }
    }

    /// All differences between the capture and a replay with another profile's rules, in time order.
    func discrepancies(of player: CmanReplayPlayer) -> [Discrepancy] {
        var result: [Discrepancy] = []
        for message in player.pairing.messages {
            guard let pair = message.pair else {
                result.append(Discrepancy(time: message.packet.time, kind: .missing, recorded: message.packet))
                continue
            }
            let sent = player.sent[pair]
            // A message without any acknowledgement is not the result of a race.
            let isRacing = sent.bytes[4..<6].contains { $0 != 0 } && isRacing(message.packet, sent)
            result += fields(
                message.packet,
                sent,
                ignoring: isRacing ? ["cman.sequence", "cman.ack"] : ["cman.sequence"]
            )
            let copies = player.pairing.copies[Self.sequence(of: sent.bytes)] ?? 0
            if copies != message.copies {
                result.append(
                    Discrepancy(
                        time: max(sent.time, message.packet.time),
                        kind: .copies(recorded: message.copies, replayed: copies),
                        recorded: message.packet,
                        replayed: sent
                    )
                )
            }
        }
        for position in player.pairing.additional {
            let sent = player.sent[position]
            result.append(Discrepancy(time: sent.time, kind: .additional, replayed: sent))
        }
        result += acknowledgements(of: player)
        return result.sorted { $0.time < $1.time }
    }

    private static func sequence(of bytes: [UInt8]) -> UInt16 { UInt16(bytes[2]) | UInt16(bytes[3]) << 8 }

    private func fields(_ recorded: CmanRecording.Packet, _ replayed: CmanReplayPlayer.Sent, ignoring: Set<String>)
        -> [Discrepancy]
    {
        var result: [Discrepancy] = []
        let time = min(recorded.time, replayed.time)
        // Most messages differ only in their sequence number.
        let isEqual =
            recorded.bytes.prefix(2) == replayed.bytes.prefix(2)
            && recorded.bytes.dropFirst(4) == replayed.bytes.dropFirst(4)
        for difference in isEqual ? [] : CmanPacketDifference.all(recorded: recorded.bytes, replayed: replayed.bytes)
        where !ignoring.contains(difference.field) {
            result.append(Discrepancy(time: time, kind: .field(difference), recorded: recorded, replayed: replayed))
        }
        let isGroup = recording.groups.contains(recorded.destination)
        if replayed.destination.map({ $0 != recorded.destination }) ?? !isGroup {
            let words = CmanPacketDifference(
                field: "destination",
                recorded: isGroup ? "group" : recorded.destination.description,
                replayed: replayed.destination?.description ?? "group"
            )
            result.append(Discrepancy(time: time, kind: .field(words), recorded: recorded, replayed: replayed))
        }
        let distance = replayed.time - recorded.time
        if distance > Self.timeBound || distance < .zero - Self.timeBound {
            result.append(Discrepancy(time: time, kind: .time(distance), recorded: recorded, replayed: replayed))
        }
        return result
    }

    /// Compares the acknowledgements for each receiver, matching them by sequence number.
    private func acknowledgements(of player: CmanReplayPlayer) -> [Discrepancy] {
        let isAck = { (bytes: [UInt8]) in
            bytes[0] == CmanPort.protocol && bytes[CmanHeader.size] == CmanMessageKind.ack.command
        }
        var recorded = player.life.life.sent.map { recording.packets[$0] }.filter { isAck($0.bytes) }
        var result: [Discrepancy] = []
        for sent in player.sent where isAck(sent.bytes) {
            let match = recorded.firstIndex {
                $0.destination == sent.destination && $0.bytes[4..<6] == sent.bytes[4..<6]
                    && abs(($0.time - sent.time).nanoseconds) <= Self.timeBound.nanoseconds
            }
            guard let match else {
                result.append(Discrepancy(time: sent.time, kind: .additional, replayed: sent))
                continue
            }
            let own = recorded.remove(at: match)
            // The thread that acknowledges races with the thread that learns the node's id.
            result += fields(own, sent, ignoring: ["cman.source_id"])
        }
        return result + recorded.map { Discrepancy(time: $0.time, kind: .missing, recorded: $0) }
    }
}
