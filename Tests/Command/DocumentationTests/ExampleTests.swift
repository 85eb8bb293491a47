import Testing

/// Every Swift example on these pages occurs verbatim in a source file, so it is known to compile.
@Suite struct ExampleTests {
    @Test(arguments: ["CONTRIBUTING.md", "docs/reference/swift-tests.md"]) func examplesAreCompiled(path: String) throws
    {
        let checkout = try Checkout()
        let page = try checkout.text(path)
        let sources = try checkout.writtenTexts().filter { $0.path.hasSuffix(".swift") }.map {
            Self.lines(of: $0.bytes[...])
        }
        let examples = Self.codeBlocks(of: page)
        #expect(examples.count >= 3, "\(page.path) shows no code")
        for example in examples where !sources.contains(where: { Self.occurs(example, in: $0) }) {
            let start = example.first.map { String(decoding: $0, as: UTF8.self) } ?? ""
            Issue.record(
                "\(page.path): the example that begins with \"\(start)\" stands in no source file; copy it from one"
            )
        }
    }

    /// Lines without their indentation, which differs between a page and a source file.
    private static func lines(of text: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] {
        text.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map {
            $0.drop { $0 == UInt8(ascii: " ") }
        }
    }

    /// Blocks that are indented by four spaces, without the empty lines around them.
    private static func codeBlocks(of page: TextFile) -> [[ArraySlice<UInt8>]] {
        var blocks: [[ArraySlice<UInt8>]] = []
        var block: [ArraySlice<UInt8>] = []
        for line in page.bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false) + [
            [UInt8(ascii: "#")]
        ] {
            if line.starts(with: Array("    ".utf8)) || line.isEmpty && !block.isEmpty {
                block.append(line.drop { $0 == UInt8(ascii: " ") })
            } else if !block.isEmpty {
                blocks.append(Array(block[...(block.lastIndex { !$0.isEmpty } ?? 0)]))
                block = []
            }
        }
        return blocks
    }

    private static func occurs(_ example: [ArraySlice<UInt8>], in source: [ArraySlice<UInt8>]) -> Bool {
        source.indices.contains { source[$0] == example[0] && source[$0...].starts(with: example) }
    }
}
