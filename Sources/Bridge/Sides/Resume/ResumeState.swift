import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// What another process needs to continue a bridge's proxies, on the same host or on another
/// (docs/internals/bridge-design.md#resuming-after-a-restart).
public struct ResumeState: Sendable, Hashable {
    /// A native member of one side.
    struct Member: Sendable, Hashable {
        var id: UInt32 = 0
        var votes: UInt32?
        /// The ports on which its programs listen.
        var ports: Set<UInt8> = []
    }

    /// The legacy cluster as its proxies knew it.
    struct Membership: Sendable, Hashable {
        var view = SettledView()
        /// The member proxies, each with the ports that it has opened or sent to.
        var proxies: [UInt32: Set<UInt8>] = [:]
    }

    /// Up to this age, a bridge presumes that the state's members are up without asking them first.
    static let presumptionLimit = Interval.seconds(10)

    var cluster: UInt16 = 0
    var legacyMembers: [Member] = []
    var ringMembers: [Member] = []
    /// Nil if the legacy proxies have to join again.
    var membership: Membership?
    var ringSequences: [UInt32: UInt64] = [:]
    var reliableSequences: [UInt32: UInt16] = [:]
    var reliableDigests: [UInt32: UInt32] = [:]
    var checkpoint: Checkpoint?
    /// Only after a kill, on the same host.
    var journal: Journal?

    /// Whether the legacy members still count the proxies; nil unless `datagram` is a HELLO of their cluster.
    func isConfirmed(by datagram: UnsafeRawBufferPointer) -> Bool? {
        guard let packet = try? CmanPacket(reading: datagram), packet.header.cluster == cluster,
            case .hello(let hello) = packet.body, let membership,
            let sender = UInt32(exactly: packet.header.sourceID), membership.view.members.contains(sender)
        else { return nil }
        return membership.proxies[sender] == nil && membership.view.matches(hello)
    }
}

/// What became of the legacy proxies of the previous process.
package enum ResumeOutcome: Sendable, Hashable {
    case resumed
    /// They join again, because that process ended in a transition, or while it owed a member an answer.
    case unsettled
    /// They join again, because the configuration has other nodes or addresses now.
    case reconfigured
    /// They join again, because the members have another view now.
    case viewChanged
    /// They join again, because an address could not be acquired or no member answered.
    case unconfirmed
}

extension BridgeEngineConfiguration {
    /// Continues from the last `state` of a bridge that has handed over, `age` ago.
    package mutating func resume(from state: ResumeState, age: Interval) {
        totem.storedRingSequences.merge(state.ringSequences, uniquingKeysWith: max)
        reliableSequences = state.reliableSequences
        reliableDigests = state.reliableDigests
        resumeMembers(of: state, age: age)
    }

    /// The same after a kill. The sequence numbers of `state` are ignored, because the stored ones are newer.
    package mutating func resumeMembers(of state: ResumeState, age: Interval) {
        for (sender, last) in state.journal?.reliable ?? [:] {
            reliableSequences[sender] = last.sequence
            reliableDigests[sender] = last.digest
        }
        isPredecessorOld = !(.zero...ResumeState.presumptionLimit).contains(age)
        downtime = state.ringMembers.isEmpty ? nil : max(.zero, age)
        predecessor = isPredecessorOld && state.membership == nil ? nil : state
    }
}
