import EngineKit
import TotemNode

/// One life of a daemon, and what is known about it.
public struct TotemLife: Sendable, Hashable {
    /// A period in which the daemon's input is unknown.
    public struct Obscurity: Sendable, Hashable {
        public enum Reason: String, Sendable, Hashable, CaseIterable {
            case capture = "the capture lacks packets"
            case loss = "packets were dropped at random behind the capture point"
            case stop = "it was stopped by a signal, and what its sockets still held afterwards is not recorded"
        }

        /// The time of the last packet whose arrival or loss is known.
        public var begin: Instant
        /// The time from which the input is known again.
        public var end: Instant
        public var reason: Reason
    }

    /// The daemon.
    public var node: UInt32
    /// When it was started; nil when it ran before the capture began.
    public var begin: Instant?
    /// When it was killed or stopped; nil when it outlived the capture.
    public var end: Instant?
    /// The version of its configuration, if that has one.
    public var configurationVersion: UInt64?
    /// The rules that dropped packets on their way to the daemon.
    public var drops: [TotemDrop] = []
    /// The periods in which its input is unknown.
    public var obscurities: [Obscurity] = []
    /// Why it cannot be replayed at all.
    public var obstacle: String?

    /// A life of `node`.
    public init(node: UInt32, begin: Instant?, end: Instant?) {
        self.node = node
        self.begin = begin
        self.end = end
    }
}

/// How a replay ended.
public struct TotemReplayOutcome: Sendable, Hashable {
    /// A point at which the engine's output differs from the daemon's.
    public struct Difference: Sendable, Hashable {
        /// The frame that differs.
        public var frame: Int
        public var difference: TotemPacketDifference
    }

    /// Packets that the daemon sent in its life.
    public var sent = 0
    /// Those of them that the engine sent too.
    public var equal = 0
    /// The differences. After each, the replay resumed when the ring was next idle.
    public var differences: [Difference] = []
    /// Why packets were left out.
    public var reasons: [String] = []
}

/// Which engine plays the daemon.
public enum TotemReplayEngine: String, Sendable, Hashable, CaseIterable {
    /// `TotemNode`: the messages of services and clients are taken from the capture.
    case ring
    /// `ClusterProcessor`: only the clients' actions are taken from the capture.
    case whole
}
