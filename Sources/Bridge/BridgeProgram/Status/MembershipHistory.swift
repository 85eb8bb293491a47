import Bridging
import EngineKit

/// Tracks departures and the ring's stability, which a single snapshot does not show.
struct MembershipHistory {
    /// How a node last left.
    struct LastDeparture: Sendable, Hashable {
        var side: SideID
        var departure: Departure
    }

    /// Former members, by id. The ids come from the network, so their number is bounded.
    private(set) var departures: [UInt32: LastDeparture] = [:]
    /// The latest times at which the ring stopped without a node joining or leaving.
    private var interruptions: [Instant] = []
    /// The latest times at which each node was lost.
    private var losses: [UInt32: [Instant]] = [:]
    /// When each node's legacy proxy began to join.
    private var asking: [UInt32: Instant] = [:]

    /// This many occurrences within `window` are not a coincidence.
    private static let threshold = 3
    private static let window = Interval.seconds(60)
    private static let nodeLimit = 4096
    /// Within this time the members notice that a killed bridge's proxies are dead, and admit new ones.
    private static let admissionTimeout = Interval.seconds(60)

    mutating func record(_ note: BridgeNote, at now: Instant) {
        switch note {
        case .memberUp(let member, _):
            departures[member.id] = nil
            interruptions.removeAll()
        case .memberDown(let node, let departure, let side):
            guard departures.count < Self.nodeLimit else { return }
            departures[node] = LastDeparture(side: side, departure: departure)
            interruptions.removeAll()
            if departure == .died { losses[node] = Self.adding(now, to: losses[node] ?? []) }
        case .proxy(let node, let phase, let side):
            if side == .legacy { asking[node] = phase == .joining ? now : nil }
            // Each proxy that joins or leaves causes a new ring.
            if phase != .waiting { interruptions.removeAll() }
        case .operational(let isOperational, let side):
            if side == .totem, !isOperational { interruptions = Self.adding(now, to: interruptions) }
        case .quorum, .killed: break
        }
    }

    private static func adding(_ now: Instant, to times: [Instant]) -> [Instant] {
        Array(times.suffix(threshold - 1)) + [now]
    }

    private static func isOften(_ times: [Instant], at now: Instant) -> Bool {
        times.count == threshold && now - times[0] <= window
    }

    /// Whether the ring keeps re-forming although no node joins or leaves.
    func isRingFlapping(at now: Instant) -> Bool { Self.isOften(interruptions, at: now) }

    /// The nodes whose legacy proxies are not being admitted, ascending, and the longest wait among them.
    func unadmitted(at now: Instant) -> (nodes: [UInt32], time: Interval)? {
        let overdue = asking.filter { now - $0.value > Self.admissionTimeout }
        return overdue.values.min().map { (overdue.keys.sorted(), now - $0) }
    }

    /// The nodes that are lost repeatedly, ascending.
    func flappingNodes(at now: Instant) -> [UInt32] { losses.filter { Self.isOften($0.value, at: now) }.keys.sorted() }
}
