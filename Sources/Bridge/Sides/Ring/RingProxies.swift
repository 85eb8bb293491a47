import Bridging
import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// The state of a ring side's proxies, and of the native members that they see.
struct RingProxies: Sendable {
    var configuration: BridgeEngineConfiguration
    private let seed: UInt64
    private var admissions: UInt64 = 0
    /// Ascending by id.
    var all: [RingProxy] = []
    var reported = ReportedMessages()
    /// Native members as reported.
    var natives: [UInt32: NativeMember] = [:]
    /// The departures that native members have announced, until they are gone.
    var farewells: [UInt32: Departure] = [:]
    /// Native members whose last witness among the proxies was withdrawn, and how long others may take to find them.
    var unwitnessed: [UInt32: Instant] = [:]
    var presumption: Presumption?
    /// Where new proxies continue, while the presumption lasts.
    var checkpoint: Checkpoint?
    /// The predecessor's, for as long as its `checkpoint` is kept.
    var journal: Journal?
    /// Changes whenever this process's own checkpoint does, apart from its progress.
    var revision: UInt64 = 0
    /// The ports whose survey waits for the token, and since when.
    var surveys: (ports: Set<UInt8>, began: Instant)?
    /// Native members that a proxy has lost from its ring, until one finds them again or they are reported as gone.
    var parted: Set<UInt32> = []
    /// Proxies that have left and are not reported as gone yet (`RingSide.lingering`), with the time at which to look
    /// again.
    var departed: [UInt32: Instant] = [:]
    /// Proxies whose addresses another host has taken: they are gone as soon as they have left.
    var displaced: Set<UInt32> = []
    /// Former proxies that other proxies' rings still list.
    var former: Set<UInt32> = []
    /// The token rotation times of proxies that are gone.
    var formerRotations = DurationHistogram()
    /// Native listeners as reported.
    var listeners: [UInt8: Set<UInt32>] = [:]
    /// Whether members, quorum, listeners or the state of proxies may differ from what was reported.
    var isStale = false
    var wasOperational = false
    var stalls = StallWatch()
    /// The stored ring sequence numbers, so that a proxy's next incarnation continues where the last one ended.
    var ringSequences: [UInt32: UInt64]
    /// Whether to report a refused packet. A packet that all proxies receive is reported only once.
    var reportsRefusals = true

    init(configuration: BridgeEngineConfiguration, seed: UInt64) {
        self.configuration = configuration
        self.seed = seed
        ringSequences = configuration.totem.storedRingSequences
    }

    /// Each incarnation of a proxy gets a different seed.
    mutating func nextSeed(of node: UInt32) -> UInt64 {
        admissions += 1
        return seed ^ (UInt64(node) << 32) ^ admissions &* 0x9E37_79B9_7F4A_7C15
    }

    /// When a proxy or a wait needs attention next.
    var nextDeadline: Instant? {
        var earliest = unwitnessed.values.min()
        if let end = presumption?.deadline { earliest = min(end, earliest ?? end) }
        if let end = departed.values.min() { earliest = min(end, earliest ?? end) }
        if !all.isEmpty, let run = stalls.nextRun { earliest = min(run, earliest ?? run) }
        for index in all.indices {
            guard let deadline = all[index].nextDeadline else { continue }
            earliest = earliest.map { min($0, deadline) } ?? deadline
        }
        return earliest
    }

    /// Members of the ring of proxy `node`; nil while it changes.
    func members(onRingOf node: UInt32) -> [UInt32]? {
        guard let index = index(of: node), let members = all[index].settledMembers else { return nil }
        return configuration.totem.generation > .totem2005 ? members : members.map { configuration.node(onRing: $0) }
    }

    func index(of node: UInt32) -> Int? { all.indices.first { all[$0].id == node } }

    // These two run for every datagram. They are mutating so that generic callers use this value in place.

    /// The indices of the proxies that read the socket of `proxy`, or the group socket if that is nil.
    mutating func receivers(at proxy: UInt32?) -> Range<Int> {
        guard let proxy else { return all.indices }
        return index(of: proxy).map { $0..<$0 + 1 } ?? 0..<0
    }

    /// Whether anything has changed, or may have timed out.
    mutating func mayHaveNews() -> Bool {
        isStale || !departed.isEmpty || !unwitnessed.isEmpty || presumption != nil || surveys != nil
    }
}
