import DaemonQueries
import EngineKit
import Glibc
import LinuxRuntime
import Synchronization
import UpgradeModel

/// Asks the corosync of this host for its members and its quorum, on a separate thread. Neither a ping nor an open
/// port shows those.
final class CorosyncWatch: Sendable {
    struct Answer: Sendable, Equatable {
        /// By member.
        var votes: [UInt32: UInt32]
        var isQuorate: Bool

        var members: Set<UInt32> { Set(votes.keys) }

        /// Reads the output of `corosync-quorumtool -s -i`.
        init?(quorumtool: String) {
            let provider = "quorum.provider (str) = corosync_votequorum"
            guard let state = try? CorosyncState(cmap: provider, quorumtool: quorumtool) else { return nil }
            votes = Dictionary(state.members.map { ($0.id, $0.votes) }, uniquingKeysWith: min)
            isQuorate = state.quorum?.isQuorate == true
        }
    }

    private let latest = Mutex<(answer: Answer, time: Instant)?>(nil)

    private static let pauseSeconds: UInt32 = 1
    /// An answer outlasts one query that fails, as it may while a ring forms.
    private static let lifetime = Interval.seconds(3)

    /// The thread lasts as long as the process.
    init() throws(SystemCallError) {
        try BackgroundThread.start { [self] in
            while true {
                let deadline = MonotonicClock.now() + Self.lifetime
                // Its exit status reports quorum, not success.
                let output = try? ClusterTool.run("corosync-quorumtool", ["-s", "-i"], until: deadline).output
                if let answer = output.flatMap({ Answer(quorumtool: $0) }) {
                    latest.withLock { $0 = (answer, MonotonicClock.now()) }
                }
                sleep(Self.pauseSeconds)
            }
        }
    }

    /// Nil if corosync does not answer.
    func answer(at now: Instant) -> Answer? {
        latest.withLock { $0 }.flatMap { now - $0.time <= Self.lifetime ? $0.answer : nil }
    }
}
