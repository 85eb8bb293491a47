import Foundation
import Testing

@testable import LinuxRuntime

@Suite struct LineInputTests {
    /// The lines read from `bytes`, which are written in chunks that fit a pipe.
    private func lines(of bytes: [UInt8], _ input: inout LineInput) throws -> [String] {
        let pipe = Pipe()
        var lines: [String] = []
        var rest = bytes[...]
        while !rest.isEmpty {
            let part = rest.prefix(32_768)
            try pipe.fileHandleForWriting.write(contentsOf: part)
            rest.removeFirst(part.count)
            lines += input.read(from: pipe.fileHandleForReading.fileDescriptor)
        }
        try pipe.fileHandleForWriting.close()
        while !input.isAtEnd { lines += input.read(from: pipe.fileHandleForReading.fileDescriptor) }
        return lines
    }

    @Test func linesComeWhole() throws {
        let long = String(repeating: "x", count: 100_000)
        var input = LineInput()
        #expect(try lines(of: Array("one\n\n\(long)\nlast".utf8), &input) == ["one", "", long, "last"])
        #expect(input.takeDropped() == 0)
    }

    /// The tail of an overlong line must be dropped too, because it could be taken for a command.
    @Test(arguments: [1, 40_000]) func aLineThatIsTooLongIsLeftOutWhole(_ excess: Int) throws {
        let long = String(repeating: "x", count: LineInput.limit + excess) + " quit"
        var input = LineInput()
        #expect(try lines(of: Array("one\n\(long)\ntwo\n\(long)".utf8), &input) == ["one", "two"])
        #expect(input.takeDropped() == 2)
        #expect(input.takeDropped() == 0)
    }
}
