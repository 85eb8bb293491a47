import Dissection
import OutageLedger
import TotemWire
import WireFormat

/// Node ids and addresses that two hosts share, and hosts that do not belong to the cluster.
struct IdentityFacts {
    let views: HostViews

    private var analysis: CaptureAnalysis { views.analysis }
    private var roster: Roster { views.roster }
    private var end: Moment { analysis.recording.last ?? Moment(time: 0) }

    /// A node that is accepted has joined the ring before it has sent for this long.
    private static let lastingOutsider = 4 * Span.second

    var all: [Fact] { sharedIDs + sharedAddresses + (analysis.usesMulticast ? strangers + newcomers : []) }

    private var sharedIDs: [Fact] {
        let isForeign = analysis.hasForeignNodeIDs
        return analysis.identities.conflicts.values.filter { analysis.isShared($0) || isForeign }.map {
            let text = "\($0.first) and \($0.second) both say that they are node \($0.node)"
            return isForeign
                ? Fact(.strangers, roster.intruders, from: $0.begin, until: end, text)
                : Fact(.sharedNodeID, [.node($0.node)], from: $0.begin, until: $0.last, text)
        }
    }

    private var sharedAddresses: [Fact] {
        analysis.network.stations.filter { analysis.traffic.knows($0.key.address) }.flatMap {
            place,
            station -> [Fact] in
            let hosts = [roster[place.address]]
            let refusals = station.foreignRefusals.all.filter { $0.count >= 2 }.map {
                let text =
                    "corosync sent from \(place.address), while another hardware address reported its port as closed"
                return Fact(.sharedAddress, hosts, from: $0.first, until: $0.last, text)
            }
            return refusals
                + station.moves.all.filter { station.hasMovedInARP && $0.count >= 2 }.map {
                    let text = "the hardware address of \(place.address) changed \($0.count) times"
                    return Fact(.sharedAddress, hosts, from: $0.first, until: $0.last, text)
                }
        }
    }

    /// Nodes that send to the multicast address until the end, and were never in the cluster's ring.
    private var strangers: [Fact] {
        let membership = analysis.membership
        let current = Set(membership.nodeStates.values.compactMap(\.ring)).compactMap { membership.rings[$0] }.filter {
            end.time - $0.packets.last.time < views.timeouts.nextRound
        }
        func weight(_ ring: MembershipWatch.Ring) -> (Int, Int, UInt32) {
            (
                ring.members.contains { roster.recorders.contains(.node($0)) } ? 1 : 0, ring.members.count,
                ~ring.id.representative
            )
        }
        guard let main = current.max(by: { weight($0) < weight($1) }) else { return [] }
        var known = main.members.union(analysis.cluster?.nodes.map(\.id) ?? [])
        for members in [membership.first?.members ?? []] + membership.changes.all.map({ Set($0.members) })
        where !members.isDisjoint(with: main.members) {
            known.formUnion(members)
        }
        let nodes = membership.nodeStates.filter { node, state in
            guard !known.contains(node),
                let packets = state.joins ?? state.ring.flatMap({ membership.rings[$0]?.packets })
            else { return false }
            return packets.duration >= Self.lastingOutsider && packets.count >= 5
                && end.time - (analysis.nodes.activities[node]?.last.time ?? 0) < DaemonTime.beaconGap
        }.keys.sorted()
        guard nodes.count > 1 || analysis.cluster?.nodes.isEmpty == false && !nodes.isEmpty else { return [] }
        let text =
            "\(views.wording.nodes(nodes)) sent to the cluster's multicast address, "
            + "and never became part of ring \(views.wording.ring(main.id))"
        let first = nodes.compactMap { analysis.nodes.activities[$0]?.first }.min { $0.frame < $1.frame } ?? end
        return [Fact(.strangers, nodes.map(Host.node), from: first, until: end, text)]
    }

    /// Over multicast, corosync admits any host that has its key.
    private var newcomers: [Fact] {
        guard let first = analysis.membership.first, let last = analysis.membership.changes.all.last else { return [] }
        let states = Dictionary(analysis.quorum.changes.all.map { ($0.node, $0) }) { earlier, _ in earlier }
        let odd = last.members.filter { !first.members.contains($0) }.compactMap { states[$0] }.filter {
            $0.state.votes > 0 && $0.state.expected > 0 && $0.state.expected < last.members.count
        }
        guard odd.count > 1, let since = odd.map(\.moment).min(by: { $0.frame < $1.frame }) else { return [] }
        let text =
            "\(views.wording.nodes(odd.map(\.node))) expected \(odd[0].state.expected) votes, "
            + "but joined a ring of \(last.members.count) nodes"
        return [Fact(.newcomersExpectFewerVotes, odd.map { .node($0.node) }, from: since, until: end, text)]
    }
}

extension CaptureAnalysis {
    /// Whether several node ids are used twice on the multicast address. A cloned node has one id, and a second cluster
    /// has its own set.
    var hasForeignNodeIDs: Bool {
        identities.conflicts.count > 1 && identities.conflicts.values.contains(where: isShared) && usesMulticast
    }

    /// Whether both addresses were in use at once. One change is a host that moved, and two may be one that moved back.
    func isShared(_ conflict: IdentityWatch.Conflict) -> Bool {
        conflict.turns >= 3 || conflict.turns == 2 && conflict.last.time - conflict.begin.time < Threshold.quickReturn
    }

    /// For each pair of addresses with one node id, the address of the other cluster: it is not in the nodelist,
    /// started later, or gets no token here.
    var intruders: [IPAddress] {
        guard hasForeignNodeIDs else { return [] }
        let listed = Set(cluster?.nodes.flatMap { $0.addresses.compactMap { $0 } } ?? [])
        let partners = Set(
            traffic.routes.keys.filter { !$0.destination.isMulticastOrBroadcast }.flatMap {
                [$0.source, $0.destination]
            }
        )
        func isForeign(_ address: IPAddress, beside other: IPAddress) -> Bool {
            if listed.contains(address) != listed.contains(other) { return listed.contains(other) }
            func began(_ address: IPAddress) -> Int64 { traffic[address]?.first?.time ?? 0 }
            if abs(began(address) - began(other)) > Threshold.sameStart { return began(address) > began(other) }
            return partners.contains(other) && !partners.contains(address)
        }
        return identities.conflicts.values.compactMap {
            isForeign($0.first, beside: $0.second) ? $0.first : isForeign($0.second, beside: $0.first) ? $0.second : nil
        }.sorted()
    }
}

private enum Threshold {
    /// No host moves to another address and back within this time.
    static let quickReturn = Span.second
    /// The hosts of one cluster show in a capture within this time of each other.
    static let sameStart = Span.second
}
