import Testing

@Suite struct SuiteListTests {
    /// Plain `make test` leaves a long suite out, so CI runs it only if the Makefile names it.
    @Test func theMakefileNamesEveryLongSuite() throws {
        let checkout = try Checkout()
        let declared = try names(in: checkout.text("Package.swift"), after: "let longSuites: Set = [", before: "]")
        let listed = try names(in: checkout.text("Makefile"), after: "\nENGINES :=", before: "\n\n")
        #expect(declared.count > 1)
        #expect(declared.subtracting(listed) == [])
    }

    private func names(in file: TextFile, after start: String, before end: String) throws -> Set<Substring> {
        let place = try #require(file.places(of: start).first)
        let passage = file.excerpt(from: place + start.utf8.count, count: 2000).split(separator: end)[0]
        return Set(passage.split { !$0.isLetter })
    }
}
