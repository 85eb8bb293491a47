import EngineKit
import Glibc

/// Runs the node's own cluster tools, which match its daemons' versions as a static executable cannot.
package enum ClusterTool {
    /// A tool's exit status and output.
    package struct Answer: Sendable {
        package var status: Int32
        package var output: String

        package init(status: Int32, output: String) {
            self.status = status
            self.output = output
        }
    }

    /// The tool could not be run to completion.
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
        /// Whether the node has no such tool.
        package let isMissing: Bool

        package init(_ description: String, isMissing: Bool = false) {
            self.description = description
            self.isMissing = isMissing
        }
    }

    /// Where the tool `name` is installed. Relative directories in PATH do not count.
    package static func path(of name: String) -> String? {
        let searchPath = getenv("PATH").map { String(cString: $0) } ?? ""
        let directories = "\(searchPath):/usr/sbin:/sbin".split(separator: ":").filter { $0.hasPrefix("/") }
        return directories.map { "\($0)/\(name)" }.first(where: FilePaths.isExecutable)
    }

    /// Runs the tool `name`, and kills it at `deadline` or when it has printed more than `limit` bytes. `withErrors`
    /// includes its standard error in the output.
    package static func run(
        _ name: String,
        _ arguments: [String],
        withErrors: Bool = false,
        limit: Int = 64 << 20,
        until deadline: Instant
    ) throws(Failure) -> Answer {
        guard let path = path(of: name) else { throw Failure("\(name) is not installed", isMissing: true) }
        let child: ChildProcess
        do { child = try ChildProcess(path, arguments, output: .pipe, error: withErrors ? .output : .null) } catch {
            throw Failure("\(error)")
        }
        defer { end(child) }
        var output = [UInt8]()
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while MonotonicClock.now() < deadline, let pipe = child.output {
            var waiting = pollfd(fd: pipe.descriptor.number, events: Int16(POLLIN), revents: 0)
            poll(&waiting, 1, Int32(clamping: max(1, (deadline - MonotonicClock.now()).milliseconds)))
            let count = read(waiting.fd, &buffer, buffer.count)
            if count > 0 {
                output += buffer[..<count]
                guard output.count <= limit else { throw Failure("\(name) printed more than \(limit) bytes") }
            } else if count == 0 {
                if let status = child.exitStatus() {
                    return Answer(status: status, output: String(decoding: output, as: UTF8.self))
                }
                usleep(1000)
            }
        }
        throw Failure("\(name) did not answer in time")
    }

    /// Kills the tool's process group. A tool that hangs in the kernel does not die at once, so it is reaped in the
    /// background.
    private static func end(_ child: ChildProcess) {
        guard child.exitStatus() == nil else { return }
        let id = child.processID
        kill(-id, SIGKILL)
        child.isDetached = (try? BackgroundThread.start { waitpid(id, nil, 0) }) != nil
    }

    /// The output of the tool `name`, if it succeeds within `timeout`.
    package static func output(of name: String, _ arguments: [String], timeout: Interval) throws(Failure) -> String {
        let answer = try run(name, arguments, until: MonotonicClock.now() + timeout)
        guard answer.status == 0 else { throw Failure("\(name) failed with exit status \(answer.status)") }
        return answer.output
    }
}
