import EngineKit
import TotemWire
import WireFormat

/// Another host: its links, and what has come from it.
struct KnetPeer: Sendable {
    /// A peer forgets the packets of somebody who had this host's id before when the number in its pings *becomes* 0
    /// (docs/protocol/knet.md#duplicates). So it gets pings with another number and with 0 until it has answered one after the other, over
    /// whatever link.
    private enum Beginning {
        case unknown
        case numberIsAnswered
        case known
    }

    /// Its id.
    let id: UInt16
    /// By number.
    private(set) var links: [KnetLink]
    /// Which of its packets have been delivered.
    var window = KnetReceiveWindow()
    /// Those of which fragments are missing.
    var reassembly = Reassembly()
    /// The links that the message at hand takes, a bit for each number.
    private(set) var route: UInt8 = 0

    private var beginning = Beginning.unknown
    /// The link that took the latest message, with `KnetLinkMode.roundRobin`.
    private var latest = -1

    init(_ configuration: KnetConfiguration.Peer, _ settings: [KnetLinkSettings]) {
        id = configuration.id
        links = []
        setLinks(configuration.links, settings)
    }

    /// From now on it is reached by `endpoints`. Links that stay as they are go on as they are.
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

    /// Whether any link works, so that what comes from it can be answered.
    var isReachable: Bool { links.contains(where: \.isUp) }

    // MARK: That this host began anew

    /// This host begins anew, and the peer is to forget what it knows of it.
    mutating func beginAnew() {
        beginning = .unknown
        for link in links.indices { links[link].pingAtOnce() }
    }

    /// Whether the peer knows that this host began anew. Data would be lost to a peer that takes this host for another one, and pings may
    /// tell the number of the latest message only then.
    var knowsBeginning: Bool { beginning == .known }

    /// It has answered a ping that told `sequence`.
    mutating func hasAnswered(_ sequence: UInt16) {
        switch beginning {
        case .unknown where sequence != 0: beginning = .numberIsAnswered
        case .numberIsAnswered where sequence == 0: beginning = .known
        default: break
        }
    }

    // MARK: The way of a message

    /// Chooses the links that the next message takes (`host.c:662-727@kn125`).
    mutating func chooseRoute(_ mode: KnetLinkMode) {
        route = 0
        guard knowsBeginning else { return }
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

    /// Forgets what has come.
    mutating func forget(to buffers: inout BufferPool) {
        window.reset()
        reassembly.removeAll(to: &buffers)
    }
}
