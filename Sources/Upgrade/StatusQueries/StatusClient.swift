import BridgeStatusAPI
import DaemonQueries
import EngineKit
import FoundationEssentials
import Glibc
import LinuxRuntime
import RelayStatusAPI
import StatusAPI
import UpgradeModel

/// Queries the status of a bridge or a relay. With a relay it also queries the daemons.
public struct StatusClient: Sendable {
    /// There is no answer, or the answer is not a status.
    public struct Failure: Error, CustomStringConvertible {
        public var description: String
    }

    /// The Unix socket of the bridge or relay.
    public let path: String
    /// Whether to fall back to the daemons alone if the socket does not answer.
    private let needsNoRelay: Bool

    /// The total timeout for the relay and the daemons, so that `ringbridge status` answers within 3 s.
    package static let timeout = Interval.milliseconds(2200)

    /// Without `path`, it asks the only bridge or relay that has a socket in /run/ringbridge.
    public init(_ path: String?, needsNoRelay: Bool = false) throws {
        self.needsNoRelay = needsNoRelay
        self.path = try path ?? (needsNoRelay ? RelayPaths.statusSocket : Self.onlySocket())
    }

    /// The current status.
    public func ask() throws -> ProgramStatus {
        let deadline = MonotonicClock.now() + Self.timeout
        return try ask { DaemonQuery(until: deadline, depth: geteuid() == 0 ? .applications : .cib).observe() }
    }

    /// The status combined with the result of `observe`, which is not called for a bridge.
    package func ask(observe: () -> ClusterObservation) throws -> ProgramStatus {
        var cause = "it sent no status"
        var outdated: OutdatedProgram?
        do throws(SystemCallError) {
            let answer = try StatusEndpoint.ask(path, timeout: needsNoRelay ? .seconds(1) : .milliseconds(1500))
            if var status = RelayStatus(answer: answer) {
                let age = status.age(at: MonotonicClock.now())
                status.assess(observe(), age: age, guardAction: .recorded(beside: path))
                return .relay(status)
            }
            if let status = GatewayStatus(answer: answer, at: MonotonicClock.now()) { return .gateway(status) }
            if var document = try? StatusCoding.decode(answer) {
                document.noteAge(at: MonotonicClock.now())
                return .bridge(document)
            }
            outdated = OutdatedProgram(answer: answer)
        } catch {
            cause = error.reason
        }
        if let outdated { throw Failure(description: outdated.description) }
        guard needsNoRelay else {
            let advice = "check that `ringbridge bridge` or `ringbridge relay` runs, and that you may read its socket"
            throw NoAnswer(at: path, cause: "no answer at \(path)")
                ?? Failure(description: "no bridge answers at \(path), and no relay (\(cause)): \(advice)")
        }
        let observation = observe()
        let isDead = FileManager.default.fileExists(atPath: path)
        return .node(
            NodeStatus(
                observation,
                at: Double(WallClock.now()) / 1e9,
                hasDeadRelay: isDead,
                guardAction: .recorded(beside: path)
            )
        )
    }

    /// The answer of the bridge at the Unix socket `path`.
    public static func ask(_ path: String) throws -> StatusDocument {
        guard case .bridge(let document) = try StatusClient(path).ask() else {
            throw Failure(description: "\(path) is the socket of a relay or gateway")
        }
        return document
    }

    /// The only status socket in `directory`.
    static func onlySocket(in directory: String = "/run/ringbridge") throws -> String {
        let sockets = ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []).filter {
            $0.hasSuffix(".sock")
        }.sorted()
        if sockets.count == 1 { return "\(directory)/\(sockets[0])" }
        let cause =
            sockets.isEmpty
            ? """
            no bridge or relay of this host has a socket in \(directory): name it with --socket or --config, \
            or ask only the daemons with --cluster
            """
            : """
            several bridges or relays run on this host (\(sockets.joined(separator: ", "))): \
            name one with --socket or --config
            """
        throw NoAnswer(at: nil, cause: cause) ?? Failure(description: cause)
    }
}
