import Dissection
import OutageLedger
import TotemWire

/// Follows the messages of corosync's services: votes and quorum, `config_version`, and kill requests.
package struct QuorumWatch {
    /// The state that a node last announced.
    package struct State: Equatable {
        /// After a membership change this is still the verdict for the ring before.
        package var isQuorate: Bool
        package var votes: UInt64
        package var expected: UInt64
        /// Whether the quorum device votes for it; nil without a device.
        package var hasDeviceVote: Bool?
    }

    package struct Change {
        package var node: UInt32
        package var state: State
        package var moment: Moment
    }

    package struct Kill {
        package var node: UInt32
        package var by: UInt32
        package var moment: Moment
    }

    /// The values of `totem.config_version` that the members of a new ring announced.
    package struct Versions {
        package var ring: RingID?
        package var moment: Moment
        package var values: [UInt32: UInt64]
    }

    package private(set) var states: [UInt32: State] = [:]
    package private(set) var changes = Bounded<Change>(limit: 50_000)
    package private(set) var kills = Bounded<Kill>()
    package private(set) var deviceVotes: UInt64?
    /// Only those in which the values differ.
    package private(set) var versionConflicts = Bounded<Versions>()
    private var versions: Versions?
    private static let limit = 10_000

    package mutating func process(_ packet: Dissection) {
        for carried in packet.carries {
            switch carried.kind {
            case .voteQuorumNodeInfo: processNodeInfo(carried, packet)
            case .cmapMulticast: processVersion(carried, packet)
            case .cfgKillNode, .voteQuorumKillNode, .cman(.killNode):
                guard let node = packet.tree.number("nodeid", in: carried.contentNodes) else { continue }
                kills.append(Kill(node: UInt32(truncatingIfNeeded: node), by: carried.sender, moment: Moment(packet)))
            default: break
            }
        }
    }

    private mutating func processNodeInfo(_ carried: CarriedMessage, _ packet: Dissection) {
        func number(_ name: StaticString) -> UInt64? { packet.tree.number(name, in: carried.contentNodes) }
        guard let node = number("nodeid"), let flags = number("flags"), let votes = number("votes") else { return }
        // Node 0 is the quorum device.
        if node == 0, votes > 0 { deviceVotes = votes }
        guard node == UInt64(carried.sender) else { return }
        let quorate: UInt64 = 1
        let deviceRegistered: UInt64 = 16
        let deviceVote: UInt64 = 64
        let state = State(
            isQuorate: flags & quorate != 0,
            votes: votes,
            expected: number("expected_votes") ?? 0,
            hasDeviceVote: flags & deviceRegistered == 0 ? nil : flags & deviceVote != 0
        )
        note(state, of: carried.sender, at: Moment(packet))
    }

    private mutating func processVersion(_ carried: CarriedMessage, _ packet: Dissection) {
        let tree = packet.tree
        let nodes = carried.contentNodes
        // Reason 0 is the synchronisation of a new ring. During a reload the values differ for a moment.
        guard tree.number("reason", in: nodes) == 0,
            tree.text("value", in: nodes) == Array("totem.config_version".utf8),
            let value = tree.number("value", in: nodes), value != 0
        else { return }
        var known =
            versions.flatMap { $0.ring == packet.ring ? $0 : nil }
            ?? Versions(ring: packet.ring, moment: Moment(packet), values: [:])
        if known.values.count < 384 { known.values[carried.sender] = value }
        versions = known
        guard Set(known.values.values).count > 1 else { return }
        if versionConflicts.all.last?.moment == known.moment {
            versionConflicts.changeLast { $0 = known }
        } else {
            versionConflicts.append(known)
        }
    }

    package mutating func note(_ state: State, of node: UInt32, at moment: Moment) {
        guard states[node] != state, states.count < Self.limit || states[node] != nil else { return }
        states[node] = state
        changes.append(Change(node: node, state: state, moment: moment))
    }
}
