import Bridging
import CmanWire
import Configuration
import EngineKit
import Sides
import TotemSecurity
import TotemWire
import WireFormat

/// What the network itself tells of the configured nodes, whatever proxies make of it: who is heard where, and what a node does that keeps it
/// out of the cluster. Engines refuse such packets, or never see them; an operator has to be told which node sends them and what is wrong.
///
/// What is remembered is bounded by the configured nodes: one sighting and one fault for each and side.
struct Sightings {
    /// What is wrong with a node that is heard.
    enum Fault: Sendable, Hashable {
        /// It has this id, and another one in the configuration.
        case id(UInt32)
        /// It speaks from this address, which is not the one that it has on this side.
        case address(IPAddress)
        /// Its cman is in the cluster with this number.
        case cluster(UInt16)
        /// It speaks something else than the ring.
        case speech(RingSpeech)
        /// It goes on asking to join, and never answers.
        case unanswering
    }

    /// What a legacy member said of its cluster in its last HELLO.
    struct View: Sendable, Hashable {
        var members: Int
        var isQuorate: Bool
    }

    private struct Seen {
        var first: Instant
        var last: Instant

        /// Takes note of `now`; what comes after a pause begins anew.
        mutating func note(_ now: Instant) {
            if now - last > Sightings.memory { first = now }
            last = now
        }
    }

    private struct Place: Hashable {
        var node: UInt32
        var side: SideID
    }

    private let places: [IPAddress: Place]
    private let ids: PerSide<[UInt32: IPAddress]>
    private let clusterNumber: UInt16
    private let generation: TotemGeneration
    private var heard: [Place: Seen] = [:]
    private var joins: [Place: Seen] = [:]
    private var faults: [Place: (fault: Fault, seen: Seen)] = [:]
    private var views: [UInt32: (view: View, at: Instant)] = [:]
    /// When any node was heard last on the legacy side.
    private var lastOnLegacy: Instant?

    /// Members say HELLO every 5 s; whoever is silent for longer than this is dead to the others.
    static let memory = Interval.seconds(26)
    /// A node that is let in is so within a token and a consensus timeout of its first JOIN.
    private static let patience = Interval.seconds(12)

