import Glibc
import LinuxRuntime

/// Runs a `ringbridge node` process, sends it commands and collects its output. For the demonstration and for tests.
package final class NodeClient {
    package let process: ChildProcess
    /// Every line that it wrote so far.
    package private(set) var lines: [String] = []
    private var input = LineInput()

    /// Starts `ringbridge node` with `arguments`, and appends its log to the file `log`.
    package init(executable: String, arguments: [String], log: String) throws(SystemCallError) {
        process = try ChildProcess(executable, arguments, input: .pipe, output: .pipe, error: .file(log))
    }

    /// Writes a command. False when the process no longer reads.
    @discardableResult
    package func send(_ command: String) -> Bool {
        guard let number = process.input?.descriptor.number else { return false }
        var rest = Array((command + "\n").utf8)[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { write(number, $0.baseAddress, $0.count) }
            if count > 0 {
                rest = rest.dropFirst(count)
            } else if errno != EINTR {
                return false
            }
        }
        return true
    }

    /// Reads the available output without blocking.
    package func poll() {
        guard let number = process.output?.descriptor.number else { return }
        var entry = pollfd(fd: number, events: Int16(POLLIN), revents: 0)
        while !input.isAtEnd, Glibc.poll(&entry, 1, 0) > 0 { lines += input.read(from: number) }
    }
}
