import CmanNode
import EngineKit
import WireFormat

/// The last HELLO of a native member. A joining node asks the sender of a HELLO, which comes every 5 s, and one
/// transition admits one node. Many proxies would therefore join a period apart, while fencing allows each only a few
/// seconds. So the same HELLO is replayed to the next proxy as soon as the members can admit it.
struct Invitation: Sendable {
    private var datagram: [UInt8] = []
    private var source: Endpoint?
    private var interface = 0
    private var heard = Instant.zero
    /// How many members the HELLO counts.
    private(set) var members = 0
    /// Whether the members may have become ready to admit a node.
    var isOpen = false
    /// The member that was asked last, and how often in a row without a proxy being admitted.
    private var asked: (member: Endpoint, times: Int)?

    /// How often a member is asked in vain before another one gets a turn.
    private static let attempts = 3

    /// Whether to keep the stored HELLO instead of a new one from `member`.
    ///
    /// A kernel that is left alone during a join keeps the joining node's record, and refuses that node from then on.
    /// Any other member can admit it (docs/protocol/cman-membership.md#b6).
    func passesOver(_ member: Endpoint, at now: Instant, lifetime: Interval) -> Bool {
        guard let asked, asked.member == member, asked.times >= Self.attempts, let source else { return false }
        return source != member && now - heard <= lifetime
    }

    mutating func noteRequest(to member: Endpoint) {
        asked = (member, (asked?.member == member ? asked?.times ?? 0 : 0) + 1)
    }

    mutating func noteAdmission() { asked = nil }

    /// Keeps a HELLO; the memory is reused.
    mutating func keep(
        _ hello: UnsafeRawBufferPointer,
        members: Int,
        from source: Endpoint,
        interface: Int,
        at now: Instant
    ) {
        datagram.removeAll(keepingCapacity: true)
        datagram.append(contentsOf: hello)
        self.source = source
        self.interface = interface
        self.members = members
        heard = now
        isOpen = true
    }

    /// The HELLO, when it is not older than `age`.
    func hello(at now: Instant, notOlderThan age: Interval) -> (datagram: [UInt8], source: Endpoint, interface: Int)? {
        guard let source, now - heard <= age else { return nil }
        return (datagram, source, interface)
    }
}

extension LegacySide {
    var invitationLifetime: Interval { configuration.legacy.timers.hello * 2 }

    /// Whether a proxy has asked to join, and may still be admitted. A second request could go to another member, which
    /// would start a transition of its own.
    private func isJoinUnderWay(at now: Instant) -> Bool {
        let timeout = configuration.legacy.timers.acknowledgementTimeout
        return proxies.contains { $0.node.state == .joinAck || $0.node.state == .joining && now - $0.invited < timeout }
    }

    /// Asks the members for a HELLO when a transition has left them without quorum and without a proxy.
    mutating func solicitInvitation(at now: Instant, into effects: inout BridgeEffects) {
        guard authority == nil, !proxies.contains(where: \.isBeingAdmitted) else { return }
        // Earlier tests expected answers from the members that this transition has dropped.
        if case .request? = linkTest?.purpose { linkTest = nil }
        linkVerdict.tested = nil
        for member in observer.members.sorted() {
            sendFromHost(CmanNode.helloRequest, to: member, at: now, into: &effects)
        }
    }

    /// Replays the last HELLO to the proxy that has waited longest, once the link has passed its test and no
    /// kernel can still count that proxy.
    mutating func inviteNext(at now: Instant, into effects: inout BridgeEffects) {
        guard invitation.isOpen else { return }
        invitation.isOpen = false
        let waiting = proxies.indices.filter { proxies[$0].isWaitingForHello }
            .sorted { proxies[$0].invited < proxies[$1].invited }
        guard !isJoinUnderWay(at: now), authority.map({ proxies[$0].node.isInTransition }) != true,
            let (datagram, source, interface) = invitation.hello(at: now, notOlderThan: invitationLifetime),
            let tester = waiting.first, isLinkGood(for: tester, members: invitation.members, at: now),
            let index = forgottenProxies(among: waiting, at: now, into: &effects).first
        else { return }
        proxies[index].invited = now
        let count = effects.effects.count
        datagram.withUnsafeBytes { bytes in
            run(index, at: now, into: &effects) {
                $0.receive(
                    bytes,
                    from: source,
                    arrival: Arrival(interface: interface, viaGroup: true),
                    at: now,
                    into: &$1
                )
            }
        }
        // A proxy that has only just asked ignores the HELLO.
        if effects.effects.count > count { invitation.noteRequest(to: source) }
    }
}
