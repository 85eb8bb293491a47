import Testing
import WireFormat

@Suite struct FNVTests {
    /// The test vectors of the algorithm's specification (draft-eastlake-fnv).
    @Test func thePublishedValuesHold() {
        let texts = ["", "a", "foobar"]
        #expect(texts.map { FNV32.of($0.utf8) } == [0x811C_9DC5, 0xE40C_292C, 0xBF9C_F968])
        #expect(
            texts.map { FNV64.of($0.utf8) } == [0xCBF2_9CE4_8422_2325, 0xAF63_DC4C_8601_EC8C, 0x8594_4171_F739_67E8]
        )
    }
}
