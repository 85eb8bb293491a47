import RingbridgeTesting
import Testing

// docs/reference/swift-tests.md shows these.

@Test func aKernelSendsHellos() throws {
    let hellos = try Capture("captures/cman/02-join3-k.pcap.gz").packets(matching: "cman.hello")
    let last = try #require(hellos.last)
    #expect(try last["cman.members"] == 3)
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
