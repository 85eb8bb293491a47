import Configuration
import Testing
import TotemWire

@testable import Preflight

/// corosync also takes its key from a line `key:` of corosync.conf.
@Suite struct InlineKeyTests {
    static let files: [String] = [
        OldConfiguration.text(totem: "transport: udpu\nkey: opensesame"),
        OldConfiguration.text(totem: "transport: udpu\nsecauth: off\nkey: opensesame"),
        OldConfiguration.text(totem: "transport: udpu\nkeyfile: /etc/key\nkey: opensesame"),
        OldConfiguration.text(totem: "transport: udpu\nkey: opensesame{"),
        OldConfiguration.text() + "key: opensesame\n",
        OldConfiguration.text() + "totem.key: opensesame\n",
    ]

    @Test(arguments: files) func convertRefusesItWithoutQuotingIt(_ text: String) throws {
        for transport in [CorosyncConversion.Transport.knet, .udpu] {
            let error = #expect(throws: ConfigurationError.self) {
                try CorosyncConversion(text, file: "old.conf", to: transport)
            }
            let message = String(describing: error)
            #expect(message.contains("old.conf:") && !message.contains("opensesame"), "\(message)")
        }
    }

    /// The relay, the bridge and the node would otherwise encrypt their packets with the default key file.
    @Test(arguments: [TotemGeneration.corosync2, .corosync3]) func readersRefuseAKeyThatIsInUse(
        _ generation: TotemGeneration
    ) throws {
        let text = OldConfiguration.text(totem: "secauth: on\nkey: opensesame")
        let error = #expect(throws: ConfigurationError.self) {
            try CorosyncConf(text: text, file: "a.conf", generation: generation)
        }
        let message = error?.description ?? ""
        #expect(
            message.hasPrefix("a.conf:6: ") && message.contains("corosync-keygen") && !message.contains("opensesame"),
            "\(message)"
        )
    }

    @Test(arguments: ["secauth: off", "keyfile: /etc/key"]) func readersSkipAKeyThatCorosyncSkips(_ line: String) throws
    {
        let text = OldConfiguration.text(totem: "transport: udpu\n\(line)\nkey: opensesame")
        let conf = try CorosyncConf(text: text, file: "a.conf", generation: .corosync2)
        #expect(!conf.warnings.contains { $0.message.contains("opensesame") })
    }
}
