import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

@Suite struct WordingTests {
    @Test(
        arguments: [
            (0, "0 us"), (85_400, "85 us"), (2_345_000, "2.3 ms"), (240_000_000, "240 ms"), (1_949_000_000, "1.9 s"),
            (61_000_000_000, "61 s"),
            (-900_000_000, "-900 ms"),
        ] as [(Int64, String)]
    )
    func durations(_ nanoseconds: Int64, _ text: String) {
        #expect(Wording.duration(nanoseconds) == text)
    }

    /// Names from packets cannot inject terminal escape sequences.
    @Test func foreignText() {
        #expect(Wording.text(Array("a\u{1B}[2Jb".utf8)) == "a\\x1b[2Jb")
    }
}
