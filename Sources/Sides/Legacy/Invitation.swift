import CmanNode
import EngineKit
import WireFormat

/// The last HELLO of a native member. A node that wants to join asks whoever says HELLO, every 5 s, and one transition lets in one node: many
/// proxies would come one by one, a period apart, while fencing gives each a few seconds. So the next one is handed the same HELLO again as soon as
/// members can take it.
struct Invitation: Sendable {
    private var datagram: [UInt8] = []
    private var source: Endpoint?
    private var interface = 0
    private var heard = Instant.zero
    /// How many members the HELLO counts.
    private(set) var members = 0
    /// Whether members may have become ready to let somebody in.
    var isOpen = false

    /// Keeps a HELLO; the memory is reused.
    mutating func keep(_ hello: UnsafeRawBufferPointer, members: Int, from source: Endpoint, interface: Int, at now: Instant) {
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
    /// Hands the last HELLO to the proxy that has waited longest to be let in, once the link has passed its test.
    mutating func inviteNext(at now: Instant, into effects: inout BridgeEffects) {
        guard invitation.isOpen else { return }
        invitation.isOpen = false
        guard !proxies.contains(where: { $0.node.state == .joinAck }), authority.map({ proxies[$0].node.isInTransition }) != true,
            let (datagram, source, interface) = invitation.hello(at: now, notOlderThan: configuration.legacy.timers.hello * 2),
            let index = proxies.indices.filter({ proxies[$0].isWaitingForHello }).min(by: { proxies[$0].invited < proxies[$1].invited }),
            isLinkGood(for: index, members: invitation.members, at: now)
        else { return }
        proxies[index].invited = now
        datagram.withUnsafeBytes { bytes in
            run(index, at: now, into: &effects) {
                $0.receive(bytes, from: source, arrival: Arrival(interface: interface, viaGroup: true), at: now, into: &$1)
            }
        }
    }
}
