import EngineKit
import LinuxRuntime

/// Writes reports to a descriptor, many lines at once. The member does not wait for their reader unless very many are unread.
final class ReportOutput {
    private let output: BackgroundOutput
    private let asJSON: Bool
    private var pending: [UInt8] = []

    /// Unread bytes from which on the member waits: none of them may be lost.
    private static let limit = 64 << 20
    /// How long the end of the process waits for a reader.
    private static let patience = Interval.seconds(60)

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

    /// Writes what was added. A reader that has gone is no error: the member still has to leave in order.
    func flush() {
        guard !pending.isEmpty else { return }
        output.write(pending)
        pending.removeAll(keepingCapacity: true)
    }

    /// Writes everything before the process ends.
    func finish() {
        flush()
        output.finish(within: Self.patience)
    }
}
