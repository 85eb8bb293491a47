import Configuration
import EngineKit
import Glibc

/// Runs one of the node's own tools, which match its daemons as a static executable cannot.
package enum ClusterTool {
    /// Why there is no answer.
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    private static let outputLimit = 16 << 20

    /// The output of the tool `name`, if it succeeds within `timeout`.
    package static func output(of name: String, _ arguments: [String], timeout: Interval) throws(Failure) -> String {
        let searchPath = getenv("PATH").map { String(cString: $0) } ?? ""
        let directories: [Substring] = "\(searchPath):/usr/sbin:/sbin".split(separator: ":")
        guard let path = directories.filter({ $0.hasPrefix("/") }).map({ "\($0)/\(name)" }).first(where: ConfigurationFile.isExecutable)
        else { throw Failure(description: "\(name) is not installed") }
        let child: ChildProcess
        do { child = try ChildProcess(path, arguments, output: .pipe, error: .null) } catch { throw Failure(description: "\(error)") }
        let deadline = MonotonicClock.now() + timeout
        var (output, buffer) = ([UInt8](), [UInt8](repeating: 0, count: 65_536))
        while MonotonicClock.now() < deadline, output.count < outputLimit, let pipe = child.output {
            let count = read(pipe.descriptor.number, &buffer, buffer.count)
            if count > 0 {
                output += buffer[..<count]
            } else if count == 0, let status = child.exitStatus() {
                guard status == 0 else { throw Failure(description: "\(name) failed with exit status \(status)") }
                return String(decoding: output, as: UTF8.self)
            } else {
                usleep(5000)
            }
        }
        throw Failure(description: "\(name) did not finish within \(timeout)")
    }
}
