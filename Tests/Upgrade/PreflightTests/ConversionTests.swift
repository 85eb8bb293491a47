import Configuration
import EngineKit
import Foundation
import Reporting
import Testing
import TotemNode
import TotemWire

@testable import Preflight

@Suite struct ConversionTests {
    /// The converted file as corosync 3 reads it.
    private func converted(_ text: String, to transport: CorosyncConversion.Transport = .knet) throws -> CorosyncConf {
        let conversion = try CorosyncConversion(text, file: "old.conf", to: transport)
        return try CorosyncConf(tolerating: conversion.text, file: "new.conf", generation: .corosync3)
    }

    private func notes(
        _ text: String,
        _ kind: CorosyncConversion.Topic,
        to transport: CorosyncConversion.Transport = .knet
    ) throws
        -> [Finding]
    {
        try CorosyncConversion(text, file: "old.conf", to: transport).notes.filter { $0.subject == kind.rawValue }
    }

    @Test func keepsNodesQuorumAndComments() throws {
        let text = OldConfiguration.text(
            quorum:
                "device {\n        model: net\n        votes: 1\n        net {\n            host: q\n            algorithm: ffsplit\n        }\n    }"
        )
        let conversion = try CorosyncConversion(text, file: "old.conf")
        for kept in [
            "# The cluster of the example.", "    # Only here.", "            host: q", "        name: node2",
            "cluster_name: example",
        ] {
            #expect(conversion.text.contains("\(kept)\n"), "\(kept)")
        }
        // Everything from the nodelist on is as it was.
        #expect(conversion.text.hasSuffix(String(text[text.range(of: "nodelist")!.lowerBound...])))
    }

    /// The effective timeout stays the same, whichever defaults made it, and also when a node is added to both files.
    @Test(arguments: [
        ("", 2, 1000), ("", 4, 2300), ("token: 5000", 2, 5000), ("token: 5000", 3, 5650),
        ("token: 5000\ntoken_coefficient: 100", 5, 5300),
        ("token: 5000\ntoken_coefficient: 0", 3, 5000), ("token: 0", 2, 1000), ("token: 5000\ntoken: 0", 2, 1000),
    ])
    func keepsTheTokenTimeout(_ lines: String, _ nodes: Int, _ token: Int64) throws {
        let old = OldConfiguration.text(
            totem: "transport: udpu\nconfig_version: 7\n\(lines)",
            nodes: OldConfiguration.nodes(nodes)
        )
        let new = try CorosyncConversion(old, file: "old.conf").text
        #expect(try CorosyncConf(text: new, file: "new.conf").timers.token == .milliseconds(token))
        for node in ["", "node {\nnodeid: 99\nring0_addr: 127.0.0.99\n}\n"] {
            let before = try CorosyncConf(
                text: old.replacing("nodelist {\n", with: "nodelist {\n\(node)"),
                file: "old",
                generation: .corosync2
            )
            let after = try CorosyncConf(text: new.replacing("nodelist {\n", with: "nodelist {\n\(node)"), file: "new")
            #expect(after.timers == before.timers && after.configVersion == 7)
        }
    }

