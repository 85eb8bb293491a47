import RingbridgeTesting
import Testing

// docs/reference/swift-tests.md shows these.

@Test func aKernelSendsHellos() throws {
    let hellos = try Capture("captures/cman/02-join3-k.pcap.gz").packets(matching: "cman.hello")
    let members = try #require(hellos.last).number("cman.members")
    #expect(members == 3)
}

@Test func aTransitionHasItsReason() throws {
    let starts = try FixtureLibrary.bundled.capture(of: "02-join3-k").packets(matching: "cman.starttrans")
    let reason = try #require(starts.first)["cman.reason"]
    #expect(reason == "NEWNODE")
}

@Test func myParserReadsEveryToken() throws {
    func tokenSeq(of bytes: [UInt8]) -> UInt32 { bytes[31..<35].reversed().reduce(0) { $0 << 8 | UInt32($1) } }

    let capture = try FixtureLibrary.bundled.capture(of: "3.1.7-knet-aes256-sha256-form")
    let tokens = try capture.packets(matching: "totem.token")
    #expect(!tokens.isEmpty)
    for token in tokens {
        let bytes = try #require(token.plaintext)
        let expected = try token.number("totem.token_seq", as: UInt32.self)
        #expect(tokenSeq(of: bytes) == expected, "\(token)")
    }
}

@Test func aChangedBuildFailsTheFixture() throws {
    let capture = Capture("Tests/Captures/stop-changed.pcap.gz")
    let report = try FixtureLibrary.bundled.verify("3.1.7-knet-stop", against: capture)
    #expect(report.verdict == .bad, "\(report)")
}

@Test func everyMessageCrosses() throws {
    let key = "captures/bridge/kernel-messages.key"
    let report = try Capture("captures/bridge/kernel-messages.pcap.gz", keys: [key]).crossing()
    #expect(report.verdict == .good, "\(report)")
}
