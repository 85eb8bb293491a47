/// The only message between two bridges (docs/internals/standby-design.md#heartbeats).
public struct PairHeartbeat: Codable, Equatable, Sendable {
    /// Identifies a process, and a moment on its clock.
    struct Stamp: Codable, Equatable {
        var session: UInt64
        var clock: Int64
    }

    /// The proxies of a bridge that has just stopped without withdrawing them.
    struct Parcel: Codable, Equatable {
        var state: [UInt8]
        var ageMilliseconds: UInt16
        var checkpoint: [UInt8]?
    }

    var seat: Seat
    var stamp: Stamp
    /// The latest stamp of the receiver, which proves that this heartbeat is no replay.
    var echo: Stamp?
    var term: UInt64
    var isPaired: Bool
    var files: UInt64
    package var state: StandbyState
    /// Whether the sender can fence the receiver's host.
    package var canFence: Bool
    var briefing: Briefing?
    var parcel: Parcel?
    /// The members that the sender's corosync reports; nil unless it answers, and its interface has a carrier.
    var ring: [UInt32]?
    /// Whether the active bridge has taken its proxies out of the ring, because of a fault of its host's network.
    var isCutOff: Bool?
    /// Whether the active bridge misses the HELLOs or the answers of a legacy member.
    var doubtsLegacySide: Bool?
    /// The legacy members that have just answered the standby's `ReachTest`.
    var reached: [UInt32]?
    /// Whether the ring of the active bridge is broken, so that both hosts check their firewalls.
    var doubtsRing: Bool?
    /// Whether the sender's firewall or network drops what its corosync sends.
    package var isMuted: Bool?
    /// See `StandbyMachine.needsActiveHost`.
    var needsActiveHost: Bool?
    /// The nodes that have failed for the active bridge, but that the standby still hears.
    var survivors: [UInt32]?
}

/// What the active bridge tells the standby, which has none of its files.
package struct Briefing: Codable, Equatable, Sendable {
    package var nodes: [UInt32: NodeRecord]
    /// The legacy members reject a proxy with another `config_version`.
    package var configVersion: UInt32
    /// The proxies must not repeat a ring's id.
    package var ringSequences: [UInt32: UInt64]
    package var isHealthy: Bool
    /// See `PresentVotes.seen`.
    package var votes: [UInt32: UInt32]?
    /// See `FencingMachine.unseen`.
    package var unseen: [UInt32]?

    package init(nodes: [UInt32: NodeRecord], configVersion: UInt32, ringSequences: [UInt32: UInt64], isHealthy: Bool) {
        self.nodes = nodes
        self.configVersion = configVersion
        self.ringSequences = ringSequences
        self.isHealthy = isHealthy
    }
}
