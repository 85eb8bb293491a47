import BridgeStatusAPI
import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import StatusAPI

/// Gives commands to the running bridge. Each returns a sentence once the status shows its effect.
package struct BridgeControl {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String

        init(_ text: String) {
            description = text.visible
        }
    }

    private let adminSocket: String

    private static let timeout = Interval.seconds(10)
    private static let briefTimeout = Interval.seconds(4)
    private static let pollMicroseconds: UInt32 = 100_000

    package init(adminSocket: String) {
        self.adminSocket = adminSocket
    }

    /// Confirms that the node `name`, or the host of the active bridge, is off.
    package func confirmFenced(_ name: String) throws -> String {
        let status = try ask()
        if let pair = status.standby, pair.role == .standby { return try confirm(name, to: pair) }
        return try send(.confirmFenced(node: try Self.failedNode(name, in: status).id)) {
            let node = try Self.failedNode(name, in: $0)
            return node.isFenced ? node.summary : nil
        }
    }

    /// Makes the standby the active bridge.
    package func handOver() throws -> String {
        guard let pair = try ask().standby else {
            let page = Documentation.path("docs/upgrade/standby-bridge.md")
            throw Failure("the bridge has no standby: see \(page)")
        }
        let roles = "active on \(pair.peer), and \(pair.host) has the standby bridge"
        if pair.role == .standby, pair.isPeerActive { return "the bridge is already \(roles)".visible }
        // After a restart, the bridges need a moment to hear each other.
        guard pair.role == .active, try waitBriefly(from: pair, until: \.canSwapRoles) else {
            throw Failure("cannot hand over: \(pair.summary); check `ringbridge status`")
        }
        return try send(.handOver) {
            $0.standby?.role == .standby && $0.standby?.isPeerActive == true ? "the bridge is now \(roles)" : nil
        }
    }

    /// Makes the active bridge replace its process.
    package func restart(allowingGap: Bool) throws -> String {
        let old = try ask()
        guard !old.isOfStandby else {
            throw Failure("this is the standby bridge, which has no proxies: restart it with `systemctl restart`")
        }
        if let obstacle = old.restartObstacle { throw Failure("did not restart: \(obstacle)") }
        guard allowingGap || old.restartLeavesGap != true else {
            throw Failure(
                """
                did not restart: the ring's groups have so many members that every program would see a gap in its \
                messages; stop some of those programs, or pass --allow-gap
                """
            )
        }
        return try send(.restart) { $0.started == old.started ? nil : "the bridge has restarted" }
    }

    private func confirm(_ name: String, to pair: StandbyStatus) throws -> String {
        guard name == pair.peer else {
            throw Failure("this is the standby bridge, which accepts only the name \(pair.peer), not \(name)")
        }
        // A host that has just been powered off counts as heard for a moment.
        guard try waitBriefly(from: pair, until: \.awaitsConfirmation) else {
            throw Failure(
                """
                \(name) is not waiting to be fenced: its bridge was heard a moment ago or has stopped cleanly, or the \
                two bridges have never met; check that \(name) is off, and see `ringbridge status`
                """
            )
        }
        return try send(.confirmPeerFenced) {
            $0.standby?.term == pair.term ? nil : "\(pair.host) takes over as soon as it hears a majority of the votes"
        }
    }

    private func waitBriefly(from pair: StandbyStatus, until holds: (StandbyStatus) -> Bool) throws -> Bool {
        let deadline = MonotonicClock.now() + Self.briefTimeout
        var latest = pair
        while !holds(latest), MonotonicClock.now() < deadline {
            usleep(Self.pollMicroseconds)
            latest = try ask().standby ?? latest
        }
        return holds(latest)
    }

    private func send(_ command: ControlSocket.Command, result: (StatusDocument) throws -> String?) throws -> String {
        let deadline = MonotonicClock.now() + Self.timeout
        try ControlSocket.send(command, expires: deadline, beside: adminSocket)
        while MonotonicClock.now() < deadline {
            // No bridge answers in the middle of a restart.
            let status = command == .restart ? try? ask() : try ask()
            if let text = try status.flatMap(result) { return text.visible }
            usleep(Self.pollMicroseconds)
        }
        throw Failure("the command took no effect within \(Self.timeout): check `ringbridge status` and the log")
    }

    private func ask() throws -> StatusDocument {
        let answer = (try? StatusEndpoint.ask(adminSocket)) ?? []
        if let status = try? StatusCoding.decode(answer) { return status }
        throw Failure(
            OutdatedProgram(answer: answer)?.description
                ?? "no bridge answers at \(adminSocket): start it, and run this as its user"
        )
    }

    private static func failedNode(_ name: String, in status: StatusDocument) throws -> FencingStatus.Node {
        if let node = status.fencing?.nodes.first(where: { $0.name == name }) { return node }
        let names = status.nodes.map(\.name)
        throw Failure(
            names.contains(name)
                ? "\(name) is not waiting to be fenced: check `ringbridge status`"
                : "there is no node \(name): name one of \(Phrase.list(names))"
        )
    }
}
