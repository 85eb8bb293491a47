import EngineKit
import TotemWire
import WireFormat

/// Another host: its links and its receive state.
struct KnetPeer: Sendable {
    /// A peer resets its receive window for this host's id when the sequence number in pings *changes to* 0
    /// (docs/protocol/knet.md#duplicates). So it is sent pings with a non-zero number and with 0, until it has answered
    /// both in that order, on any link.
    private enum RestartHandshake {
        case unknown
        case numberIsAnswered
        case known
    }

    let id: UInt16
    /// Indexed by link number.
    private(set) var links: [KnetLink]
    /// Which of its packets have been delivered.
    var window = KnetReceiveWindow()
    /// Packets with missing fragments.
    var reassembly = Reassembly()
    /// The links for the current message, one bit per link number.
    private(set) var route: UInt8 = 0

    private var restartHandshake = RestartHandshake.unknown
    /// The link that carried the latest message, with `KnetLinkMode.roundRobin`.
    private var latest = -1

    init(_ configuration: KnetConfiguration.Peer, _ settings: [KnetLinkSettings]) {
        id = configuration.id
        links = []
        setLinks(configuration.links, settings)
    }

    /// Replaces the links, keeping the state of unchanged ones.
    mutating func setLinks(_ endpoints: [Endpoint], _ settings: [KnetLinkSettings]) {
        links = endpoints.indices.map { number in
            if links.indices.contains(number), links[number].endpoint == endpoints[number] { return links[number] }
            return KnetLink(to: endpoints[number], settings[number])
        }
    }

    /// Changes one of its links in place.
    subscript(link: Int) -> KnetLink {
        get { links[link] }
        _modify { yield &links[link] }
    }

    /// Whether any link is up, so that the peer can be answered.
    var isReachable: Bool { links.contains(where: \.isUp) }

    // MARK: Announcing a restart

    /// This host has restarted, so the peer must reset its receive window.
    mutating func announceRestart() {
        restartHandshake = .unknown
        for link in links.indices { links[link].pingAtOnce() }
    }

    /// Whether the peer has registered this host's restart. Until then it would drop data as duplicates, and pings must
    /// not carry the latest sequence number.
    var hasSeenRestart: Bool { restartHandshake == .known }

    /// Records the pong for a ping that carried `sequence`.
    mutating func hasAnswered(_ sequence: UInt16) {
        switch restartHandshake {
        case .unknown where sequence != 0: restartHandshake = .numberIsAnswered
        case .numberIsAnswered where sequence == 0: restartHandshake = .known
        default: break
        }
    }

    // MARK: Link selection

    /// Chooses the links for the next message (`host.c:662-727@kn125`).
    mutating func chooseRoute(_ mode: KnetLinkMode) {
        route = 0
        guard hasSeenRestart else { return }
        switch mode {
        case .passive:
            var priority = -1
            for number in links.indices where links[number].isUp && Int(links[number].settings.priority) > priority {
                priority = Int(links[number].settings.priority)
                route = 1 << UInt8(number)
            }
        case .active: for number in links.indices where links[number].isUp { route |= 1 << UInt8(number) }
        case .roundRobin:
            for step in 1...links.count {
                let number = (latest + step) % links.count
                guard links[number].isUp else { continue }
                latest = number
                route = 1 << UInt8(number)
                return
            }
        }
    }

    /// Resets the receive state.
    mutating func forget(to buffers: inout BufferPool) {
        window.reset()
        reassembly.removeAll(to: &buffers)
    }
}