    @Test func keepsConsensusWhereItWasGiven() throws {
        #expect(
            try converted(OldConfiguration.text(totem: "transport: udpu\nconsensus: 9000"))["totem.consensus"]?.value
                == "9000"
        )
        #expect(try converted(OldConfiguration.text())["totem.consensus"] == nil)
    }

    /// The link and the relay above it have ports that corosync 2 does not use, all within the usual range.
    @Test(arguments: [(5405, 5406), (5404, 5406), (5406, 5410), (5407, 5410), (5408, 5410), (5410, 5406), (694, 5406)])
    func findsAFreePort(
        _ old: Int,
        _ new: UInt16
    ) throws {
        let text = OldConfiguration.text(
            totem: "transport: udpu\ninterface {\nringnumber: 0\nbindnetaddr: 127.0.0.0\nmcastport: \(old)\n}"
        )
        let port = try converted(text).port
        #expect(port == new && ![old - 1, old].contains(Int(port)) && ![old - 1, old].contains(Int(port) + 1))
        #expect(try converted(text).interfaces[0]?.contains { $0.value("bindnetaddr") != nil } == false)
    }

    @Test func encryptsKnetWithTheKeyThatIsThere() throws {
        // Encryption is on by default in corosync 2.
        for (lines, hasKey) in [
            ("", true), ("secauth: off", false), ("crypto_cipher: none\ncrypto_hash: none", false),
            ("secauth: on", true),
        ] {
            let text = OldConfiguration.text(totem: "transport: udpu\n\(lines)")
            let new = try converted(text)
            #expect(
                new["totem.crypto_cipher"]?.value == "aes256" && new["totem.crypto_hash"]?.value == "sha256"
                    && new["totem.secauth"] == nil
            )
            #expect(try notes(text, .toDo).contains { $0.summary.contains("corosync-keygen") } != hasKey, "\(lines)")
        }
        let chosen = try converted(
            OldConfiguration.text(totem: "transport: udpu\ncrypto_cipher: aes128\ncrypto_hash: sha1")
        )
        #expect(chosen["totem.crypto_cipher"]?.value == "aes128" && chosen["totem.crypto_hash"]?.value == "sha256")
    }

    @Test func keepsUdpuWhenAskedTo() throws {
        let text = OldConfiguration.text(totem: "transport: udpu\nsecauth: on")
        let new = try converted(text, to: .udpu)
        #expect(
            new["totem.transport"]?.value == "udpu" && new["totem.secauth"] == nil && new["totem.crypto_cipher"] == nil
        )
        #expect(new["totem.netmtu"]?.value == "1260")
        #expect(try notes(text, .toDo, to: .udpu).contains { $0.summary.contains("without encryption") })
    }

    /// dlm_controld chooses SCTP or TCP by this key in cmap, even with one ring, and nodes that choose differently
    /// cannot share locks.
    @Test(arguments: ["passive", "active", "none"], [CorosyncConversion.Transport.knet, .udpu])
    func keepsTheRRPMode(_ mode: String, _ transport: CorosyncConversion.Transport) throws {
        let text = OldConfiguration.text(totem: "secauth: off\ntransport: udpu\nrrp_mode: \(mode)")
        #expect(try converted(text, to: transport)["totem.rrp_mode"]?.value == mode)
        // A warning that the key has no effect would invite its removal.
        let new = try CorosyncConversion(text, file: "old.conf", to: transport).text
        #expect(try CorosyncConf(text: new, file: "new.conf").warnings.isEmpty)
    }

    @Test func addsNoRRPMode() throws {
        #expect(try converted(OldConfiguration.text())["totem.rrp_mode"] == nil)
    }

    /// Without the key corosync 2 resolves host names to IPv4, and corosync 3 prefers IPv6.
    @Test(arguments: [("", "ipv4"), ("ip_version: ipv4", "ipv4"), ("ip_version: ipv6", "ipv6")])
    func keepsTheAddressFamilyOfHostNames(_ line: String, _ version: String) throws {
        let nodes = (1...2).map { "ring0_addr: node\($0)\nnodeid: \($0)" }
        let text = OldConfiguration.text(totem: "secauth: off\ntransport: udpu\n\(line)", nodes: nodes)
        #expect(try converted(text)["totem.ip_version"]?.value == version)
    }

    @Test func keepsTheAddressFamilyOfTheSecondRing() throws {
        let nodes = (1...2).map { "nodeid: \($0)\nname: n\($0)\nring0_addr: 10.0.0.\($0)\nring1_addr: n\($0)-b" }
        let text = OldConfiguration.text(totem: "transport: udpu\nrrp_mode: passive", nodes: nodes)
        #expect(try converted(text)["totem.ip_version"]?.value == "ipv4")
    }

    /// Each setting without a counterpart is reported once, with its line.
    @Test func namesWhatHasNoCounterpart() throws {
        let text = """
            compatibility: whitetank
            just some words
            totem {
            version: 2
            transport: udpu
            transport: udpu
            rrp_problem_count_threshold: 10
            threads: 4
            }
            nodelist {
            node {
            nodeid: 1
            ring0_addr: 127.0.0.1
            } # one
            }
            service {
            name: pacemaker
            }
            qb {
            ipc_type: shm
            }
            """
        #expect(try notes(text, .removed).compactMap(\.place?.line).sorted() == [1, 2, 7, 8, 16])
        #expect(try converted(text)["system.qb_ipc_type"]?.value == "shm")
    }

    @Test(arguments: [
        ("", true), ("quorum {\nprovider: quorum_cman\n}\n", true),
        ("quorum {\nprovider: corosync_votequorum\n}\n", false),
    ])
    func aPlugInWithoutVotequorumMeansCorosync1(quorum: String, isOld: Bool) throws {
        let text = "totem {\nversion: 2\n}\nservice {\nname: pacemaker\n}\n\(quorum)"
        let error = #expect(throws: ConfigurationError.self) { try CorosyncConversion(text, file: "old.conf") }
        #expect(error?.problem.contains("corosync 1") == isOld)
    }

    /// Files with the irregularities that editors leave.
    @Test func takesWhatCorosyncTakes() throws {
        let text = OldConfiguration.text(totem: "transport:udpu\n\n\ttoken :  3000  \n}\ntotem: {\n\ttoken: 4000")
        for variant in [text, text.replacing("\n", with: "\r\n"), text.replacing("# The", with: "\u{FEFF}# The")] {
            let new = try converted(variant)
            #expect(new["totem.token"]?.value == "4000" && new.nodes.count == 2)
        }
    }

    static let refusals: [(text: String, line: Int?, part: String)] = [
        (OldConfiguration.text(totem: "transport: udp", nodes: []), nil, "--members"),
        (
            OldConfiguration.text(totem: "transport: UDPU"), 5,
            "(values are case-sensitive), so running nodes use multicast"
        ),
        (
            OldConfiguration.text(totem: "transport: udpu # unicast"), 5,
            "(a comment needs a line of its own), so running nodes use multicast"
        ),
        (OldConfiguration.text(totem: "Transport: udpu"), 5, "Transport: udpu (keys are case-sensitive)"),
        ("Totem {\n}", 1, "lower case"),
        (OldConfiguration.text(totem: "transport: knet"), 5, "only in corosync 3"),
        (
            OldConfiguration.text(totem: "transport: udpu\nrrp_mode: passive\ninterface {\nringnumber: 1\n}"), 13,
            "ring1_addr"
        ),
        (OldConfiguration.text(totem: "transport: udpu\ninterface {\nringnumber: 1\n}"), 12, "ring1_addr"),
        (
            OldConfiguration.text(nodes: ["nodeid: 1\nring0_addr: a\nring1_addr: b", "nodeid: 2\nring0_addr: c"]), 15,
            "ring1_addr"
        ),
        (OldConfiguration.text(nodes: ["nodeid: 1\nring0_addr: 10.0.0.1\nring1_addr: 10.1.0.1"]), 10, "no name"),
        (OldConfiguration.text(nodes: ["ring0_addr: fd00::1"]), 11, "no nodeid"),
        (OldConfiguration.text(nodes: ["ring0_addr: 127.0.0.1"]), 10, "2130706433"),
        (OldConfiguration.text(nodes: ["ring0_addr: alpha"]), 11, "no nodeid"),
        (OldConfiguration.text(nodes: ["nodeid: 65536\nring0_addr: alpha"]), 10, "65535"),
        (OldConfiguration.text(nodes: ["nodeid: 1"]), 10, "ring0_addr"),
        (OldConfiguration.text(nodes: ["nodeid: 1\nring0_addr: a", "nodeid: 1\nring0_addr: b"]), 15, "twice"),
        (OldConfiguration.text(nodes: []), nil, "no nodelist"),
        (OldConfiguration.text(totem: "transport: udpu\ntoken: soon"), 6, "soon"),
        ("\u{FEFF}totem {\n}", 1, "byte order mark"),
        ("node {\n}", nil, "no totem"),
        ("totem {", 1, "not closed"),
        (String(repeating: "a {\n", count: 1000), 128, "nested too deeply"),
    ]

    @Test(arguments: refusals) func saysWhatCannotBeUpgraded(_ refusal: (text: String, line: Int?, part: String)) throws
    {
        let error = #expect(throws: ConfigurationError.self) { try CorosyncConversion(refusal.text, file: "old.conf") }
        let reasons = error?.all ?? []
        #expect(reasons.count == 1, "\(reasons)")
        #expect(
            reasons.first?.place.line == refusal.line && reasons.first?.description.contains(refusal.part) == true,
            "\(reasons)"
        )
    }

    @Test func tellsAllReasonsAtOnce() throws {
        let nodes = ["ring0_addr: 10.0.0.1", "ring0_addr: fd00::2", "ring0_addr: 10.0.0.3 # new"]
        let error = #expect(throws: ConfigurationError.self) {
            try CorosyncConversion(OldConfiguration.text(totem: "transport: iba", nodes: nodes), file: "old.conf")
        }
        // The transport, two missing ids, the comment, and the large id.
        #expect(error?.all.map(\.place.line) == [5, 13, 16, 16, 9], "\(error.map(String.init(describing:)) ?? "")")
    }
}
