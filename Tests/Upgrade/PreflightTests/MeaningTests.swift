import Configuration
import EngineKit
import KnetNode
import PacemakerPreflight
import PreflightKit
import RelayConfiguration
import Reporting
import Testing
import TotemNode
import TotemWire

@testable import Preflight

/// `convert` keeps what a file means, or refuses it with advice that can be followed.
@Suite struct MeaningTests {
    private let workspace: Workspace
    private static let twoRings = (1...3).map {
        "nodeid: \($0)\nname: node\($0)\nring0_addr: 192.0.2.\($0)\nring1_addr: 198.51.100.\($0)"
    }

    init() throws { workspace = try Workspace() }

    private func refusal(_ text: String) -> ConfigurationError? {
        #expect(throws: ConfigurationError.self) { try CorosyncConversion(text, file: "old.conf") }
    }

    @Test(
        arguments: [("", "ipv4"), ("ip_version: ipv6", "ipv6"), ("ip_version: ipv4", "ipv4")],
        [0, 1]
    )
    func keepsTheAddressFamilyOfEitherRing(_ version: (line: String, value: String), _ ring: Int) throws {
        let numbers = version.value == "ipv6" ? "fd00::" : "192.0.2."
        let nodes = (1...3).map {
            "nodeid: \($0)\nname: n\($0)\nring\(ring)_addr: n\($0)\nring\(1 - ring)_addr: \(numbers)\($0)"
        }
        let plan = try workspace.plan(
            workspace.old("rrp_mode: passive\n\(version.line)", nodes: nodes),
            isRehearsal: true
        )
        #expect(plan.new["totem.ip_version"]?.value == version.value && plan.complaints == [])
    }

    @Test(arguments: [
        ("active", "", KnetLinkMode.active), ("passive", "", .passive), ("passive", "link_mode: active", .passive),
    ])
    func keepsHowTwoRingsAreUsed(_ mode: String, _ line: String, _ expected: KnetLinkMode) throws {
        let old = workspace.old("rrp_mode: \(mode)\n\(line)\nrrp_problem_count_threshold: 5", nodes: Self.twoRings)
        let plan = try workspace.plan(old)
        #expect(plan.relay?.knet?.linkMode == expected && plan.relay?.newPorts.count == 2 && plan.complaints == [])
        #expect(try !CorosyncConversion(old, file: "old.conf").report.contains("no redundant rings"))
        #expect(try !CorosyncConversion(old, file: "old.conf", to: .udpu).text.contains("link_mode") || !line.isEmpty)
    }

