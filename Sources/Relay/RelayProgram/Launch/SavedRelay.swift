import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import RelayConfiguration
import Reporting
import RingRelay

/// A relay's effective settings, kept in memory-backed `/run` for as long as corosync depends on the relay. A successor
/// needs nothing else (docs/internals/process-formats.md#the-saved-settings).
struct SavedRelay: Codable, Equatable {
    /// The timeouts that the running daemon may have. Whether it has reloaded an edited file is not known, so all that
    /// were seen count.
    struct Timeouts: Codable, Equatable {
        // Milliseconds.
        private var shortestToken: Int64
        private var shortestConsensus: Int64
        private var longestToken: Int64

        init(token: Interval, consensus: Interval) {
            shortestToken = token.milliseconds
            shortestConsensus = consensus.milliseconds
            longestToken = token.milliseconds
        }

        /// A typo that corosync never loaded must not make the guard fail the node at the first delay, so an edit never
        /// lowers a timeout below corosync 2's default.
        mutating func include(_ other: Timeouts) {
            shortestToken = min(shortestToken, max(other.shortestToken, 1000))
            shortestConsensus = min(shortestConsensus, max(other.shortestConsensus, 1200))
            longestToken = max(longestToken, other.longestToken)
        }

        /// These are no typo, so they count however short they are.
        mutating func include(running other: Timeouts) {
            shortestToken = min(shortestToken, other.shortestToken)
            shortestConsensus = min(shortestConsensus, other.shortestConsensus)
            longestToken = max(longestToken, other.longestToken)
        }

        var forGuard: GuardTimeouts {
            GuardTimeouts(token: .milliseconds(shortestToken), consensus: .milliseconds(shortestConsensus))
        }

        /// After this the daemon has certainly lost its token.
        var token: Interval { .milliseconds(longestToken) }

        var isPlausible: Bool {
            [shortestToken, shortestConsensus, longestToken].allSatisfy { (1...Int64(UInt32.max)).contains($0) }
        }
    }

    private(set) var version = 1
    var inputs: RelayInputs
    /// The id of the relay's node.
    var node: UInt32
    var timeouts: Timeouts
    var memory: RelayMemory?

    private static var path: String { "\(RuntimeDirectory.ofThisBoot)/relay-settings.json" }
    private static var readinessPath: String { "\(RuntimeDirectory.ofThisBoot)/relay-ready" }

    /// Whether a predecessor has let corosync start, and has not stopped cleanly since.
    static var hasBeenReady: Bool { access(readinessPath, F_OK) == 0 }

    /// If this fails, a successor still knows a restart by the running daemon.
    static func noteReadiness() { try? SmallFile.replace(readinessPath, with: []) }

    init(_ inputs: RelayInputs, _ settings: RelaySettings, node: UInt32) {
        self.inputs = inputs
        self.node = node
        timeouts = Timeouts(token: settings.token, consensus: settings.consensus)
    }

    /// The saved settings, if they are usable.
    static func read() -> RelaySetup? {
        guard let bytes = try? SmallFile.read(path), var saved = try? JSON.read(SavedRelay.self, from: bytes),
            saved.version == 1, saved.timeouts.isPlausible, let settings = try? RelaySettings(&saved.inputs)
        else { return nil }
        return settings.nodes.first { $0.id == saved.node }.map {
            RelaySetup(saved: saved, settings: settings, node: $0)
        }
    }

    func write() throws { try SmallFile.replace(Self.path, with: Array(try JSON.line(self).utf8)) }

    static func remove() { for file in [path, readinessPath] { unlink(file) } }
}

/// The settings of a relay, with their sources.
struct RelaySetup {
    var saved: SavedRelay
    var settings: RelaySettings
    var node: RelaySettings.Node
}
