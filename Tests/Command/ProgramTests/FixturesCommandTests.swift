import Testing

@Suite struct FixturesCommandTests {
    @Test(arguments: [
        (["--capture", "missing.pcap"], 2), (["--capture", "token.pcap", "--key", "missing.key"], 2),
        (["--capture", "token.pcap"], 1),
    ])
    func anUnreadableFileIsNoChangeOfTheWire(options: [String], status: Int) throws {
        let command = ["fixtures", "verify", "--library", "../..", "corosync-3/3.1.7-udpu-form"]
        let result = try DecodeArgumentTests.run(command + options)
        #expect(Int(result.status) == status)
        #expect(result.output.hasPrefix("FAIL"))
    }
}
