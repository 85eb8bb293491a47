import EngineKit
import Glibc
import Testing

@testable import LinuxRuntime

/// The reader of the log, or of a member's events, may stall.
@Suite struct BackgroundOutputTests {
    private final class Pipe {
        let reading: Int32
        let writing: Int32

        init() throws {
            var ends: [Int32] = [0, 0]
            try #require(pipe(&ends) == 0)
            (reading, writing) = (ends[0], ends[1])
        }

        /// Everything that `output` has to write.
        func drain(_ output: BackgroundOutput) -> String {
            var all: [UInt8] = []
            var buffer = [UInt8](repeating: 0, count: 65_536)
            var watched = pollfd(fd: reading, events: Int16(POLLIN), revents: 0)
            // The bound only serves to fail instead of hanging.
            let end = MonotonicClock.now() + .seconds(60)
            while MonotonicClock.now() < end {
                let isFinished = output.finish(within: .zero)
                guard poll(&watched, 1, isFinished ? 0 : 10) > 0 else {
                    if isFinished { break }
                    continue
                }
                let count = read(reading, &buffer, buffer.count)
                guard count > 0 else { break }
                all += buffer[..<count]
            }
            return String(decoding: all, as: UTF8.self)
        }
    }

    @Test func aBlockedReaderStopsNobody() throws {
        let pipe = try Pipe()
        let output = BackgroundOutput(to: pipe.writing, limit: 200_000, whenFull: .loses)
        // Nothing is read until the loop has ended, so an output that blocked would hang here.
        for number in 0..<20_000 { output.write(Array("line \(number) \(String(repeating: "x", count: 60))\n".utf8)) }
        #expect(!output.finish(within: .milliseconds(20)), "nobody has read anything")
        let text = pipe.drain(output)
        #expect(text.hasPrefix("line 0 "))
        #expect(text.contains("lines are missing here"))
        // What is written afterwards comes through.
        output.write(Array("the end\n".utf8))
        #expect(pipe.drain(output).hasSuffix("the end\n"))
    }

    @Test func nothingIsLostWhereThatIsWanted() throws {
        let pipe = try Pipe()
        let output = BackgroundOutput(to: pipe.writing, limit: 1 << 20, whenFull: .waits)
        let lines = (0..<5000).map { "line \($0)\n" }
        for line in lines { output.write(Array(line.utf8)) }
        #expect(pipe.drain(output) == lines.joined())
        #expect(output.finish(within: .zero))
    }
}
