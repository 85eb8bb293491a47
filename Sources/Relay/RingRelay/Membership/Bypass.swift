import EngineKit

/// Decides when the relays are bypassed, and when they resume (docs/upgrade/relay.md#the-bypass).
///
/// A relay votes for the bypass, as `complete`, once every node is upgraded and every path of its own node has just
/// been proven. It commits when all have voted, or when another relay has committed.
struct Bypass: Sendable {
    /// How old the proof of a path may be.
    private static let proofLifetime = Interval.milliseconds(1500)

    private(set) var completion: RelayCompletion
    /// Since when every node has been upgraded.
    private(set) var allUpgradedSince: Instant?
    private var isVoting = false
    private let required: UInt16

    init(_ configuration: RelayConfiguration) {
        completion = configuration.completion
        // After the bypass, the relays can reach each other only on the relay port.
        required = configuration.directPaths.reduce(RelayPath.relayPort.bit) { $0 | $1.bit }
    }

    var progress: RelayProgress { completion.isBypassed ? .aside : isVoting ? .complete : .mixed }

    /// Adopts the completion that an administrator has recorded.
    mutating func adopt(_ recorded: RelayCompletion) { completion = max(completion, recorded) }

    mutating func review(_ neighbours: [Neighbour], at now: Instant) {
        let hasOld = neighbours.contains { $0.state == .old }
        let areAllUpgraded = neighbours.allSatisfy { $0.state == .upgraded }
        allUpgradedSince = areAllUpgraded ? allUpgradedSince ?? now : nil
        if hasOld, completion.phase == .reopened { completion.phase = .open }
        // A record that is left over from an abandoned upgrade must not pull a relay away from old nodes.
        for neighbour in neighbours where neighbour.state == .upgraded { follow(neighbour, mayBypass: !hasOld) }
        isVoting = completion.phase == .open && areAllUpgraded && neighbours.allSatisfy { isProven($0, at: now) }
        if isVoting, neighbours.allSatisfy({ $0.progress != .mixed }) { completion.phase = .committed }
    }

    private mutating func follow(_ neighbour: Neighbour, mayBypass: Bool) {
        guard let theirs = neighbour.session?.completion, theirs > completion else { return }
        if theirs.isBypassed, !completion.isBypassed, !mayBypass {
            completion.round = theirs.round
        } else {
            completion = theirs
        }
    }

    private func isProven(_ neighbour: Neighbour, at now: Instant) -> Bool {
        guard let session = neighbour.session else { return false }
        let since = max(allUpgradedSince ?? now, now - Self.proofLifetime)
        return session.heard(since: since) & session.confirmed & required == required
    }
}
