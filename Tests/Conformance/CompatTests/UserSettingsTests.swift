import Configuration
import EngineKit
import Testing
import TotemWire

@testable import Compat

@Suite struct UserSettingsTests {
    private static let file = """
        totem {
            version: 2
            cluster_name: shop
            secauth: on
            key: c2VjcmV0
            token: 10000
            config_version: 9
            knet_compression_model: zlib
            interface {
                linknumber: 1
                mcastport: 7405
                bindnetaddr: 192.0.2.0
            }
        }
        nodelist {
            node {
                ring0_addr: 192.0.2.1
                ring1_addr: 198.51.100.1
                quorum_votes: 2
            }
        }
        quorum {
            provider: corosync_votequorum
            two_node: 1
        }
        resources {
            watchdog_device: /dev/watchdog
        }

        """

    private func cells(_ text: String) throws -> [Cell] {
        var selection = CellSelection()
        selection.settings = try UserSettings(text: text, path: "/c.conf")
        return try selection.cells(of: ["a", "b"].map(Samples.build))
    }

    @Test func theNodesGetTheUsersSettingsAndNoOthers() throws {
        let cell = try #require(cells(Self.file).first)
        let text = cell.trial.configuration(.direct, version: 2)
        let totem = try #require(CorosyncSection.parse(text, file: "").section("totem"))
        let expected = ["version", "cluster_name", "secauth", "token", "knet_compression_model"]
        #expect(totem.entries.map(\.key) == expected)
        #expect(totem.section("interface")?.entries.map(\.value) == ["1", "7405", "10.78.0.0"])
        #expect(text.contains("ring1_addr: 10.78.2.3"))
        #expect(cell.command.contains("--config /c.conf"))
        #expect(cell.trial.timeout(.zero) > .seconds(22))
        let unused = [
            "totem.key", "totem.config_version", "nodelist.node.quorum_votes", "quorum.two_node", "resources",
        ]
        #expect(cell.settings?.unused.map(\.name) == unused)
    }

    @Test func aCaseRunsOnlyIfTheSettingsAllowIt() throws {
        let plain = Set(try cells("totem {\n}\n").map(\.scenario))
        #expect(Set(try cells(Self.file).map(\.scenario)).subtracting(plain) == [.linkFailure, .keyChange])
    }

    @Test(arguments: ["", "<cluster/>", "quorum {\n}\n", "totem {\n", "totem {\ntoken: 9999999\n}\n"])
    func aMistakeIsRefused(text: String) {
        #expect(throws: (any Error).self) { try UserSettings(text: text, path: "/c.conf") }
    }

    /// Upstream's main refuses the line `crypto_cipher: none`, even if a later one names a cipher.
    @Test func anEncryptedRecordingHasNoLineThatTurnsEncryptionOff() throws {
        let plain = "totem {\n\tcrypto_cipher: none\n  crypto_hash : none\n\tsecauth: off\n\ttoken: 900\n}"
        let text = FixtureRecording.encrypted(plain)
        #expect(!text.contains("none") && !text.contains("off"))
        let settings = try UserSettings(text: text, path: "/c.conf")
        #expect(settings["crypto_cipher"] == "aes256")
        #expect(settings.token == 900)
    }

    /// Any selection of the lines is refused, or else gives a valid file, in which each setting is used or named.
    @Test(arguments: 1...8 as ClosedRange<UInt64>) func noSettingIsDroppedSilently(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        for _ in 0..<20 {
            let lines = Self.file.split(separator: "\n").filter { !$0.contains(":") || Bool.random(using: &random) }
            let cell = try #require(cells(lines.joined(separator: "\n")).first)
            let text = cell.trial.configuration(.direct, version: 2)
            _ = try CorosyncSection.parse(text, file: "")
            #expect(!text.contains("c2VjcmV0"))
            #expect(!text.contains("watchdog"))
            let named = cell.settings?.unused.map(\.name).joined(separator: " ") ?? ""
            for line in lines where line.contains(":") && !line.contains("watchdog") {
                let key = line.drop { $0 == " " }.prefix { $0 != ":" }
                #expect(text.contains(" \(key): ") || named.contains(".\(key)"), "\(line)")
            }
        }
    }
}
