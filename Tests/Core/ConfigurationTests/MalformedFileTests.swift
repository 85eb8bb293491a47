import EngineKit
import Reporting
import TestSupport
import Testing
import TotemNode
import TotemWire
import YAMLReading

@testable import Configuration

/// A malformed file is reported as the kind of file that it was meant to be, with the likely cause.
@Suite struct MalformedFileTests {
    private static let sample = CorosyncConfTests.sample

    private func message(_ text: String, _ read: (String) throws -> Void) throws -> String {
        let directory = try TemporaryFolder()
        let path = try directory.write("file", text)
        return withExtendedLifetime(directory) {
            #expect(throws: ConfigurationError.self) { try read(path) }?.description ?? ""
        }
    }

    @Test(arguments: SampleFiles.corosyncMistakes)
    func aCorosyncConfIsNeverReportedAsYAML(_ old: String, _ new: String, _ part: String) throws {
        let text = Self.sample.replacing(old, with: new)
        let node = try message(text) { _ = try NodeConfiguration(contentsOf: $0, name: "seven") }
        #expect(node.contains(part) && !node.contains("YAML"), "\(node)")
    }

    @Test(arguments: [
        ("a:\n\tb: 1\n", 2, "indent with spaces"), ("a:\n  b: 1\n\tc: 2\n", 3, "indent with spaces"),
        ("a:\n\u{A0}\u{A0}b: 1\n", 2, "plain space"), ("a:\u{A0}1\n", 1, "plain space"),
    ])
    func namesBlanksThatYAMLDoesNotAllow(_ text: String, _ line: Int, _ remedy: String) {
        let error = #expect(throws: ConfigurationError.self) { try YAMLSection(text: text, file: "bridge.yaml") }
        #expect(error?.place.line == line && error?.remedy.contains(remedy) == true, "\(String(describing: error))")
    }

    @Test(arguments: [("TRUE", true), ("True", true), ("FALSE", false), ("No", false)]) func readsFlagsInAnyCase(
        _ text: String,
        _ value: Bool
    ) throws {
        #expect(
            try YAMLSection(text: "totem: { a: 1 }\nflag: \(text) #\u{A0}comment", file: "bridge.yaml").flag("flag")
                == value
        )
    }

    @Test func countsTheFaultsThatItDoesNotList() {
        let text = Self.sample.replacing(
            "nodelist {\n",
            with: "nodelist {\n" + String(repeating: "node {\n}\n", count: 25)
        )
        let error = #expect(throws: ConfigurationError.self) { try CorosyncConf(text: text, file: "c") }
        #expect(error?.all.count == 25 && error?.description.hasSuffix("\nand 15 more") == true)
    }

    @Test func aLargeMissCountIsCapped() throws {
        let conf = try CorosyncConf(
            text: Self.sample.replacing("token: 5000", with: "miss_count_const: 500"),
            file: "c"
        )
        #expect(conf.timers.missCount == 255 && conf.warnings.count == 1)
    }

    @Test func corosync3EncryptsOnlyIfSecauthIsOn() throws {
        for (value, isProtected) in [("on", true), ("yes", false), ("off", false)] {
            let conf = try CorosyncConf(
                text: Self.sample.replacing("transport: udpu", with: "secauth: \(value)"),
                file: "c"
            )
            #expect((conf.protection != nil) == isProtected)
        }
    }
}
