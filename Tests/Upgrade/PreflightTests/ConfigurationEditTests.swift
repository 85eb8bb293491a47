import Configuration
import Preflight
import Testing
import TotemWire

/// What `ringbridge upgrade` changes in a corosync.conf.
@Suite struct ConfigurationEditTests {
    private func read(_ text: String, _ generation: TotemGeneration = .corosync3) throws -> CorosyncConf {
        try CorosyncConf(tolerating: text, file: "corosync.conf", generation: generation, knownIDs: [:])
    }

    private func file(totem: String, nodes: [String]) -> String {
        "totem {\nversion: 2\n\(totem)\n}\nnodelist {\n\(nodes.map { "node {\n\($0)\n}\n" }.joined())}\n"
    }

    @Test func aRenumberedFileCanBeConverted() throws {
        let text = file(
            totem: "transport: udpu\ntoken: 30000",
            nodes: ["ring0_addr: 10.0.0.6", "ring0_addr: 10.0.0.7\nnodeid: 1084752129"]
        )
        #expect(throws: ConfigurationError.self) { try CorosyncConversion(text, file: "old") }
        let half = ConfigurationEdit.renumbering([1_084_752_129: (2, "b")], in: text, try read(text, .corosync2))
        #expect(try read(half, .corosync2).nodes.map(\.id) == [167_772_166, 2])
        let whole = ConfigurationEdit.renumbering([167_772_166: (1, "a")], in: half, try read(half, .corosync2))
        let converted = try CorosyncConversion(whole, file: "old").text
        let final = ConfigurationEdit.removingRelayMTU(from: converted, try read(converted))
        #expect(try read(final).nodes.map(\.name) == ["a", "b"] && converted.contains("netmtu"))
        #expect(!final.contains("netmtu") && !final.contains("While a node"))
    }

    @Test(arguments: ["", "secauth: off", "crypto_cipher: none\ncrypto_hash: none"])
    func encryptionIsSwitchedOnHoweverItWasOff(_ totem: String) throws {
        let text = file(totem: totem, nodes: ["ring0_addr: 10.0.0.1\nnodeid: 1"])
        #expect(
            try read(text).protection == nil
                && read(ConfigurationEdit.encrypting(text, try read(text))).protection != nil
        )
    }

    @Test func corosyncStartsWithEachStageOfAChangeOfAddresses() throws {
        let text = file(totem: "interface {\nknet_link_priority: 5\n}", nodes: ["ring0_addr: 10.0.0.1\nnodeid: 1"])
        let wanted: ConfigurationEdit.Addresses = [1: ("10.1.0.1", "a")]
        let stages: [[Int: ConfigurationEdit.Addresses?]] = [
            [1: wanted], [1: wanted, 0: nil], [1: wanted, 0: wanted], [0: wanted],
        ]
        let files = try stages.map { try read(ConfigurationEdit.relinking($0, in: text, try read(text))) }
        #expect(files.flatMap(\.refusals) == [])
        #expect(files.map { $0.knet?.links.map(\.priority) } == [[5, 1], [1], [5, 1], [5]])
    }

    @Test func linksAreAddedAndDeletedAndNodesKeepTheirNames() throws {
        let text = file(totem: "", nodes: ["ring0_addr: a\nnodeid: 1", "ring0_addr: b\nnodeid: 2"])
        let wanted: ConfigurationEdit.Addresses = [1: ("10.1.0.1", "a"), 2: ("10.1.0.2", "b")]
        #expect(
            ConfigurationEdit.links(
                of: try read(ConfigurationEdit.relinking([1: wanted, 0: nil], in: text, try read(text)))
            ) == [1]
        )
        let moved = try read(ConfigurationEdit.relinking([0: wanted], in: text, try read(text)))
        #expect(moved.nodes.map(\.name) == ["a", "b"] && moved.nodes.map(\.addresses) == [["10.1.0.1"], ["10.1.0.2"]])
    }
}
