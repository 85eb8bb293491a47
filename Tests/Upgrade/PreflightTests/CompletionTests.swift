import Configuration
import EngineKit
import PacemakerPreflight
import RelayConfiguration
import TestSupport
import Testing
import TotemWire

@testable import Preflight

/// Old files without a nodelist get one from the running ring's members.
@Suite struct CompletionTests {
    /// What `corosync-cmapctl` of corosync 2.4.6 prints of three nodes in two networks, shortened.
    static let two = """
        runtime.totem.pg.mrp.srp.mcast_rx (u64) = 43
        runtime.totem.pg.mrp.srp.members.1.config_version (u64) = 0
        runtime.totem.pg.mrp.srp.members.1.ip (str) = r(0) ip(10.83.0.1) r(1) ip(10.84.0.1) \n\
        runtime.totem.pg.mrp.srp.members.1.join_count (u32) = 1
        runtime.totem.pg.mrp.srp.members.1.status (str) = joined
        runtime.totem.pg.mrp.srp.members.10.ip (str) = r(0) ip(10.83.0.10) r(1) ip(10.84.0.10) \n\
        runtime.totem.pg.mrp.srp.members.10.status (str) = joined
        runtime.totem.pg.mrp.srp.members.2.ip (str) = r(0) ip(10.83.0.2) r(1) ip(10.84.0.2) \n\
        runtime.totem.pg.mrp.srp.members.2.status (str) = joined
        runtime.votequorum.this_node_id (u32) = 1
        """

    static let votes = """

        Membership information
        ----------------------
            Nodeid      Votes Name
                 1          1 10.83.0.1 (local)
                 2          3 10.83.0.2
                10          1 10.83.0.10
        """

    static let old = """
        totem {
        version: 2
        rrp_mode: passive
        nodeid: 1
        interface {
        ringnumber: 0
        bindnetaddr: 10.83.0.0
        }
        interface {
        ringnumber: 1
        bindnetaddr: 10.84.0.0
        mcastport: 5407
        }
        }
        quorum {
        provider: corosync_votequorum
        }
        """

    static let cib = """
        <cib crm_feature_set="3.0.14"><configuration><nodes>
        <node id="1" uname="alpha"/><node id="2" uname="beta"/><node id="10" uname="gamma"/>
        </nodes></configuration></cib>
        """

    private func completed(_ members: String, old: String = old, cib: String? = cib) throws -> String {
        try CompletedConfiguration(
            old,
            file: "old.conf",
            running: try RunningMembers(text: members, file: "members.txt"),
            cib: try cib.map { try PacemakerCIB(text: $0, file: "cib.xml") }
        ).text
    }

    @Test func writesTheNodelistOfTheRunningRing() throws {
        let text = try completed(Self.two + Self.votes)
        #expect(text.hasPrefix(Self.old + "\n"))
        let nodes = try CorosyncConf(tolerating: text, file: "copy.conf", generation: .corosync2).nodeSections
        #expect(nodes.map { $0.value("nodeid")?.value } == ["1", "2", "10"])
        #expect(nodes.map { $0.value("name")?.value } == ["alpha", "beta", "gamma"])
        #expect(nodes.map { $0.value("ring0_addr")?.value } == ["10.83.0.1", "10.83.0.2", "10.83.0.10"])
        #expect(nodes.map { $0.value("ring1_addr")?.value } == ["10.84.0.1", "10.84.0.2", "10.84.0.10"])
        #expect(nodes.map { $0.value("quorum_votes")?.value } == [nil, "3", nil])
    }

    /// The relay accepts the copy together with the new file. Both have the running ring's token timeout: 1000 ms for
    /// any number of nodes.
    @Test func relayTakesTheCopy() throws {
        let folder = try TemporaryFolder()
        let key = try folder.write("authkey", String(repeating: "k", count: 128))
        let old = Self.old.replacing("version: 2", with: "version: 2\ncluster_name: shop\nkeyfile: \(key)")
        let copy = try completed(Self.two, old: old)
        let new = try CorosyncConversion(copy, file: "copy.conf").text
        let settings = try RelaySettings(
            old: try folder.write("old.conf", copy),
            new: try folder.write("new.conf", new)
        )
        #expect(settings.token == .milliseconds(1000))
        #expect(settings.nodes.map(\.name) == ["alpha", "beta", "gamma"])
        #expect(
            settings.oldNetworks.map(\.port) == [5405, 5407] && settings.nodes.allSatisfy { $0.links == $0.addresses }
        )
    }

    static let refusals: [(members: String, old: String, place: String, part: String)] = [
        (
            two.replacing("2.status (str) = joined", with: "2.status (str) = left"), old, "members.txt:8",
            "node 2 (10.83.0.2) has left"
        ),
        (two.replacing("members.2.", with: "members.3."), old, "cib.xml:2", "node 2 (beta)"),
        (two, old + "\nquorum {\nvotes: 2\n}", "old.conf:19", "corosync-quorumtool"),
        (two, old + "\nnodelist {\nnode {\nring0_addr: 10.83.0.1\n}\n}", "old.conf:19", "--members"),
        ("", old, "members.txt", "corosync-cmapctl"),
        (two.replacing("ip(10.83.0.2) r(1) ip(10.84.0.2)", with: "ip()"), old, "members.txt:8", "no address"),
    ]

    @Test(arguments: refusals) func guessesNothing(
        _ refusal: (members: String, old: String, place: String, part: String)
    ) throws {
        let error = #expect(throws: ConfigurationError.self) { try completed(refusal.members, old: refusal.old) }
        let reasons = error?.all ?? []
        #expect(reasons.count == 1 && reasons.first?.description.contains(refusal.part) == true, "\(reasons)")
        #expect(reasons.first.map { "\($0.place)" } == refusal.place)
    }
}
