import EngineKit

/// A side that has quorum by itself, and that no proxy can join, regards the other side's nodes as dead. If the bridge
/// went on lending its votes to those nodes, they would be a second quorate partition.
enum Exclusion: Sendable, Equatable {
    case suspected(since: Instant)
    /// The proxies of that side's members have no votes.
    case established
}

extension Bridge {
    /// Whether the proxies on `side` are without votes, because the other side has quorum and admits no proxy.
    package func withholdsVotes(on side: SideID) -> Bool { exclusions[side.other] == .established }

    mutating func noteOwnQuorum(of side: SideID, members: Int, at now: Instant, into actions: inout [BridgeAction]) {
        // Members that still list the proxies of an earlier bridge have not given those nodes up.
        guard !natives[side.other].isEmpty, members + natives[side.other].count <= nodes.count else {
            if exclusions[side] != .established { exclusions[side] = nil }
            return
        }
        switch exclusions[side] {
        case nil: exclusions[side] = .suspected(since: now)
        case .suspected(let since) where now - since >= configuration.limits.exclusion:
            exclusions[side] = .established
            renewVotes(on: side.other, at: now, into: &actions)
        case .suspected, .established: break
        }
    }

    mutating func endExclusion(by side: SideID, at now: Instant, into actions: inout [BridgeAction]) {
        if exclusions[side].take() == .established { renewVotes(on: side.other, at: now, into: &actions) }
    }

    /// Lets the proxies with the wrong votes rejoin. A daemon refuses a change of votes that leaves it without quorum.
    mutating func renewVotes(on side: SideID, at now: Instant, into actions: inout [BridgeAction]) {
        let withholds = withholdsVotes(on: side)
        let members = proxies[side].filter { $0.value.state == .member }
        var outdated = members.filter { $0.value.withholdsVotes != withholds }.keys.sorted()
        guard !outdated.isEmpty else { return }
        // One stays until another is back. Otherwise the bridge would lose sight of this side, and withdraw the proxies
        // that the other side has just admitted.
        let isAnotherReturning = members.count > 1 || proxies[side].values.contains(where: \.isOnItsWay)
        if !withholds, outdated.count == members.count, isAnotherReturning { outdated.removeLast() }
        for node in outdated { leave(node, .left, on: side, at: now, into: &actions) }
        noteProxyDeadline()
    }
}

extension Proxy {
    fileprivate var isOnItsWay: Bool { [.leaving, .acquiring, .joining].contains(phase) }
}