    init(_ settings: BridgeSettings) {
        var places: [IPAddress: Place] = [:]
        for node in settings.nodes {
            places[node.legacyAddress] = Place(node: node.id, side: .legacy)
            places[node.totemAddress] = Place(node: node.id, side: .totem)
        }
        self.places = places
        ids = PerSide(
            legacy: Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.id, $0.legacyAddress) }),
            totem: Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.id, $0.totemAddress) })
        )
        clusterNumber = cmanClusterNumber(settings.cluster.utf8)
        generation = settings.corosyncConf.generation
    }

    // MARK: Listening

    /// Takes a datagram that came in on `side`. `isOwn` tells whether the bridge itself has the address that a node has on a side.
    mutating func take(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        on side: SideID,
        at now: Instant,
        isOwn: (UInt32, SideID) -> Bool
    ) {
        let place = places[source.address]
        if let place, isOwn(place.node, place.side) { return }
        switch side {
        case .legacy: takeLegacy(datagram, from: source.address, place, at: now)
        case .totem: takeTotem(datagram, from: source.address, place, at: now)
        }
    }

    private mutating func takeLegacy(_ datagram: UnsafeRawBufferPointer, from address: IPAddress, _ place: Place?, at now: Instant) {
        if let place, place.side == .legacy { lastOnLegacy = now }
        // Other messages come from members, whose HELLO tells the same.
        guard case .hello = CmanPacket(shapeOf: datagram).body, let packet = try? CmanPacket(reading: datagram),
            case .hello(let hello) = packet.body, let id = UInt32(exactly: packet.header.sourceID)
        else { return }
        guard packet.header.cluster == clusterNumber else {
            // Other clusters share subnet and port; only a node of this one has no place there.
            if let place, place.side == .legacy { note(.cluster(packet.header.cluster), of: place, at: now) }
            return
        }
        guard let place, place.side == .legacy else {
            if ids.legacy[id] != nil { note(.address(address), of: Place(node: id, side: .legacy), at: now) }
            return
        }
        guard id == place.node else { return note(.id(id), of: place, at: now) }
        faults[place] = nil
        hear(place, at: now)
        views[id] = (View(members: Int(hello.members), isQuorate: hello.flags & CmanHello.quorateFlag != 0), now)
    }

    private mutating func takeTotem(_ datagram: UnsafeRawBufferPointer, from address: IPAddress, _ place: Place?, at now: Instant) {
        guard let kind = generation.identify(datagram)?.kind else {
            if let place, place.side == .totem { note(.speech(RingSpeech(datagram)), of: place, at: now) }
            return
        }
        guard kind == .join else {
            guard let place, place.side == .totem else { return }
            // A node that hears nobody has a ring of its own, and sends everything but tokens to others.
            if kind == .token || kind == .commitToken {
                joins[place] = nil
                if faults[place]?.fault == .unanswering { faults[place] = nil }
            }
            return hear(place, at: now)
        }
        guard let (id, isLeave) = generation.readJoin(datagram), !isLeave else { return }
        guard let place, place.side == .totem else {
            if ids.totem[id] != nil { note(.address(address), of: Place(node: id, side: .totem), at: now) }
            return
        }
        // In 2005 a JOIN had no id.
        guard id == place.node || generation == .totem2005 else { return note(.id(id), of: place, at: now) }
        var seen = joins[place] ?? Seen(first: now, last: now)
        seen.note(now)
        joins[place] = seen
        faults[place] = seen.last - seen.first > Self.patience ? (.unanswering, Seen(first: now, last: now)) : nil
        hear(place, at: now)
    }

    /// Takes a datagram that came in on the ring's side and that the ring's key does not confirm.
    mutating func takeUnconfirmed(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, at now: Instant) {
        if let place = places[source.address], place.side == .totem { note(.speech(RingSpeech(datagram)), of: place, at: now) }
    }

    /// Forgets that nodes asked to join which are in the ring, or which no proxy could have answered: only the token of a proxy's predecessor
    /// comes by to tell that.
    mutating func forgetJoins(where isExcused: (UInt32) -> Bool) {
        for place in joins.keys where isExcused(place.node) {
            joins[place] = nil
            if faults[place]?.fault == .unanswering { faults[place] = nil }
        }
    }

    private mutating func hear(_ place: Place, at now: Instant) {
        heard[place, default: Seen(first: now, last: now)].note(now)
    }

    private mutating func note(_ fault: Fault, of place: Place, at now: Instant) {
        var seen = faults[place].flatMap { $0.fault == fault ? $0.seen : nil } ?? Seen(first: now, last: now)
        seen.note(now)
        faults[place] = (fault, seen)
    }

    // MARK: Telling

    /// What is wrong with `node` on `side`, as far as it was heard lately.
    func fault(of node: UInt32, on side: SideID, at now: Instant) -> Fault? {
        guard let found = faults[Place(node: node, side: side)], now - found.seen.last <= Self.memory else { return nil }
        return found.fault
    }

    /// How long ago `node` was heard, on whichever side; nil for never.
    func silence(of node: UInt32, at now: Instant) -> Interval? {
        SideID.allCases.compactMap { heard[Place(node: node, side: $0)].map { now - $0.last } }.min()
    }

    /// Whether the legacy members say that their cluster is quorate; nil while none is heard.
    func isLegacyQuorate(at now: Instant) -> Bool? {
        let recent = views(at: now).values
        return recent.isEmpty ? nil : recent.contains { $0.isQuorate }
    }

    /// What legacy members said last of their cluster, by id.
    func views(at now: Instant) -> [UInt32: View] { views.filter { now - $0.value.at <= Self.memory }.mapValues(\.view) }

    /// How long nothing has come from any node of the legacy side; nil before the first datagram.
    func silenceOnLegacy(at now: Instant) -> Interval? { lastOnLegacy.map { now - $0 } }
}

extension BridgeArrival {
    /// The side that it came in on.
    var side: SideID {
        switch self {
        case .group(let side, _), .proxy(_, let side, _): side
        }
    }
}