    @Test func anInlineKeyFailsTheCheckWithoutPraiseForAKeyFile() throws {
        let old = OldConfiguration.text(totem: "transport: udpu\nkey: opensesame")
        let report = try workspace.plan(old, new: try CorosyncConversion(workspace.old(), file: "old.conf").text)
            .check()
        #expect(report.results.filter { $0.summary.contains("secret key") }.map(\.subject) == ["old ring"])
        #expect(
            report.hasFailed && !report.results.contains { ["keys", "relay"].contains($0.subject) },
            "\(report.text)"
        )
    }

    /// Pacemaker 1.1 prefers a host name in `ring0_addr` to `name`; later versions do not.
    @Test func keepsTheNamesThatPacemakerUses() throws {
        let old = workspace.old(nodes: (1...2).map { "ring0_addr: node\($0)-a\nname: node\($0)\nnodeid: \($0)" })
        for cib in [try Workspace.cib("node1-a", "node2-a"), try Workspace.cib("node1", "node2")] {
            let plan = try workspace.plan(old, cib: cib, isRehearsal: true)
            #expect(plan.relay?.nodes.map(\.name) == cib.nodes.map(\.name) && plan.complaints == [])
            #expect(!plan.check().results.contains { $0.subject == "names" && $0.severity == .critical })
        }
        // Without the CIB, the right name is unknown.
        #expect(
            try CorosyncConversion(old, file: "old.conf").report.contains(
                "if the cluster runs Pacemaker 1.1, convert with --cib"
            )
        )
        let new = try CorosyncConversion(old, file: "old.conf", cib: try Workspace.cib("node1-a", "node2-a")).text
        #expect(
            try workspace.plan(old, new: new, isRehearsal: true).complaints.map(\.severity) == [.warning, .warning]
        )
        // Leaving `name` out is more likely a mistake.
        #expect(try workspace.plan(old, new: new.replacing("name: node1-a", with: ""), isRehearsal: true).relay == nil)
    }

    @Test func largeIDsAreKeptWithUdpuAndNeverRenumbered() throws {
        let old = workspace.old(nodes: (1...3).map { "ring0_addr: 192.0.2.\($0)\nname: node\($0)" })
        #expect(
            refusal(old)?.remedy.contains("convert with --udpu") == true
                && refusal(old)?.problem.contains("3221225985") == true
        )
        let plan = try workspace.plan(old, new: try CorosyncConversion(old, file: "old.conf", to: .udpu).text)
        #expect(plan.relay?.nodes.map(\.id) == [3_221_225_985, 3_221_225_986, 3_221_225_987] && plan.complaints == [])
    }

    @Test(arguments: ["192.0.2.2", "198.51.100.2"], [" # second", "\t# second", "#second"])
    func namesACommentAfterAnAddress(_ address: String, _ comment: String) throws {
        let clean = workspace.old("rrp_mode: passive", nodes: Self.twoRings)
        let old = clean.replacing(address, with: address + comment)
        #expect(refusal(old)?.all.map { $0.problem.hasSuffix("(a comment needs a line of its own)") } == [true])
        let complaints = try workspace.plan(old, new: try CorosyncConversion(clean, file: "old.conf").text).complaints
        #expect(
            complaints.first?.subject == "old ring" && !complaints.contains { $0.summary.contains("resolver") },
            "\(complaints)"
        )
    }

    @Test(arguments: ["node1", "NODE1"]) func refusesTwoNodesWithOneName(_ name: String) throws {
        let new = try CorosyncConversion(workspace.old(), file: "old.conf").text.replacing("node2", with: name)
        let old = workspace.old().replacing("node2", with: name)
        #expect(refusal(old)?.problem == "nodes 1 and 2 are both named \(name)")
        #expect(try workspace.plan(old, new: new).ringFailures.map(\.subject) == ["old ring", "new ring"])
    }

    @Test func keepsALargeMissCount() throws {
        let plan = try workspace.plan(workspace.old("miss_count_const: 500"))
        #expect(plan.relay != nil && plan.complaints == [] && plan.new["totem.miss_count_const"]?.value == "500")
    }

    @Test func replacesANodeIDOfZero() throws {
        let old = workspace.old(nodes: ["nodeid: 0\nname: alpha\nring0_addr: 192.0.2.1"])
        let new = try CorosyncConversion(old, file: "old.conf", cib: try Workspace.cib("alpha")).text
        #expect(try CorosyncConf(text: new, file: "new.conf").nodes.map(\.id) == [1])
    }

    @Test func refusesAKeyOutsideItsSection() {
        #expect(
            refusal(workspace.old() + "totem.secauth: off\n")?.problem.hasPrefix("totem.secauth is outside its section")
                == true
        )
    }

    @Test func warnsOfWhatWouldStopTheRelay() throws {
        let conversion = try CorosyncConversion(
            workspace.old(quorum: "two_node: 1\ndevice {\nmodel: net\n}"),
            file: "old.conf"
        )
        #expect(
            conversion.notes.count { $0.severity == .warning && $0.summary.contains("a quorum device and two_node") }
                == 1
        )
        #expect(try !CorosyncConversion(workspace.old(), file: "old.conf").report.contains("will not start"))
        let plan = try workspace.plan(
            workspace.old(nodes: OldConfiguration.nodes(2), quorum: "two_node: 1\ndevice {\nmodel: net\nvotes: 1\n}")
        )
        #expect(
            plan.check().results.count { $0.summary.hasPrefix("corosync does not start") } == 1
                && !plan.ringFailures.isEmpty
        )
    }

    /// Whatever healthy file is converted, both versions run with the same values, and `check` has no complaint.
    @Test(arguments: UInt64(1)...100) func aConvertedFileMeansTheSame(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        func pick(_ options: String...) -> String { options.randomElement(using: &random) ?? "" }
        let rings = pick("", "", "rrp_mode: passive", "rrp_mode: active")
        let totem = [
            rings, pick("", "token: 0", "token: 5000", "token: 30000"),
            pick("", "token_coefficient: 0", "token_coefficient: 125"),
            pick("", "consensus: 60000"), pick("", "join: 60"), pick("", "max_messages: 20"),
            pick("", "config_version: 12"),
            pick("", "token_retransmits_before_loss_const: 10"), pick("", "netmtu: 9000"), pick("", "threads: 0"),
            pick("", "secauth: off", "crypto_cipher: aes128\ncrypto_hash: sha512"),
            pick("", "interface {\nmcastport: 5407\nttl: 1\n}"),
        ]
        let nodes = (1...Int.random(in: 2...9, using: &random)).map { id in
            "nodeid: \(id * 7)\nname: n\(id)\nring0_addr: 192.0.2.\(id)\n\(pick("", "quorum_votes: 2"))\n"
                + (rings.isEmpty ? "" : "ring1_addr: 198.51.100.\(id)")
        }
        let text = workspace.old(
            totem.shuffled(using: &random).joined(separator: "\n"),
            nodes: nodes,
            quorum: pick("", "wait_for_all: 1")
        )
        let plan = try workspace.plan(text)
        #expect(plan.relay != nil && plan.complaints == [], "\(text)")
        #expect(plan.new.timers == plan.old.timers && plan.new.quorumOptions == plan.old.quorumOptions)
        #expect(
            plan.new.nodes.map(\.addresses) == plan.old.nodes.map(\.addresses)
                && plan.new.expectedVotes == plan.old.expectedVotes
        )
    }
}
