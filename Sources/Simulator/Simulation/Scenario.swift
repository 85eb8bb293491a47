import EngineKit
import VirtualNetworking

/// A family of runs: which cluster, which workload, which faults. A seed picks one run of the family.
public protocol Scenario: Sendable, CustomStringConvertible {
    /// The workload's commands to the engines.
    associatedtype Command: Sendable & CustomStringConvertible

    /// Its name in reports and in the list of regression seeds.
    var name: String { get }

    /// The external inputs of the run of `seed`.
    func script(seed: UInt64) -> Script<Command>

    /// Runs `script` with everything else drawn from `seed`, then waits for convergence and checks the invariants.
    /// - Parameter tap: sees every datagram that is sent.
    func run(seed: UInt64, script: Script<Command>, tap: VirtualNetwork.Tap?) -> RunResult
}

extension Scenario {
    public var description: String { name }

    /// The run of `seed`.
    public func run(seed: UInt64) -> RunResult {
        run(seed: seed, script: script(seed: seed), tap: nil)
    }

    /// Runs `seed`. If it fails, returns how to rerun it, and the shortest script that fails in the same way.
    /// - Parameters:
    ///   - attempts: the maximum number of runs to spend on shortening.
    ///   - deliveries: incremented by the number of datagrams that reached a host.
    public func failure(seed: UInt64, attempts: Int, deliveries: inout Int) -> SimulationFailure? {
        let script = script(seed: seed)
        let result = run(seed: seed, script: script, tap: nil)
        deliveries += result.deliveries
        guard let first = result.violations.first else { return nil }
        let shortest = script.minimised(attempts: attempts) { candidate in
            run(seed: seed, script: candidate, tap: nil).violations.contains { $0.invariant == first.invariant }
        }
        let again = run(seed: seed, script: shortest, tap: nil)
        return SimulationFailure(
            scenario: name,
            seed: seed,
            violations: result.violations,
            script: shortest.description,
            shortestViolations: again.violations,
            trace: again.trace
        )
    }
}

/// A failing run, reduced.
public struct SimulationFailure: Error, Sendable, CustomStringConvertible {
    /// The scenario's name.
    public var scenario: String
    /// Its seed.
    public var seed: UInt64
    /// The violations of the full run.
    public var violations: [Violation]
    /// The shortest script that still causes the first violation.
    public var script: String
    /// The violations of the shortest run.
    public var shortestViolations: [Violation]
    /// The engines' events in the shortest run.
    public var trace: [String]

    /// How many lines of the trace are printed.
    private static let traceLimit = 200

    public var description: String {
        """
        scenario \(scenario), seed \(seed): \(violations.count) broken
          \(violations.prefix(10).map(\.description).joined(separator: "\n  "))
        run it again with: SIMULATION_SCENARIO=\(scenario) SIMULATION_SEED=\(seed) make test TESTS=SimulationTests
        shortest script, which breaks:
          \(shortestViolations.prefix(5).map(\.description).joined(separator: "\n  "))
        \(script)
        and then:
        \(trace.suffix(Self.traceLimit).joined(separator: "\n"))
        """
    }
}
