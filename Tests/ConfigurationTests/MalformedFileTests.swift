import EngineKit
import Reporting
import TestSupport
import Testing
import TotemNode
import TotemWire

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

    @Test(arguments: [
        ("totem {", "totem\n{", "`totem` is not valid in corosync.conf"), ("totem {", "Totem {", "case-sensitive"),
        ("totem {", "totem {version: 2", "alone on its line"), ("totem {", "totm {", "no totem section"),
        ("totem {\n", "", "closing brace too many"), ("\n", "\r", "carriage returns"),
        ("# comment\n", "\u{FEFF}", "byte order mark"),
        ("5000", "5000 # ms", "a comment needs a line of its own"), ("5000", "\"5000\"", "no quotes"),
        (" 5000", "\u{A0}5000", "non-breaking space"),
        ("5000", "5", "token: 5 is out of range; write a whole number from 30 to 3600000"),
        ("two_node: 1", "two_node: yes", "write 0 or 1"), ("udpu", "UDPU", "values are case-sensitive"),
    ])
    func aCorosyncConfIsNeverReportedAsYAML(_ old: String, _ new: String, _ part: String) throws {
        let text = Self.sample.replacing(old, with: new)
        let node = try message(text) { _ = try NodeConfiguration(contentsOf: $0, name: "seven") }
        #expect(node.contains(part) && !node.contains("YAML"), "\(node)")
        let bridge = try message(text) { _ = try BridgeSettings(contentsOf: $0) }
        #expect(bridge.contains("is a corosync.conf, but the bridge needs its own bridge.yaml"), "\(bridge)")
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

    /// Lines are dropped, repeated, moved and given extreme values. Reading never traps, and the strict reading fails
    /// exactly if there are faults.
    @Test(arguments: UInt64(1)...20) func survivesDamage(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let values = [
            "", "0", "-1", "2", "65535", "4294967295", "9223372036854775807", "99999999999999999999", "::1", "udp",
            "knet",
        ]
        let extras = [
            "ring1_addr: 10.1.0.1", "linknumber: 1", "ringnumber: 1", "rrp_mode: active", "netmtu: 1400",
            "broadcast: yes",
        ]
        for _ in 0..<25 {
            var lines = CorosyncSection.lines(of: Self.sample)
            for _ in 0..<Int.random(in: 1...3, using: &random) {
                let (index, other) = (
                    Int.random(in: lines.indices, using: &random), Int.random(in: lines.indices, using: &random)
                )
                switch Int.random(in: 0..<5, using: &random) {
                case 0: lines[index] = ""
                case 1: lines.insert(lines[other], at: index)
                case 2: lines.insert(extras.randomElement(using: &random) ?? "", at: index)
                default:
                    if let colon = lines[index].firstIndex(of: ":") {
                        lines[index] = "\(lines[index][...colon]) \(values.randomElement(using: &random) ?? "")"
                    }
                }
            }
            let text = lines.joined(separator: "\n")
            let confs = [TotemGeneration.corosync2, .corosync3].compactMap {
                try? CorosyncConf(tolerating: text, file: "c", generation: $0, knownIDs: [:])
            }
            for conf in confs where conf.nodes.allSatisfy(\.hasOwnID) && conf.nodes.count == conf.nodeSections.count {
                #expect(
                    ((try? CorosyncConf(text: text, file: "c", generation: conf.generation)) != nil)
                        == conf.faults.isEmpty,
                    "\(text)"
                )
            }
            guard confs.count == 2, let settings = try? RelayFiles(old: confs[0], new: confs[1]).settings() else {
                continue
            }
            #expect(
                settings.nodes.allSatisfy { !$0.addresses.isEmpty && $0.links.count == settings.newPorts.count },
                "\(text)"
            )
        }
    }
}
