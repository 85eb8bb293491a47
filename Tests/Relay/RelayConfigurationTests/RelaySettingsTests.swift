import TestSupport
import Testing

@testable import Configuration
@testable import RelayConfiguration

/// The settings that the relay reads from the files of old and upgraded nodes.
@Suite struct RelaySettingsTests {
    private static func text(_ totem: String...) -> String {
        """
        totem {
            version: 2
            transport: udpu
            \(totem.joined(separator: "\n    "))
        }
        nodelist {
            node {
                nodeid: 1
                name: one
                ring0_addr: 10.0.0.1
            }
            node {
                nodeid: 2
                name: two
                ring0_addr: 10.0.0.2
            }
        }
        """
    }

    private static func settings(old: String) throws -> RelaySettings {
        let folder = try TemporaryFolder()
        let new = try folder.write("new", text("token: 3000", "interface {", "mcastport: 5407", "}"))
        return try RelaySettings(old: try folder.write("old", old), new: new)
    }

    /// In such a cluster, only the packets reveal the version.
    @Test func plainPacketsMayBeOfEitherVersion() throws {
        let settings = try Self.settings(old: Self.text("token: 3000", "crypto_cipher: none", "crypto_hash: none"))
        #expect(settings.nodes.map(\.name) == ["one", "two"])
        #expect(settings.mayHaveCorosync3)
        #expect(try Self.settings(old: Self.text("token: 3000", "secauth: off")) == settings)
    }

    @Test func protectedPacketsAreCorosync2s() throws {
        let folder = try TemporaryFolder()
        let key = try folder.write("key", String(repeating: "k", count: 128))
        #expect(
            try !Self.settings(old: Self.text("token: 3000", "crypto_cipher: none", "keyfile: \(key)")).mayHaveCorosync3
        )
    }

    @Test func tokensMustBeEqual() {
        let error = #expect(throws: ConfigurationError.self) { try Self.settings(old: Self.text("secauth: off")) }
        #expect(error?.description.contains("token timeout is 3000 ms, but 1000 ms on the old nodes") == true)
    }
}
