import Foundation

/// Seconds after which a test gives up on something that has to happen. Only a test that fails waits this long, so the
/// limit is far beyond what a loaded machine needs.
package let testTimeout = 120.0

/// Polls `condition` every few milliseconds until it holds. Returns false if it does not within `seconds`.
package func waitUntil(within seconds: Double = testTimeout, _ condition: () throws -> Bool) rethrows -> Bool {
    let deadline = ContinuousClock.now + .milliseconds(Int64(seconds * 1000))
    while true {
        if try condition() { return true }
        guard ContinuousClock.now < deadline else { return false }
        usleep(20_000)
    }
}

/// A command that failed.
package struct CommandError: Error, CustomStringConvertible {
    package var description: String

    package init(description: String) { self.description = description }
}

/// Runs a command to its end and returns its output. It also waits for any process that the command leaves behind.
@discardableResult
package func run(_ arguments: [String], mayFail: Bool = false) throws -> String {
    let process = Process()
    process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
    process.arguments = arguments
    let output = Pipe()
    process.standardOutput = output
    process.standardError = output
    process.standardInput = FileHandle.nullDevice
    try process.run()
    let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    try? output.fileHandleForReading.close()
    process.waitUntilExit()
    guard process.terminationStatus == 0 || mayFail else {
        throw CommandError(
            description: "`\(arguments.joined(separator: " "))` exited with \(process.terminationStatus): \(text)"
        )
    }
    return text
}

/// The paths of the shared libraries that a program of this machine loads, the dynamic loader included. Empty for a
/// static program.
package func sharedLibraries(of program: String) -> [String] {
    let words = ((try? run(["ldd", program])) ?? "").split(whereSeparator: \.isWhitespace)
    return words.filter { $0.hasPrefix("/") }.map(String.init)
}
