import CLinuxNet
import EngineKit
import Glibc
import LinuxRuntime
import UpgradeAgent
import UpgradeDriver
import UpgradeModel

/// One run of ssh. Whatever the other end prints, or fails to read, memory and time stay bounded.
final class AgentConnection {
    /// The other end has given no sign of life. It may still answer.
    struct Silence: Error {}

    private static let keptErrorBytes = 2000
    private static let signOfLife = Interval.seconds(10)

    private let process: ChildProcess
    /// The reading end of its standard error; negative once that has ended.
    private var errors: Int32 = -1
    private var errorTail: [UInt8] = []
    private var errorCount = 0
    private var output = AgentOutput()
    /// Whether the output is for `drain`, and has no messages.
    var isRaw = false
    private var rawOutput: [UInt8] = []
    private var hasEnded = false
    private var heardAt = MonotonicClock.now()
    private var buffer = [UInt8](repeating: 0, count: 65_536)

    init(_ executable: String, _ arguments: [String]) throws {
        var reading: Int32 = -1
        var writing: Int32 = -1
        try SystemCallError.check(linuxnet_pipe(&reading, &writing), "create a pipe")
        defer { close(writing) }
        do {
            let errors = ChildProcess.Stream.file("/proc/self/fd/\(writing)")
            process = try ChildProcess(executable, arguments, input: .pipe, output: .pipe, error: errors)
        } catch {
            close(reading)
            throw error
        }
        errors = reading
        for descriptor in [errors, input] { _ = fcntl(descriptor, F_SETFL, O_NONBLOCK) }
    }

    /// The agent ends when its input does, and completes its step first.
    deinit {
        process.closeInput()
        process.send(signal: SIGTERM)
        if errors >= 0 { close(errors) }
    }

    var isOpen: Bool { !hasEnded && process.exitStatus() == nil }

    private var input: Int32 { process.input?.descriptor.number ?? -1 }

    /// Returns early if the other end has gone. `receive` then shows why.
    func send(_ bytes: UnsafeRawBufferPointer, until deadline: Instant) throws {
        var offset = 0
        while offset < bytes.count, !hasEnded {
            let count = write(input, bytes.baseAddress?.advanced(by: offset), bytes.count - offset)
            guard count >= 0 || errno == EAGAIN || errno == EINTR else { return }
            if count > 0 { offset += count } else { try wait(toWrite: true, until: deadline) }
        }
    }

    /// Nil when the output has ended. About once a second, `progress` gets the time without any output, and the
    /// command that the node has named. Throws `Silence` once that time has reached `silenceLimit`, which may change
    /// during the wait.
    func receive(
        until deadline: Instant,
        silenceLimit: @autoclosure () -> Interval? = nil,
        progress: (Interval, String?) -> Void = { _, _ in }
    ) throws -> AgentOutput.Message? {
        defer { errorCount = 0 }
        heardAt = MonotonicClock.now()
        while true {
            if let message = output.next() { return message }
            guard !hasEnded else { return nil }
            progress(MonotonicClock.now() - heardAt, output.activity)
            try wait(toWrite: false, until: deadline)
            if let silenceLimit = silenceLimit(), !hasEnded, MonotonicClock.now() - heardAt >= silenceLimit {
                throw Silence()
            }
        }
    }

    /// Ends the input, passes all output to `receive`, and returns the exit status.
    func drain(until deadline: Instant, receive: ([UInt8]) throws -> Void) throws -> Int32 {
        process.closeInput()
        while true {
            try receive(rawOutput)
            rawOutput = []
            if hasEnded {
                if let status = process.exitStatus() { return status }
                usleep(10_000)
            }
            try wait(toWrite: false, until: deadline)
        }
    }

    /// The last lines that ssh, sudo or the shell has printed as errors.
    func lastError() -> String? {
        // ssh closes its output before it prints why.
        for _ in 0..<50 where errors >= 0 {
            if !readErrors() { usleep(10_000) }
        }
        let lines = String(decoding: errorTail, as: UTF8.self).split(whereSeparator: \.isNewline)
        return lines.isEmpty ? nil : String(lines.suffix(2).joined(separator: " ").suffix(300))
    }

    private func wait(toWrite: Bool, until deadline: Instant) throws {
        guard MonotonicClock.now() < deadline else {
            // A node that gives signs of life is not lost.
            if let command = output.activity, MonotonicClock.now() - heardAt < Self.signOfLife {
                let name = ActivityLog.name(of: command)
                let text = "\(name) has not ended in time: check the node's load, or raise --query-timeout"
                throw DriverFinding(Problem(.unknown, text))
            }
            throw DriverFinding(.unreachable, "did not answer over ssh in time: check the node")
        }
        var descriptors = [
            pollfd(fd: process.output?.descriptor.number ?? -1, events: Int16(POLLIN), revents: 0),
            pollfd(fd: errors, events: Int16(POLLIN), revents: 0),
            pollfd(fd: toWrite ? input : -1, events: Int16(POLLOUT), revents: 0),
        ]
        poll(&descriptors, nfds_t(descriptors.count), 1000)
        if descriptors[1].revents != 0, readErrors(), errorCount > AgentOutput.noiseLimit {
            throw DriverFinding(
                .stepFailed,
                "it keeps printing errors (\(lastError() ?? "")): check the user's login scripts"
            )
        }
        let count = read(descriptors[0].fd, &buffer, buffer.count)
        hasEnded = count == 0
        guard count > 0 else { return }
        guard rawOutput.count <= AgentOutput.noiseLimit else {
            throw DriverFinding(.stepFailed, "it keeps printing: check the user's login scripts")
        }
        try buffer[..<count].withUnsafeBytes { if isRaw { rawOutput += $0 } else { try output.append($0) } }
        heardAt = MonotonicClock.now()
    }

    /// Returns whether there were any.
    private func readErrors() -> Bool {
        let count = read(errors, &buffer, buffer.count)
        if count == 0 {
            close(errors)
            errors = -1
        }
        guard count > 0 else { return false }
        errorCount += count
        errorTail = Array((errorTail + buffer[..<count]).suffix(Self.keptErrorBytes))
        return true
    }
}
