import ClusterTransport
import DaemonQueries
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import Reporting

/// The timeouts of the running corosync, which `corosync-cmapctl` can change without an edit of any file.
///
/// The guard asks for them, because the relay runs no tools. It leaves them in a file for the relay, which must first
/// beat faster, and then publishes the new limits with its heartbeat.
enum RunningTimeouts {
    private static let keys = ["runtime.config.totem.token", "runtime.config.totem.consensus"]
    private static let pollSeconds: UInt32 = 1
    private static let toolTimeout = Interval.seconds(5)
    /// corosync answers nobody while it starts or forms a ring.
    private static let failuresBeforeNotice = 10

    private static var path: String { "\(RuntimeDirectory.ofThisBoot)/relay-running-timeouts.json" }

    /// Nil if no guard has read them.
    static var published: SavedRelay.Timeouts? {
        (try? JSON.read(SavedRelay.Timeouts.self, from: SmallFile.read(path))).flatMap { $0.isPlausible ? $0 : nil }
    }

    /// Publishes them from another thread, until the process ends.
    static func follow(heartbeatAt heartbeatPath: String, logger: Logger) throws(SystemCallError) {
        try BackgroundThread.start {
            guard let heartbeat = try? Heartbeat(path: heartbeatPath) else { return }
            var failures = 0
            while true {
                do {
                    try update(heartbeat)
                    failures = 0
                } catch {
                    failures += 1
                    if failures == failuresBeforeNotice {
                        logger.notice("corosync's running timeouts are unknown, so those of its files count: \(error)")
                    }
                }
                sleep(pollSeconds)
            }
        }
    }

    private static func update(_ heartbeat: Heartbeat) throws {
        guard heartbeat.timeouts != nil, let daemon = heartbeat.details?.daemon, PortWatch(daemon).isTaken else {
            // The next corosync starts with the values in its file.
            unlink(path)
            return
        }
        let output = try ClusterTool.output(of: "corosync-cmapctl", ["-g"] + keys, timeout: toolTimeout)
        guard let timeouts = timeouts(in: output) else { throw ClusterTool.Failure("corosync-cmapctl printed none") }
        if timeouts != published { try SmallFile.replace(path, with: Array(try JSON.line(timeouts).utf8)) }
    }

    static func timeouts(in output: String) -> SavedRelay.Timeouts? {
        let printed = CmapKeys(output).values
        let values = keys.compactMap { printed[$0].flatMap { UInt32($0) } }.filter { $0 > 0 }
        guard values.count == keys.count else { return nil }
        return SavedRelay.Timeouts(token: .milliseconds(Int64(values[0])), consensus: .milliseconds(Int64(values[1])))
    }
}
