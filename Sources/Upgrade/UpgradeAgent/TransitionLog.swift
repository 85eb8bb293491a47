import Glibc
import UpgradeDriver

/// When the DC has initiated and confirmed its latest actions, from the end of Pacemaker's detail log.
///
/// The CIB has whole seconds. The log only places an action within that second, so a missing log, or one without
/// milliseconds, costs nothing but precision.
public struct TransitionLog {
    private struct Action: Hashable {
        var key: Substring
        var node: Substring
    }

    private static let path = "/var/log/pacemaker/pacemaker.log"
    private static let tailBytes = 512 << 10
    private static let linesPerKind = 1000
    /// The log has local times, and every time zone differs from UTC by a multiple of so many seconds.
    private static let zoneStep = 900.0

    /// In seconds since the full hour.
    private var initiations: [Action: [Double]] = [:]
    private var confirmations: [Action: [Double]] = [:]

    public init(_ text: String) {
        // Initiating stop operation KEY [locally] on NODE
        for (time, words) in Self.lines(with: " Initiating ", in: text) {
            let rest = Array(words.drop { $0 != "operation" }.filter { $0 != "locally" })
            if rest.count > 3 { initiations[Action(key: rest[1], node: rest[3]), default: []].append(time) }
        }
        // Transition 1 action 6 (KEY on NODE) confirmed: ok
        for (time, words) in Self.lines(with: ") confirmed: ", in: text) {
            guard let end = words.firstIndex(of: "confirmed:"), end >= 3 else { continue }
            let action = Action(key: words[end - 3].dropFirst(), node: words[end - 1].dropLast())
            confirmations[action, default: []].append(time)
        }
    }

    /// Empty if the log cannot be read.
    static func read() -> TransitionLog {
        // The directory belongs to hacluster.
        let file = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
        guard file >= 0 else { return TransitionLog("") }
        defer { close(file) }
        return withUnsafeTemporaryAllocation(byteCount: tailBytes, alignment: 1) { buffer in
            let count = pread(file, buffer.baseAddress, tailBytes, max(0, lseek(file, 0, SEEK_END) - tailBytes))
            return TransitionLog(String(decoding: buffer[..<max(0, count)], as: UTF8.self))
        }
    }

    func dating(_ operation: ResourceOperation) -> ResourceOperation {
        guard let start = operation.start else { return operation }
        let action = Action(key: "\(operation.resource)_\(operation.task.rawValue)_0", node: operation.node[...])
        var operation = operation
        operation.logged = .init(
            initiated: Self.times(initiations[action] ?? [], inSecondFrom: start).min(),
            confirmed: Self.times(confirmations[action] ?? [], inSecondFrom: start + operation.seconds).max()
        )
        return operation
    }

    private static func times(_ times: [Double], inSecondFrom start: Double) -> [Double] {
        times.map { ($0 - start).remainder(dividingBy: zoneStep) }.filter((0..<1).contains).map { start + $0 }
    }

    /// Every survey reads the log, so only the lines that matter are split into words.
    private static func lines(with marker: String, in text: String) -> [(Double, [Substring])] {
        var bytes = text.utf8CString
        var found: [String] = []
        bytes.withUnsafeMutableBufferPointer { buffer in
            var rest = buffer.baseAddress
            while let line = strsep(&rest, "\n") {
                // Only the keys of recurring monitors end otherwise.
                if strstr(line, marker) != nil, strstr(line, "_0 ") != nil { found.append(String(cString: line)) }
            }
        }
        return found.suffix(linesPerKind).compactMap { line in
            let words = line.split(separator: " ")
            return words.dropFirst(2).first.flatMap(secondsOfHour).map { ($0, words) }
        }
    }

    /// From `03:04:05.678`.
    private static func secondsOfHour(_ stamp: Substring) -> Double? {
        let fields = stamp.split(separator: ":")
        guard fields.count == 3, fields[2].contains("."), let minutes = UInt8(fields[1]) else { return nil }
        return Double(fields[2]).map { Double(minutes) * 60 + $0 }
    }
}
