import Bridging
import EngineKit

/// Who came and went, and how calm the ring is: what a picture of one moment does not show.
struct MembershipHistory {
    /// How a node was last seen to go.
    struct Farewell: Sendable, Hashable {
        var side: SideID
        var departure: Departure
    }

    /// Nodes that were members and are none, by id. They come from the network, and are bounded like there.
    private(set) var farewells: [UInt32: Farewell] = [:]
    /// When the ring stopped last, without anybody coming or going.
    private var interruptions: [Instant] = []
    /// When nodes were lost last, by id.
    private var losses: [UInt32: [Instant]] = [:]
    /// Since when legacy proxies have asked to be let in, by node.
    private var asking: [UInt32: Instant] = [:]

    /// What happens this often within `window` is no accident.
    private static let threshold = 3
    private static let window = Interval.seconds(60)
    private static let nodeLimit = 4096
    /// Within this time members notice that a killed bridge's proxies are dead, and let in new ones.
    private static let patience = Interval.seconds(60)

    mutating func take(_ note: BridgeNote, at now: Instant) {
        switch note {
        case .memberUp(let member, _):
            farewells[member.id] = nil
            interruptions.removeAll()
        case .memberDown(let node, let departure, let side):
            guard farewells.count < Self.nodeLimit else { return }
            farewells[node] = Farewell(side: side, departure: departure)
            interruptions.removeAll()
            if departure == .died { losses[node] = Self.adding(now, to: losses[node] ?? []) }
        case .proxy(let node, let phase, let side):
            if side == .legacy { asking[node] = phase == .joining ? now : nil }
            // Each one that comes or goes makes a new ring.
            if phase != .waiting { interruptions.removeAll() }
        case .operational(let isOperational, let side):
            if side == .totem, !isOperational { interruptions = Self.adding(now, to: interruptions) }
        case .quorum, .killed: break
        }
    }

    private static func adding(_ now: Instant, to times: [Instant]) -> [Instant] { Array(times.suffix(threshold - 1)) + [now] }

    private static func isOften(_ times: [Instant], at now: Instant) -> Bool {
        times.count == threshold && now - times[0] <= window
    }

    /// Whether the ring forms anew again and again although nobody comes or goes.
    func isRingRestless(at now: Instant) -> Bool { Self.isOften(interruptions, at: now) }

    /// Nodes whose legacy proxies ask in vain to be let in, ascending, and for how long the first of them does.
    func unadmitted(at now: Instant) -> (nodes: [UInt32], time: Interval)? {
        let inVain = asking.filter { now - $0.value > Self.patience }
        return inVain.values.min().map { (inVain.keys.sorted(), now - $0) }
    }

    /// Nodes that are lost again and again, ascending.
    func restlessNodes(at now: Instant) -> [UInt32] { losses.filter { Self.isOften($0.value, at: now) }.keys.sorted() }
}
