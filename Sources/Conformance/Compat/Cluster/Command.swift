import Glibc
import LinuxRuntime

/// Programs of this machine and of its hosts.
enum Command {
    /// Starts a program, which is looked up in the system's directories whatever the caller's PATH is.
    static func start(
        _ arguments: [String],
        input: ChildProcess.Stream = .null,
        output: ChildProcess.Stream,
        error: ChildProcess.Stream
    )
        throws -> ChildProcess
    {
        let path = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        return try ChildProcess("/usr/bin/env", [path] + arguments, input: input, output: output, error: error)
    }

    /// Runs a program to its end. After `timeout` it gets SIGTERM, which the status then shows.
    static func run(_ arguments: [String], timeout: Duration = .seconds(60)) throws -> (status: Int32, lines: [String])
    {
        let child = try start(arguments, output: .pipe, error: .output)
        let deadline = ContinuousClock.now + timeout
        var reader = LineReader()
        var lines: [String] = []
        while true {
            let status = child.exitStatus()
            lines += reader.lines(from: child).prefix(max(0, 10_000 - lines.count))
            if let status { return (status, lines) }
            if ContinuousClock.now > deadline {
                child.send(signal: ContinuousClock.now > deadline + .seconds(10) ? SIGKILL : SIGTERM)
            }
            usleep(15_000)
        }
    }

    /// Runs a program that sets the laboratory up, and must succeed. Returns its output.
    @discardableResult
    static func require(_ arguments: [String], to purpose: String) throws -> [String] {
        let answer = try run(arguments)
        guard answer.status == 0 else {
            throw RunFailure(.laboratory, "cannot \(purpose): \(answer.lines.joined(separator: "; "))")
        }
        return answer.lines
    }
}

/// Splits the output of a child, or a growing file, into lines, without waiting for it.
struct LineReader {
    private var partial: [UInt8] = []

    mutating func lines(from child: ChildProcess) -> [String] {
        guard let pipe = child.output?.descriptor.number else { return [] }
        return lines(from: pipe)
    }

    mutating func lines(from descriptor: Int32) -> [String] {
        var lines: [String] = []
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 65536) { buffer in
            guard var start = buffer.baseAddress else { return }
            let end = start + max(0, read(descriptor, start, buffer.count))
            while start < end {
                let newline = memchr(start, 10, end - start)?.assumingMemoryBound(to: UInt8.self)
                // The fields that matter precede the text of a message, which can be long.
                partial += UnsafeBufferPointer(
                    start: start,
                    count: min((newline ?? end) - start, max(0, 1024 - partial.count))
                )
                guard let newline else { break }
                lines.append(String(decoding: partial, as: UTF8.self))
                partial = []
                start = newline + 1
            }
        }
        return lines
    }
}
