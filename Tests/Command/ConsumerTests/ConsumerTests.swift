import Foundation
import TestSupport
import Testing

/// The examples in Tests/Consumer are the libraries' promise. Building this suite compiles them.
@Suite(.slow) struct ConsumerTests {
    @Test func theExamplesRun() throws {
        let process = Process()
        let runner = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        process.executableURL = URL(filePath: runner).deletingLastPathComponent().appending(path: "Consumer")
        let output = Pipe()
        process.standardOutput = output
        try process.run()
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        #expect(process.terminationStatus == 0, "\(text)")
        #expect(text.hasPrefix("ok "))
    }
}
