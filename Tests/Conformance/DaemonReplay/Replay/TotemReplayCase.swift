import Captures
import EngineKit
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat

/// A capture of Totem daemons with what is known about it, to be replayed.
public struct TotemReplayCase: Sendable {
    /// The results of replaying one life, by engine.
    public struct Row: Sendable {
        public var life: TotemLife
        /// The outcome for each engine of the case.
        public var outcomes: [TotemReplayOutcome]
    }

    /// The daemons' generation.
    public var generation: TotemGeneration
    /// The nodes that have a different generation.
    public var exceptions: [UInt32: TotemGeneration] = [:]
    /// The engines that play the daemons: above rings before corosync 3 the services are not compared.
    public var engines: [TotemReplayEngine]
    /// The datagrams of each network, outside any envelope.
    private let networks: [[CapturedDatagram]]
    /// Why some datagrams are unknown.
    private let obstacle: String?
    private let truth: String

    /// `networks` has one capture per network, of daemons of `generation` whose actions and logs are in `truth`. `keys`
    /// decrypt the packets.
    public init(_ generation: TotemGeneration, networks: [[CapturedDatagram]], truth: String, keys: [SecurityKey] = [])
    {
        self.generation = generation
        engines = TotemReplayEngine.allCases
        self.truth = truth
        var opener = SecurityOpener(keys: keys)
        var obstacle: String?
        if truth.holds("RINGS=2"), networks.count < 2 {
            obstacle = "it had two networks, and this is the recording of one"
        }
        self.networks = networks.map { datagrams in
            datagrams.map { datagram in
                var plain = datagram
                let isOpen = datagram.payload.withUnsafeBytes { bytes in
                    switch opener.open(bytes, from: datagram.source, to: datagram.destination) {
                    case .plain: return true
                    case .opened(let content):
                        plain.payload = Array(content.plaintext)
                        return true
                    case .unknownKey, .damaged, .unsupported: return false
                    }
                }
                if !isOpen { obstacle = "frame \(datagram.frame) cannot be opened with the keys that there are" }
                return plain
            }
        }
        self.obstacle = obstacle
    }

    /// Replays every life of every daemon.
    public func rows() throws(WireError) -> [Row] {
        var rows = try rows(of: generation)
        for exception in Set(exceptions.values).sorted() { rows += try self.rows(of: exception) }
        return rows.sorted { ($0.life.node, $0.life.begin ?? .zero) < ($1.life.node, $1.life.begin ?? .zero) }
    }

    private func rows(of generation: TotemGeneration) throws(WireError) -> [Row] {
        switch generation {
        case .totem2005: try rows(OpenAIS2005.self)
        case .openais080: try rows(OpenAIS080.self)
        case .corosync1: try rows(Corosync1.self)
        case .corosync2: try rows(Corosync2.self)
        case .corosync3: try rows(Corosync3.self)
        }
    }

    private func rows<Dialect: TotemDialect>(_ dialect: Dialect.Type) throws(WireError) -> [Row] {
        let recording = try TotemRecording<Dialect>(networks)
        var replay = try TotemReplay(recording, truth: truth)
        var rows: [Row] = []
        let lives = TotemLives.lives(of: recording, truth: truth)
        replay.remember(started: Set(lives.filter { $0.begin != nil }.map(\.node)))
        for life in lives where (exceptions[life.node] ?? generation) == Dialect.generation {
            var life = life
            life.obstacle = obstacle ?? life.obstacle
            var row = Row(life: life, outcomes: [])
            for engine in engines {
                replay.engine = engine
                row.outcomes.append(try replay.run(life))
            }
            rows.append(row)
        }
        return rows
    }
}
