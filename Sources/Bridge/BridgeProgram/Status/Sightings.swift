import BridgeConfiguration
import Bridging
import CmanNode
import CmanWire
import Configuration
import EngineKit
import Sides
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat

/// Observes the configured nodes on the network, independently of the proxies: where each is heard, and which fault
/// keeps it out of the cluster. The engines refuse such packets or never see them, but the operator needs to know their
/// sender and the cause.
///
/// Memory is bounded by the configured nodes: one sighting and one fault per node and side.
struct Sightings {
    /// The misconfiguration or fault of a node that is heard.
    enum Fault: Sendable, Hashable {
        /// The node uses this id instead of its configured one.
        case id(UInt32)
        /// The node sends from this address instead of its configured one on this side.
        case address(IPAddress)
        /// The node's cman belongs to the cluster with this number.
        case cluster(UInt16)
        /// The node speaks another protocol than the ring.
        case speech(DetectedProtocol)
        /// The node keeps sending JOINs, but never answers.
        case unanswering
    }

    /// The cluster state in a legacy member's last HELLO.
    struct View: Sendable, Hashable {
        var members: Int
        var isQuorate: Bool
    }

    private struct Seen {
        var first: Instant
        var last: Instant

        /// Records a sighting at `now`. One after a long pause starts a new period.
        mutating func note(_ now: Instant, memory: Interval) {
            if now - last > memory { first = now }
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
    /// When the last datagram of any kind arrived from each node, on either side.
    private(set) var lastDatagrams: [UInt32: Instant] = [:]
    /// When any node was last heard on the legacy side.
    private var lastOnLegacy: Instant?

    /// Members declare a node dead if it is silent for longer than this.
    private let memory: Interval
    /// A node that the ring can hear is admitted within this time of its first JOIN.
    private let joinTimeout: Interval

    /// A ring that re-forms has long pauses, even beside a cman with short timers.
    static func memory(under timers: CmanTimers) -> Interval {
        max(timers.deadNode + timers.hello, CmanTimers().deadNode + CmanTimers().hello)
    }

    init(_ settings: BridgeSettings) {
        var places: [IPAddress: Place] = [:]
        for node in settings.nodes {
            places[node.legacyAddress] = Place(node: node.id, side: .legacy)
            places[node.totemAddress] = Place(node: node.id, side: .totem)
        }
        self.places = places
        memory = Self.memory(under: settings.legacyTimers)
        joinTimeout = max(.seconds(10), settings.corosyncConf.timers.token) + .seconds(2)
        ids = PerSide(
            legacy: Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.id, $0.legacyAddress) }),
            totem: Dictionary(uniqueKeysWithValues: settings.nodes.map { ($0.id, $0.totemAddress) })
        )
        clusterNumber = cmanClusterNumber(settings.cluster.utf8)
        generation = settings.corosyncConf.generation
    }

    // MARK: Listening

    /// Examines a datagram that arrived on `side`. `isOwn` returns whether the bridge itself holds a node's address on
    /// a side.
    mutating func observe(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        on side: SideID,
        at now: Instant,
        isOwn: (UInt32, SideID) -> Bool
    ) {
        let place = places[source.address]
        if let place, isOwn(place.node, place.side) { return }
        if let place { lastDatagrams[place.node] = now }
        switch side {
        case .legacy: observeLegacy(datagram, from: source.address, place, at: now)
        case .totem: observeTotem(datagram, from: source.address, place, at: now)
        }
    }

    private mutating func observeLegacy(
        _ datagram: UnsafeRawBufferPointer,
        from address: IPAddress,
        _ place: Place?,
        at now: Instant
    ) {
        if let place, place.side == .legacy { lastOnLegacy = now }
        // Only HELLOs are examined: other messages come from members, whose HELLO carries the same information.
        guard case .hello = CmanPacket(shapeOf: datagram).body, let packet = try? CmanPacket(reading: datagram),
            case .hello(let hello) = packet.body, let id = UInt32(exactly: packet.header.sourceID)
        else { return }
        guard packet.header.cluster == clusterNumber else {
            // Other clusters may share the subnet and port. It is a fault only if one of our nodes is in such a
            // cluster.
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
        views[id] = (View(hello), now)
    }

    private mutating func observeTotem(
        _ datagram: UnsafeRawBufferPointer,
        from address: IPAddress,
        _ place: Place?,
        at now: Instant
    ) {
        guard let kind = generation.identify(datagram)?.kind else {
            if let place, place.side == .totem { note(.speech(DetectedProtocol(datagram)), of: place, at: now) }
            return
        }
        guard kind == .join else {
            guard let place, place.side == .totem else { return }
            // A node that hears no peer forms its own ring, and sends them everything except tokens.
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
        seen.note(now, memory: memory)
        joins[place] = seen
        faults[place] = seen.last - seen.first > joinTimeout ? (.unanswering, Seen(first: now, last: now)) : nil
        hear(place, at: now)
    }

    /// Examines a datagram on the Totem side that failed authentication.
    mutating func observeUnauthenticated(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, at now: Instant) {
        if let place = places[source.address], place.side == .totem {
            lastDatagrams[place.node] = now
            note(.speech(DetectedProtocol(datagram)), of: place, at: now)
        }
    }

    /// Forgets the JOINs of nodes that are in the ring, or that no proxy could have answered. The packets alone show a
    /// successful join only for a proxy's predecessor, whose token the bridge sees.
    mutating func forgetJoins(where isExcused: (UInt32) -> Bool) {
        for place in joins.keys where isExcused(place.node) {
            joins[place] = nil
            if faults[place]?.fault == .unanswering { faults[place] = nil }
        }
    }

    private mutating func hear(_ place: Place, at now: Instant) {
        heard[place, default: Seen(first: now, last: now)].note(now, memory: memory)
    }

    private mutating func note(_ fault: Fault, of place: Place, at now: Instant) {
        var seen = faults[place].flatMap { $0.fault == fault ? $0.seen : nil } ?? Seen(first: now, last: now)
        seen.note(now, memory: memory)
        faults[place] = (fault, seen)
    }

    // MARK: Reporting

    /// The recently observed fault of `node` on `side`, if any.
    func fault(of node: UInt32, on side: SideID, at now: Instant) -> Fault? {
        guard let found = faults[Place(node: node, side: side)], now - found.seen.last <= memory else {
            return nil
        }
        return found.fault
    }

    /// The time since `node` was last heard on either side; nil if it never was.
    func silence(of node: UInt32, at now: Instant) -> Interval? {
        SideID.allCases.compactMap { heard[Place(node: node, side: $0)].map { now - $0.last } }.min()
    }

    /// Whether the legacy members report quorum; nil while none is heard.
    func isLegacyQuorate(at now: Instant) -> Bool? {
        let recent = views(at: now).values
        return recent.isEmpty ? nil : recent.contains { $0.isQuorate }
    }

    /// The latest view of each recently heard legacy member, by id.
    func views(at now: Instant) -> [UInt32: View] {
        views.filter { now - $0.value.at <= memory }.mapValues(\.view)
    }

    /// The time since the last datagram from any legacy node; nil before the first.
    func silenceOnLegacy(at now: Instant) -> Interval? { lastOnLegacy.map { now - $0 } }
}

extension BridgeArrival {
    var side: SideID {
        switch self {
        case .group(let side, _), .proxy(_, let side, _): side
        }
    }
}

extension Sightings.View {
    init(_ hello: CmanHello) {
        self.init(members: Int(hello.members), isQuorate: hello.flags & CmanHello.quorateFlag != 0)
    }
}
