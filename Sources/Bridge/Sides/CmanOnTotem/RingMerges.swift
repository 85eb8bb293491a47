import ClusterServices
import TotemNode

/// Detects the merges in which members of RHEL 5 may have disallowed nodes
/// (docs/protocol/cman-on-totem.md#disallowed-nodes).
///
/// A member announces that only in its next ring, and cannot be asked earlier. The cause is visible, however: two
/// members come from different rings, and neither has restarted.
struct RingMerges: Sendable {
    /// Enough for the rings that a burst of interrupted recoveries leaves behind.
    private static let recentLimit = 16

    /// The native members that have met others in this way in the current ring, ascending.
    private(set) var unconfirmed: [UInt32] = []

    /// Pairs of members that came from different rings, since the last complete ring. A TRANSITION that missed its own
    /// ring is delivered in a later one.
    private var separated: Set<Set<UInt32>> = []
    /// As of each node's last complete ring. They outlive the proxies that saw them.
    private var joinTimes: [UInt32: UInt64] = [:]
    /// A member with an earlier join time has run for long enough to have been declared dead.
    private var freshSince: UInt64 = 0
    private var lastComplete: TotemRingID?
    /// The last rings that a proxy has entered, oldest first.
    private var recent: [TotemMembership] = []

    /// A proxy has entered the ring of `membership`, whose members come from `formerRings`.
    mutating func enter(_ membership: TotemMembership, from formerRings: [UInt32: TotemRingID], freshSince: UInt64) {
        self.freshSince = freshSince
        for (node, ring) in formerRings {
            for (other, otherRing) in formerRings where node < other && ring != otherRing {
                // After an interrupted recovery, members come from different rings without having lost each other.
                if isKnown(ring, toContain: other), isKnown(otherRing, toContain: node) { continue }
                separated.insert([node, other])
            }
        }
        guard !recent.contains(where: { $0.ring == membership.ring }) else { return }
        recent = recent.suffix(Self.recentLimit - 1) + [membership]
    }

    private func isKnown(_ ring: TotemRingID, toContain node: UInt32) -> Bool {
        recent.contains { $0.ring == ring && $0.members.contains(node) }
    }

    /// `processor` has the TRANSITION of every member. Those that are not `natives` are proxies, which disallow nobody.
    mutating func complete(_ processor: ClusterProcessor, natives: some Collection<UInt32>) {
        guard processor.ring != lastComplete else { return }
        lastComplete = processor.ring
        var withOldState: Set<UInt32> = []
        for node in processor.members {
            guard let (joinTime, isDirty) = processor.cmanAnnouncement(of: node) else { continue }
            let isKnown = joinTimes.updateValue(joinTime, forKey: node) == joinTime
            // It may have been a member while the bridge was not there to see it.
            let isOld = natives.contains(node) && joinTime < freshSince
            if isKnown || isOld || isDirty { withOldState.insert(node) }
        }
        let merged = separated.filter { $0.isSubset(of: withOldState) && !$0.isDisjoint(with: natives) }
        unconfirmed = Set(merged.joined()).intersection(natives).sorted()
        separated = []
    }
}
