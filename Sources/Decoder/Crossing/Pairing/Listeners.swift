/// Whom a message could have reached on each side.
struct Listeners {
    private struct Audience {
        var hasNatives = false
        /// Since when a native member has listened on each port.
        var since = [Mark?](repeating: nil, count: 256)
        /// The frame in which each port last lost its last listener.
        var lastEnd = [Int](repeating: 0, count: 256)
    }

    private var audiences = PerSide(Audience())

    /// Call it after a change of members, roles or ports.
    mutating func update(from roster: Roster, at now: Mark) {
        for side in Side.allCases {
            var since = [Mark?](repeating: nil, count: 256)
            for member in roster.members[side].values where member.isPresent && member.role != .proxy {
                for (port, mark) in Self.ports(of: member, roster) where mark.frame < since[Int(port)]?.frame ?? .max {
                    since[Int(port)] = mark
                }
            }
            for port in since.indices {
                if since[port] == nil, audiences[side].since[port] != nil { audiences[side].lastEnd[port] = now.frame }
                if since[port] != nil { since[port] = audiences[side].since[port] ?? since[port] }
            }
            audiences[side].since = since
            audiences[side].hasNatives = roster.hasNatives(on: side)
        }
    }

    /// A legacy node tells its ports only when asked, but its proxy on the ring is in their groups.
    private static func ports(of member: Member, _ roster: Roster) -> [UInt8: Mark] {
        guard member.side == .legacy, let proxy = roster.twin(of: member) else { return member.ports }
        let current = proxy.ports.filter { $0.value.frame > member.lastUnbound[$0.key]?.frame ?? 0 }
        return member.ports.merging(current) { own, _ in own }
    }

    enum Expectation {
        case noRecipient, noListener, delivery
    }

    /// What the bridge owes a message that is on its way to `side`.
    func expectation(of message: PortMessage, on side: Side, _ roster: Roster) -> Expectation {
        var since = audiences[side].since[Int(message.port)]
        if message.target != 0 {
            guard let target = roster[side, message.target], target.isPresent, target.role != .proxy else {
                return .noRecipient
            }
            since = target.ports[message.port] ?? roster.twin(of: target)?.ports[message.port]
        }
        guard audiences[side].hasNatives else { return .noRecipient }
        let lead = side == .ring ? Circumstances.simultaneous : 0
        return since.map { message.mark.seconds(since: $0) > lead } == true ? .delivery : .noListener
    }

    func hasListener(on port: UInt8, of side: Side) -> Bool { audiences[side].since[Int(port)] != nil }

    /// Whether the message's receivers have gone since it was sent.
    func haveLeft(since message: PortMessage, on side: Side, _ roster: Roster) -> Bool {
        if audiences[side].lastEnd[Int(message.port)] > message.mark.frame { return true }
        guard message.target != 0, let target = roster[side, message.target] else { return false }
        return !target.isPresent || target.start.frame > message.mark.frame
    }
}
