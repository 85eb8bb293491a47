/// What the pairings of messages and of changes share: the state of both sides, and the results so far.
final class Circumstances {
    let roster = Roster()
    var listeners = Listeners()
    /// Those of the current packet. The owner removes them.
    var passages: [Passage] = []

    /// After this many seconds in which the bridge could have passed something on, it will not do so any more. A proxy
    /// may take 15 s to send its node's last messages.
    static let patience = 20.0
    /// The seconds that a change of members or ports takes to reach the bridge, and to come into effect.
    static let settling = 1.0
    /// Packets within this many seconds can reach the bridge, or stand in merged files, in either order.
    static let simultaneous = 0.1

    /// Whether `proxy` has been working with its side for long enough since `mark`.
    func hasHadTime(_ proxy: Member, since mark: Mark) -> Bool {
        let condition = roster.conditions[proxy.side]
        guard proxy.isPresent else { return false }
        return [mark, proxy.start, condition.lastBlocked ?? mark].allSatisfy {
            min(proxy.lastHeard.seconds(since: $0), roster.timeInSight(of: proxy.side, since: $0)) > Self.patience
        }
    }
}
