import TestSupport
import Testing

@Suite struct TestSampleTests {
    @Test(arguments: [1, 2, 10, 11, 12, 100]) func consecutiveSamplesCoverAllCasesAndNoneIsEmpty(count: Int) {
        let samples = (0..<TestSample.parts).map { Array(TestSample.part(16_000_000 + $0).choose(from: 0..<count)) }
        #expect(Set(samples.joined()) == Set(0..<count))
        #expect(samples.allSatisfy { (1...count / TestSample.parts + 1).contains($0.count) })
        #expect(TestSample.all.choose(from: 0..<count).elementsEqual(0..<count))
    }

    @Test func casesMayBeEndlessOrAbsent() {
        #expect(Array(TestSample.part(13).choose(from: 0...).prefix(3)) == [2, 13, 24])
        #expect(Array(TestSample.part(13).choose(from: 0..<0)).isEmpty)
    }

    @Test func aMistypedValueDoesNotSkipTheSlowTests() {
        #expect(["", "all", "7", "ALL", "-1"].map { TestSample($0) } == [.quick, .all, .part(7), nil, nil])
    }
}
