import EngineKit
import Foundation
import Reporting
import TestSupport
import Testing
import TotemNode
import TotemWire
import WireFormat

@testable import Configuration

/// Configurations from the field: files that the daemons accept are read with the same meaning, and those they refuse
/// are refused.
@Suite struct FieldConfigurationTests {
    private static func nodes(_ count: Int, _ more: String = "") -> String {
        "nodelist {\n"
            + (1...count).map { "node {\nring0_addr: 10.0.1.\($0)\nname: node\($0)\nnodeid: \($0)\n\(more)}\n" }
            .joined() + "}\n"
    }

    private static func conf(
        _ totem: String,
        _ rest: String = nodes(2),
        _ generation: TotemGeneration = .corosync3
    ) throws -> CorosyncConf {
        try CorosyncConf(
            text: "totem {\nversion: 2\ncluster_name: a\n\(totem)\n}\n\(rest)",
            file: "c",
            generation: generation
        )
    }

    private static func refusal(
        _ totem: String,
        _ rest: String = nodes(2),
        _ generation: TotemGeneration = .corosync3
    ) -> ConfigurationError? {
        #expect(throws: ConfigurationError.self) { _ = try conf(totem, rest, generation) }
    }

    // MARK: Encodings

    private static let clusterConf = """
        <cluster name="alpha" config_version="1"><!-- K\u{F6}ln -->
        <clusternodes><clusternode name="127.0.0.1" nodeid="1"/></clusternodes></cluster>
        """

    private func read(_ bytes: [UInt8], name: String, dialect: RingDialect? = nil) throws -> NodeConfiguration {
        let folder = try TemporaryFolder()
        let path = "\(folder.path)/file"
        try Data(bytes).write(to: URL(fileURLWithPath: path))
        return try NodeConfiguration(contentsOf: path, name: name, dialect: dialect)
    }

    private func latin1(_ text: String) -> [UInt8] { text.unicodeScalars.map { UInt8($0.value) } }

    @Test func clusterConfIsReadInTheEncodingThatItNames() throws {
        let declared = "<?xml version=\"1.0\" encoding=\"ISO-8859-1\"?>\n" + Self.clusterConf
        #expect(try read(latin1(declared), name: "127.0.0.1").cluster == "alpha")
        let error = #expect(throws: ConfigurationError.self) { try read(latin1(Self.clusterConf), name: "127.0.0.1") }
        #expect(error?.remedy.contains("encoding=\"ISO-8859-1\"") == true)
    }

