import Foundation
import Laboratory
import Synchronization

/// A program that a test started, with line-based input and output. It ends with the test.
package final class TestProcess: Sendable {
    /// The lines that the program writes to one of its streams.
    private final class Output: Sendable {
        private let written = Mutex<[String]>([])

        var lines: [String] { written.withLock { $0 } }

        /// Reads to the end of the stream, on its own thread. A `readabilityHandler` needs no thread, but one that
        /// cancels itself can cause a use after free in libdispatch on Linux, which crashes the test process.
        func read(_ handle: FileHandle) {
            Thread.detachNewThread { [self] in
                var partial: [UInt8] = []
                while case let data = handle.availableData, !data.isEmpty {
                    for byte in data {
                        if byte == UInt8(ascii: "\n") {
                            let line = String(decoding: partial, as: UTF8.self)
                            written.withLock { $0.append(line) }
                            partial.removeAll(keepingCapacity: true)
                        } else {
                            partial.append(byte)
                        }
                    }
                }
                // Foundation keeps processes that have ended, and their pipes with them.
                try? handle.close()
            }
        }
    }

    /// What the test calls it in messages.
    package let name: String

    private let isInNamespaces: Bool
    private let process = Process()
    private let standardInput: FileHandle
    private let output = Output()
    private let errors = Output()

    /// Starts `arguments[0]`, found on the PATH, with the rest as its arguments.
    package convenience init(_ name: String, _ arguments: [String]) throws {
        try self.init(name, arguments, isInNamespaces: false)
    }

    /// Starts a program with a command prefix of the laboratory, which leaves a parent process outside the namespaces.
    package convenience init(_ name: String, _ arguments: [String], entering prefix: [String]) throws {
        try self.init(name, prefix + arguments, isInNamespaces: true)
    }

    private init(_ name: String, _ arguments: [String], isInNamespaces: Bool) throws {
        self.name = name
        self.isInNamespaces = isInNamespaces
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = arguments
        let input = Pipe()
        let output = Pipe()
        let errors = Pipe()
        process.standardInput = input
        process.standardOutput = output
        process.standardError = errors
        standardInput = input.fileHandleForWriting
        try process.run()
        self.output.read(output.fileHandleForReading)
        self.errors.read(errors.fileHandleForReading)
    }

    deinit {
        kill(SIGKILL)
        try? standardInput.close()
    }

    /// The process ID of the program on this machine, or nil when it has ended.
    package var identifier: Int32? {
        guard isInNamespaces else { return isRunning ? process.processIdentifier : nil }
        var program: HostProcess?
        _ = waitUntil {
            guard isRunning else { return true }
            program = HostProcess.started(by: process.processIdentifier)
            return program != nil
        }
        return program?.pid
    }

    /// Whether it still runs.
    package var isRunning: Bool { process.isRunning }

    /// Everything it wrote to standard output.
    package var lines: [String] { output.lines }

    /// Its standard output after the first `count` lines.
    package func lines(since count: Int) -> ArraySlice<String> { output.lines.dropFirst(count) }

    /// Everything it wrote to standard error.
    package var errorLines: [String] { errors.lines }

    /// Writes a line to its standard input.
    package func write(_ line: String) throws {
        try standardInput.write(contentsOf: Data((line + "\n").utf8))
    }

    package func closeInput() throws { try standardInput.close() }

    /// Sends it a signal.
    package func kill(_ signal: Int32) {
        if let identifier { _ = Foundation.kill(identifier, signal) }
    }

    /// Kills it, and waits until it has exited.
    package func killAndWait() {
        kill(SIGKILL)
        while isRunning { usleep(5000) }
    }

    /// Asks it to terminate, and waits. After `seconds`, kills it and returns false.
    @discardableResult
    package func stop(within seconds: Double = 20) -> Bool {
        kill(SIGTERM)
        if waitUntil(within: seconds, { !isRunning }) { return true }
        killAndWait()
        return false
    }
}
