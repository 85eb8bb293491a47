import EngineKit
import LinuxRuntime

/// Writes reports to a descriptor in batches. The member blocks on the reader only if the backlog is very large.
final class ReportOutput {
    private let output: BackgroundOutput
    private let asJSON: Bool
    private var pending: [UInt8] = []

    /// The backlog in bytes at which the member blocks, because no report may be lost.
    private static let limit = 64 << 20
    /// How long the process waits for the reader when it exits.
    private static let shutdownTimeout = Interval.seconds(60)

    /// Writes to `descriptor`, as JSON lines or as text.
    init(descriptor: Int32, asJSON: Bool) {
        output = BackgroundOutput(to: descriptor, limit: Self.limit, whenFull: .waits)
        self.asJSON = asJSON
    }

    /// Adds a line.
    func report(_ report: NodeReport) {
        pending += Array((asJSON ? report.json(time: WallClock.now()) : report.line).utf8)
        pending.append(UInt8(ascii: "\n"))
    }

    /// Writes the added lines. A reader that has gone is not an error: the member must still leave cleanly.
    func flush() {
        guard !pending.isEmpty else { return }
        output.write(pending)
        pending.removeAll(keepingCapacity: true)
    }

    /// Flushes the output before the process exits.
    func finish() {
        flush()
        output.finish(within: Self.shutdownTimeout)
    }
}