    @Test func aByteOrderMarkIsNoLetter() throws {
        #expect(try read([0xEF, 0xBB, 0xBF] + Array(Self.clusterConf.utf8), name: "127.0.0.1").cluster == "alpha")
        let corosync = "totem {\nversion: 2\ntransport: udpu\n}\n" + Self.nodes(1)
        let error = #expect(throws: ConfigurationError.self) {
            try read([0xEF, 0xBB, 0xBF] + Array(corosync.utf8), name: "node1")
        }
        #expect(error?.problem.contains("byte order mark") == true)
        let yaml = "protocol: cman\ncluster: alpha\nname: node1\naddress: 127.0.0.1\n"
        #expect(try read([0xEF, 0xBB, 0xBF] + Array(yaml.utf8), name: "").cluster == "alpha")
    }

    @Test func commentsInLatin1AreCommentsToCorosync() throws {
        let text =
            "# f\u{FC}r K\u{F6}ln\ntotem {\nversion: 2\ntransport: udpu\ncluster_name: alpha\n}\n" + Self.nodes(1)
        #expect(try read(latin1(text), name: "node1").cluster == "alpha")
        var utf16: [UInt8] = [0xFF, 0xFE]
        for unit in text.utf16 { utf16 += [UInt8(unit & 0xFF), UInt8(unit >> 8)] }
        #expect(throws: ConfigurationError.self) { try read(utf16, name: "node1") }
    }

    /// 200,000 levels of nested elements took minutes.
    @Test(.timeLimit(.minutes(1))) func elementsInsideEachOtherWithoutEndAreRefused() throws {
        let count = 200_000
        let text =
            "<cluster name=\"a\" config_version=\"1\">\n" + String(repeating: "<x>", count: count)
            + String(repeating: "</x>", count: count)
            + "</cluster>"
        let error = #expect(throws: ConfigurationError.self) { try ClusterConf(text: text, file: "c") }
        #expect(error?.place.line == 2 && error?.problem.contains("256 levels of nested elements") == true)
    }

    // MARK: cluster.conf

    private static func cluster(_ cman: String, _ rest: String = "") -> String {
        "<cluster name=\"a\" config_version=\"1\">\(cman)\(rest)<clusternodes><clusternode name=\"127.0.0.1\" nodeid=\"1\"/><clusternode name=\"127.0.0.2\" nodeid=\"2\"/></clusternodes></cluster>"
    }

    @Test func twoNodesOnTotemNeedNoExpectedVotes() throws {
        let text = Self.cluster("<cman two_node=\"1\"/>")
        #expect(try ClusterConf(text: text, file: "c", isOnTotem: true).twoNode)
        // RHEL 4's cman_tool requires them.
        #expect(throws: ConfigurationError.self) { try ClusterConf(text: text, file: "c") }
    }

    @Test func transportsOfRHEL6HaveTheirMeaning() throws {
        func ring(_ cman: String, _ generation: TotemGeneration) throws -> CorosyncConf {
            try ClusterConf(text: Self.cluster(cman), file: "c", isOnTotem: true).corosyncConf(of: generation)
        }
        let unicast = try ring("<cman transport=\"udpu\"/>", .corosync1)
        #expect(unicast.transport == .udpu && unicast.multicast == nil && unicast.warnings.isEmpty)
        for cman in ["<cman broadcast=\"yes\"/>", "<cman transport=\"udpb\"/>"] {
            let broadcast = try ring(cman, .corosync1)
            #expect(
                broadcast.transport == .udp && broadcast.multicast == TotemNetwork.broadcast && broadcast.port == 5405
            )
        }
        #expect(try ring("<cman broadcast=\"yes\"/>", .openais080).multicast == TotemNetwork.broadcast)
        // RHEL 5's cman ignores the attribute, and uses multicast.
        let older = try ring("<cman transport=\"udpu\"/>", .openais080)
        #expect(older.transport == .udp && older.warnings.count == 1)
        for cman in ["<cman transport=\"rdma\"/>", "<cman transport=\"udpu\" broadcast=\"yes\"/>"] {
            #expect(throws: ConfigurationError.self) { try ring(cman, .corosync1) }
        }
    }

    @Test(arguments: [
        "<cman transport=\"udpu\"/>", "<cman/><totem token=\"5000\"/>",
        "<cman><multicast addr=\"239.1.1.1\" port=\"5500\"/></cman>",
    ])
    func aFileOfRHEL5Or6IsKnownAsOne(_ cman: String) throws {
        let conf = try ClusterConf(text: Self.cluster(cman), file: "c")
        #expect(conf.signsOfTotem.count == 1 && conf.warnings.isEmpty)
        #expect(
            try ClusterConf(text: Self.cluster("<cman expected_votes=\"2\"/><quorumd votes=\"1\"/>"), file: "c")
                .signsOfTotem.isEmpty
        )
    }

    @Test func allFaultsAreToldAtOnce() {
        let text = Self.cluster("<cman expected_votes=\"0\"\n port=\"0\"/>").replacing(
            "nodeid=\"2\"",
            with: "\nnodeid=\"1\""
        )
        let error = #expect(throws: ConfigurationError.self) { try ClusterConf(text: text, file: "c") }
        #expect(error?.others.count == 1 && error?.description.split(separator: "\n").count == 2)
        let encrypted = Self.refusal("transport: iba\ncrypto_cipher: aes256\ncrypto_hash: sha256")
        #expect(encrypted?.all.map(\.place.line) == [4, 5, 6])
        #expect(encrypted?.problem == "transport: iba (RDMA) is not supported by Ringbridge")
        let several = Self.refusal("transport: udpu\ntoken: fast", Self.nodes(2) + "quorum {\nprovider: ykd\n}\n")
        #expect(several?.others.count == 1)
    }

    // MARK: corosync.conf

    /// corosync 3.1.7 merges sections with the same name, and the last of several equal keys wins.
    @Test func sectionsWithOneNameAreOne() throws {
        let more =
            Self.nodes(3)
            + "totem {\ntoken: 5000\ntoken_coefficient: 0\n}\nquorum {\nprovider: corosync_votequorum\n}\nquorum {\nexpected_votes: 7\n}\n"
        let conf = try Self.conf("transport: udpu\ntoken: 1000", more)
        #expect(conf.timers.token == .seconds(5) && conf.hasVoteQuorum && conf.expectedVotes == 7)
        let overlaid = try Self.conf(
            "transport: udpu",
            Self.nodes(2) + "nodelist {\nnode {\nring0_addr: 10.0.2.1\n}\n}\n"
        )
        #expect(overlaid.nodes.map(\.address) == ["10.0.2.1", "10.0.1.2"])
    }

    /// `corosync -t` of 3.1.7 refuses each of them.
    @Test(arguments: [
        ("transport: udpu\ninterface {\nttl: 3\n}", nodes(2), "ttl"),
        ("transport: udpu", nodes(2, "ring1_addr: 10.0.2.1\n"), "ring1_addr"),
        ("transport: udpu\ninterface {\nlinknumber: 1\n}", nodes(2), "second ring"),
        ("transport: udpu\nip_version: both", nodes(2), "ip_version: both"),
        ("transport: udp", nodes(2).replacing("10.0.1.", with: "fd00::"), "ip_version: ipv4"),
        ("transport: udpu", nodes(2) + "system {\nsched_rr: 1\n}\n", "sched_rr: 1"),
    ])
    func whatCorosync3RefusesIsRefused(_ totem: String, _ rest: String, _ part: String) {
        let error = Self.refusal(totem, rest)
        #expect(error?.problem.contains(part) == true, "\(error.map(String.init(describing:)) ?? "")")
    }

    @Test func aFileWithoutVersionOrGroupIsRefused() {
        func refusal(_ totem: String) -> String? {
            #expect(throws: ConfigurationError.self) {
                try CorosyncConf(text: "totem {\n\(totem)\n}\n\(Self.nodes(2))", file: "c")
            }?
            .problem
        }
        #expect(refusal("transport: udpu")?.contains("no version") == true)
        #expect(refusal("version: 2\ntransport: udp")?.contains("neither mcastaddr nor cluster_name") == true)
    }

    /// `pcs cluster setup` on RHEL 7 wrote two interfaces but only `ring0_addr`. corosync 3 uses the nodelist.
    @Test func corosync3KnowsNoRingnumber() throws {
        let interfaces =
            "interface {\nringnumber: 0\nbindnetaddr: 10.0.1.0\n}\ninterface {\nringnumber: 1\nbindnetaddr: 10.0.2.0\n}"
        let conf = try Self.conf("transport: udpu\n\(interfaces)")
        #expect(conf.networks.count == 1 && conf.warnings.count == 1)
        let folder = try TemporaryFolder()
        let text =
            "totem {\nversion: 2\nsecauth: off\nrrp_mode: passive\ntransport: udpu\n\(interfaces)\n}\n\(Self.nodes(2))"
        let path = try folder.write("corosync.conf", text)
        let error = #expect(throws: ConfigurationError.self) {
            try NodeConfiguration(contentsOf: path, name: "node1", dialect: RingDialect(name: "corosync-2"))
        }
        #expect(error?.place.line == 16 && error?.remedy == "write ring1_addr for every node")
    }

    @Test func addressesWithoutIDsMakeThem() throws {
        let bare = Self.nodes(2).replacing("nodeid: 1\n", with: "").replacing("nodeid: 2\n", with: "")
        #expect(try Self.conf("transport: udpu", bare).nodes.map(\.id) == [0x0A00_0101, 0x0A00_0102])
        let high = bare.replacing("10.0", with: "192.168")
        #expect(
            try Self.conf("transport: udpu\nclear_node_high_bit: yes", high, .corosync2).nodes.map(\.id) == [
                0x40A8_0101, 0x40A8_0102,
            ]
        )
    }

    /// corosync 1.3 and later with udpu.
    @Test func memberListsSayWhoIsInTheCluster() throws {
        func interface(_ number: Int, _ last: [Int]) -> String {
            "interface {\nringnumber: \(number)\nmcastport: 54\(number)5\n"
                + last.map { "member {\nmemberaddr: 10.0.\(number).\($0)\n}\n" }.joined() + "}\n"
        }
        let one = try Self.conf("transport: udpu\nsecauth: off\n" + interface(0, [1, 2, 3]), "", .corosync1)
        #expect(
            one.nodes.map(\.id) == [0x0A00_0001, 0x0A00_0002, 0x0A00_0003]
                && one.nodes.map(\.name) == ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
        )
        #expect(one.warnings.isEmpty)
        let two = "transport: udpu\nsecauth: off\nrrp_mode: passive\n" + interface(0, [1, 2])
        #expect(
            try Self.conf(two + interface(1, [1, 2]), "", .corosync1).nodes.map(\.addresses) == [
                ["10.0.0.1", "10.0.1.1"], ["10.0.0.2", "10.0.1.2"],
            ]
        )
        #expect(Self.refusal(two + interface(1, [1]), "", .corosync1)?.problem.contains("1 members") == true)
    }

    @Test func timersFollowFromEachOtherAsInTheDaemons() throws {
        let zero = try Self.conf("transport: udpu\ntoken: 0\nhold: 0\ntoken_retransmit: 0\njoin: 0\nconsensus: 0")
            .timers
        #expect(zero == (try Self.conf("transport: udpu").timers))
        // hold is 0.8 retransmissions less 10 ms.
        let own = try Self.conf("transport: udpu\ntoken_retransmit: 500").timers
        #expect(own.tokenRetransmit == .milliseconds(500) && own.hold == .milliseconds(390))
        #expect(try Self.conf("transport: udpu\nhold: 100\ntoken_retransmit: 500").timers.hold == .milliseconds(100))
        #expect(try Self.conf("transport: udpu\ncancel_token_hold_on_retransmit: yes").timers.cancelsHoldOnRetransmit)
    }

    @Test(arguments: [
        (nil, CorosyncConf.Transport.udp, AddressOrder.ipv4), (nil, .udpu, .ipv6First), ("ipv4-6", .udpu, .ipv4First),
        ("ipv6", .udp, .ipv6),
    ])
    func hostNamesMeanTheAddressThatCorosyncTakes(
        _ version: String?,
        _ transport: CorosyncConf.Transport,
        _ order: AddressOrder
    ) throws {
        #expect(AddressOrder(version, .corosync3, transport) == order)
        let totem = "transport: \(transport)\n" + (version.map { "ip_version: \($0)" } ?? "")
        let rest = order == .ipv6 ? Self.nodes(2).replacing("10.0.1.", with: "fd00::") : Self.nodes(2)
        #expect(try Self.conf(totem, rest).addressOrder == order)
    }

    /// /etc/hosts as Debian installs it.
    @Test func aNameThatMeansLoopbackIsRefused() throws {
        let place = ConfigurationPlace(file: "c", line: 3)
        let own = ("node1", try #require(IPAddress("127.0.1.1")), place)
        let other = ("node2", try #require(IPAddress("10.0.0.2")), place)
        let error = #expect(throws: ConfigurationError.self) { try LoopbackNames.check([own, other]) }
        #expect(error?.problem.hasPrefix("node1 resolves to 127.0.1.1") == true)
        // Loopback is allowed if all nodes use it, as in the demo, or if the address is given literally.
        try LoopbackNames.check([own, ("node2", try #require(IPAddress("127.0.1.2")), place)])
        try LoopbackNames.check([("127.0.0.1", try #require(IPAddress("127.0.0.1")), place), other])
    }
}
