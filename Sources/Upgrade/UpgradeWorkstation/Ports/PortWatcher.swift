import EngineKit
import Glibc
import LinuxRuntime
import Synchronization
import UpgradeDriver

/// Probes the services' ports without a pause, also while the driver waits for a command. Each observing node has a
/// thread and a connection of its own.
final class PortWatcher: Sendable {
    private struct State {
        var endpoints: [Endpoint] = []
        var wanted: Set<String> = []
        /// For each node that has a thread, the time up to which its rounds have arrived.
        var horizons: [String: Double] = [:]
        var rounds: [PortRound] = []
    }

    /// For how many seconds one request probes.
    private static let window = 2
    /// After so many seconds without an answer, an observer no longer holds up the rounds of the others.
    private static let silenceTimeout = 5.0
    private static let retryMicroseconds: UInt32 = 3_000_000
    private static let pollMicroseconds: UInt32 = 50_000
    /// That is several hours without a survey. The history calls what it has not got unknown.
    private static let roundLimit = 100_000

    private let state = Mutex(State())

    private static var now: Double { Double(WallClock.now()) / 1e9 }

    /// Returns the rounds since the last call, sorted by time. Without `nodes`, it waits for the last ones.
    func watch(_ endpoints: [Endpoint], from nodes: [String], connect: (String) -> NodeShell) -> [PortRound] {
        let added = state.withLock { state in
            state.endpoints = endpoints
            state.wanted = Set(nodes)
            let added = nodes.filter { state.horizons[$0] == nil }
            for node in added { state.horizons[node] = Self.now }
            return added
        }
        for node in added {
            let shell = connect(node)
            do { try BackgroundThread.start { [self] in observe(from: node, shell) } } catch {
                state.withLock { $0.horizons[node] = nil }
            }
        }
        while nodes.isEmpty, horizon != nil { usleep(Self.pollMicroseconds) }
        let horizon = horizon ?? .infinity
        return state.withLock { state in
            defer { state.rounds.removeAll { $0.time <= horizon } }
            return state.rounds.filter { $0.time <= horizon }.sorted { $0.time < $1.time }
        }
    }

    /// Up to this time, every observer that answers has reported.
    private var horizon: Double? {
        state.withLock { $0.horizons.values.filter { Self.now - $0 < Self.silenceTimeout }.min() }
    }

    private func observe(from node: String, _ shell: NodeShell) {
        while let endpoints = assignment(of: node) {
            let targets = endpoints.map { PortTarget($0) }
            guard let rounds = try? shell.probe(targets, for: Self.window, from: node) else {
                state.withLock { $0.horizons[node] = 0 }
                usleep(Self.retryMicroseconds)
                continue
            }
            state.withLock { state in
                if state.rounds.count < Self.roundLimit { state.rounds += rounds }
                state.horizons[node] = Self.now
            }
        }
    }

    /// Nil ends the node's thread.
    private func assignment(of node: String) -> [Endpoint]? {
        state.withLock { state in
            guard !state.wanted.contains(node) else { return state.endpoints }
            state.horizons[node] = nil
            return nil
        }
    }
}
