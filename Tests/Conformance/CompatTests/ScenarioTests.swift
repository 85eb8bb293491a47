import EngineKit
import Fixtures
import TestSupport
import Testing

@testable import Compat

@Suite struct ScenarioTests {
    private static let sample = "before start 1 # alone\n\n0.5 join 1 a g\n1 send 1 a g 40 2 100\n0.7 cut 2 0\n3 end\n"

    private func scenario(_ text: String) throws(FixtureError) -> Scenario {
        try Scenario(text: text, file: "scenario.txt", addresses: [["10.0.0.1"], ["10.0.0.2"]])
    }

    @Test(arguments: ["case kill encrypted", "case seed-17 config", "case link-failure two-links"])
    func aCaseOfCompatIsAScenario(line: String) throws {
        #expect(try scenario("# imported\n\(line)\n").compatCase?.line == line)
    }

    @Test(arguments: ["case kill", "case seeded plain", "case link-failure plain", "case kill plain\n1 end"])
    func aWrongCaseIsRefused(text: String) {
        #expect(throws: FixtureError.self) { try scenario(text) }
    }

    @Test func aFileWithCRLFMeansTheSame() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write("scenario.txt", Self.sample.replacing("\n", with: "\r\n"))
        let (read, expected) = (try scenario(LibraryFile.text(path)), try scenario(Self.sample))
        #expect(read.setup == expected.setup)
        #expect(read.events.map(\.action) == expected.events.map(\.action))
        withExtendedLifetime(folder) {}
    }

    @Test func eventsAreOrderedByTime() throws {
        let read = try scenario(Self.sample)
        let client = Scenario.Client(node: 1, name: "a")
        let send = Scenario.Action.send(client, group: "g", count: 1, bytes: 40)
        #expect(read.setup == [.start(1, configVersion: nil)])
        #expect(read.events.map(\.action) == [.join(client, group: "g"), .cut(2, link: 0), send, send, .end])
        #expect(read.events[3].time == .milliseconds(1100))
    }

    @Test(arguments: [
        ("1 kill 3", "a node from 1 to 2"), ("1 cut 1 1", "a link from 0 to 0"), ("nan end", "a time"),
        ("1 explode", "unknown"), ("1 heal now", "too many words"), ("before kill 1", "only `start`"),
        ("1 send 1 a g 1000000 9999", "a count from 1 to 16"), ("1 partition 1 2", "other partition"),
        ("1 heal", "has no `end`"),
    ])
    func aWrongLineIsRefused(_ line: String, _ reason: String) {
        let error = #expect(throws: FixtureError.self) { try scenario(line) }
        #expect(error?.reason.contains(reason) == true)
    }

    @Test func aDamagedScenarioIsRefusedOrEnds() {
        let original: [String] = Self.sample.split(separator: " ").map(String.init)
        let words: [String] = original + ["-1", "9223372036854775807", "1e400", "\n"]
        for seed in 0..<500 as Range<UInt64> {
            var random = RandomSource(seed: seed)
            var damaged = original
            for index in damaged.indices where random.next() % 8 == 0 {
                damaged[index] = words[Int.random(in: words.indices, using: &random)]
            }
            let text = damaged.joined(separator: " ")
            #expect((try? scenario(text))?.events.contains { $0.action == .end } != false)
        }
    }

    @Test func theFixturesOfCorosync2And3CanBeRecordedAgain() throws {
        let fixtures = try FixtureCatalogue(directory: "\(TestSupport.folder)/..")
            .fixtures(matching: ["corosync-2/", "corosync-3/"])
        // Those had a member that is no corosync.
        for fixture in fixtures where !fixture.name.contains("foreign") { _ = try FixtureRecording(of: fixture) }
    }
}
