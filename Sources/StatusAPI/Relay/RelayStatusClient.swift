import LinuxRuntime
import Reporting

/// What `ringbridge status` shows of a relay.
public enum RelayStatusClient {
    /// The status of a relay in `answer`; nil when it comes from another program. `guardAction` is the guard's record on the relay's node.
    public static func read(_ answer: [UInt8], guardAction: GuardAction? = nil) -> RelayStatus? {
        guard var status = try? JSON.read(RelayStatus.self, from: answer), status.program == "relay" else { return nil }
        // The thread that answers runs on when the loop does not.
        let age = status.age(at: WallClock.now())
        if age > RelayStatus.ageLimit {
            status.problems.insert(
                "the relay (process \(status.processID)) has done nothing for \(Int(min(age, 1e9))) s: start it again",
                at: 0
            )
            status.nextStep = "fix this first: \(status.problems[0])"
        }
        if let guardAction { apply(guardAction, to: &status, isHung: age > RelayStatus.ageLimit) }
        return status
    }

    /// The status of the relay at `socket`, by default that of this host; nil if none answers.
    package static func ask(_ socket: String?) -> RelayStatus? {
        (try? StatusEndpoint.ask(socket ?? RelayPaths.statusSocket)).flatMap { read($0) }
    }

    /// Replaces the advice of the relay, which does not know that the guard has acted.
    private static func apply(_ action: GuardAction, to status: inout RelayStatus, isHung: Bool) {
        if status.time <= action.time { status.hasDaemon = false }
        guard action.needsFencing || !status.hasDaemon else { return }
        // The relay remembers the last ring that the killed corosync was in.
        if !status.hasDaemon { for index in status.nodes.indices { status.nodes[index].isMember = nil } }
        status.guardAction = action
        // The other problems advise starting something, which must wait.
        status.problems = [action.notice] + (isHung && !action.needsFencing ? [status.problems[0]] : [])
        status.nextStep = action.remedy
    }

    /// The status as lines for people.
    public static func text(_ status: RelayStatus) -> String { RelayStatusText.render(status) }

    /// The status as one JSON object.
    public static func json(_ status: RelayStatus) throws -> String { String(decoding: try encode(status), as: UTF8.self) }

    package static func encode(_ status: RelayStatus) throws -> [UInt8] { Array(try JSON.line(status).utf8) }
}
