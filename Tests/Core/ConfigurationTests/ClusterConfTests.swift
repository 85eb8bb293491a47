import EngineKit
import Reporting
import Testing
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat

@testable import Configuration

@Suite struct ClusterConfTests {
    /// In the style of what system-config-cluster of RHEL 4 wrote.
    static let sample = """
        <?xml version="1.0"?>
        <cluster config_version="12" name="alpha">
          <fence_daemon clean_start="0" post_fail_delay="0" post_join_delay="3"/>
          <clusternodes>
            <clusternode name="node1.example.com" votes="1" nodeid="1">
              <fence>
                <method name="1">
                  <device name="apc" port="1"/>
                </method>
              </fence>
            </clusternode>
            <clusternode name="node2.example.com" votes="3"/>
            <clusternode name="node3.example.com" votes="0" nodeid="3">
              <multicast addr="224.0.0.1" interface="eth1"/>
            </clusternode>
          </clusternodes>
          <cman port="7000" expected_votes="4">
            <multicast addr="224.0.0.1"/>
          </cman>
          <fencedevices>
            <fencedevice agent="fence_apc" ipaddr="10.0.0.9" login="x" name="apc" passwd="y"/>
          </fencedevices>
          <rm>
            <failoverdomains/>
          </rm>
        </cluster>
        """

    @Test func readsWhatCmanUses() throws {
        let conf = try ClusterConf(text: Self.sample, file: "cluster.conf")
        #expect(conf.name == "alpha")
        #expect(conf.version == 12)
        #expect(conf.port == 7000)
        #expect(conf.expectedVotes == 4)
        #expect(conf.multicast == "224.0.0.1")
        #expect(conf.twoNode == false)
        #expect(conf.nodes.map(\.name) == ["node1.example.com", "node2.example.com", "node3.example.com"])
        #expect(conf.nodes.map(\.id) == [1, nil, 3])
        #expect(conf.nodes.map(\.votes) == [1, 3, 0])
        #expect(conf.nodes.map(\.multicastInterface) == [nil, nil, "eth1"])
        #expect(conf.nodes.map(\.place.line) == [5, 12, 13])
        #expect(conf.warnings.isEmpty)
    }

    @Test func sumsVotesWhereNoneAreExpected() throws {
        let conf = try ClusterConf(
            text:
                #"<cluster name="a" config_version="1"><clusternodes><clusternode name="x" votes="2"/><clusternode name="y"/></clusternodes></cluster>"#,
            file: "c"
        )
        #expect(conf.expectedVotes == 3)
        #expect(conf.port == 6809)
    }

    @Test func warnsAboutWhatHasNoEffect() throws {
        let text = Self.sample.replacing("<cman port", with: "<cmann/>\n<cman quorum_dev_poll=\"3\" port")
        let conf = try ClusterConf(text: text, file: "cluster.conf")
        #expect(
            conf.warnings.map(\.description) == [
                "cluster.conf:17: <cmann> is unknown and has no effect",
                "cluster.conf:18: quorum_dev_poll=\"3\" of <cman> has no effect",
            ]
        )
    }

    private static let onTotem = """
        <cluster name="oacluster" config_version="7">
          <cman expected_votes="3"/>
          <totem token="2000" secauth="off" rrp_problem_count_threshold="20"/>
          <clusternodes>
            <clusternode name="127.0.0.1" nodeid="1"/><clusternode name="127.0.0.2" nodeid="2" votes="2"/>
          </clusternodes>
        </cluster>
        """

    /// The address is that of the recorded rings of cman, the timers are those in their logs (captures/openais).
    @Test func isTheRingsFileForCmanOnTotem() throws {
        let conf = try ClusterConf(text: Self.onTotem, file: "cluster.conf", isOnTotem: true)
        let rhel5 = try conf.corosyncConf(of: .openais080)
        #expect(rhel5.networks == [TotemNetwork(port: 5405, group: IPAddress("239.192.211.136"))])
        #expect(rhel5.cmanClusterID == 54196 && rhel5.configVersion == 7 && !rhel5.hasVoteQuorum)
        #expect(rhel5.timers.token == .seconds(2) && rhel5.timers.tokenRetransmit == .milliseconds(99))
        #expect(rhel5.timers.consensus == .milliseconds(4800) && rhel5.timers.join == .milliseconds(60))
        #expect(rhel5.nodes.map(\.id) == [1, 2] && rhel5.nodes.map(\.votes) == [1, 2] && rhel5.expectedVotes == 3)
        #expect(rhel5.warnings.isEmpty && rhel5.security.scheme(of: .openais080) == nil)
        let rhel6 = try conf.corosyncConf(of: .corosync1)
        #expect(rhel6.timers.consensus == .milliseconds(400) && rhel6.timers.tokenRetransmit == .milliseconds(476))
        let first = try conf.corosyncConf(of: .totem2005)
        #expect(first.networks == [TotemNetwork(port: 6809, group: IPAddress("224.0.9.1"))])
        let error = #expect(throws: ConfigurationError.self) { try conf.corosyncConf(of: .corosync2) }
        #expect(error?.problem.contains("corosync-2") == true)
    }

    @Test func aTokenTimeoutOutOfAllBoundsIsRefused() throws {
        let text = Self.onTotem.replacing("token=\"2000\"", with: "token=\"\(Int64.max)\"")
            .replacing("</clusternodes>", with: "<clusternode name=\"127.0.0.3\" nodeid=\"3\"/></clusternodes>")
        let conf = try ClusterConf(text: text, file: "c", isOnTotem: true)
        let error = #expect(throws: ConfigurationError.self) { try conf.corosyncConf(of: .corosync1) }
        #expect(error?.place.line == 3)
    }

    @Test func onTotemEveryNodeNeedsAnID() throws {
        let text = Self.onTotem.replacing(" nodeid=\"2\"", with: "")
        let conf = try ClusterConf(text: text, file: "c", isOnTotem: true)
        let nameless = #expect(throws: ConfigurationError.self) { try conf.corosyncConf(of: .openais080) }
        #expect(nameless?.place.line == 5)
    }

    /// `onTotem` with a second network. `one` and `other` are attributes of the nodes' alternate names, and `cman` goes
    /// inside `<cman>`.
    private func onTwoNetworks(_ one: String = "", _ other: String = "", cman: String = "") throws -> ClusterConf {
        let text = Self.onTotem.replacing("expected_votes=\"3\"/>", with: "expected_votes=\"3\">\(cman)</cman>")
            .replacing("nodeid=\"1\"/>", with: "nodeid=\"1\"><altname name=\"127.0.1.1\"\(one)/></clusternode>")
            .replacing("votes=\"2\"/>", with: "votes=\"2\"><altname name=\"127.0.1.2\"\(other)/></clusternode>")
        // The legacy protocol ignores the second network.
        #expect(try ClusterConf(text: text, file: "c").nodes.allSatisfy { $0.alternate == nil })
        return try ClusterConf(text: text, file: "c", isOnTotem: true)
    }

    @Test func anAltnameIsASecondNetwork() throws {
        let conf = try onTwoNetworks()
        let group = IPAddress("239.192.211.136")
        let rhel5 = try conf.corosyncConf(of: .openais080)
        #expect(rhel5.networks == [TotemNetwork(port: 5405, group: group), TotemNetwork(port: 5405, group: group)])
        #expect(
            rhel5.redundantRing.mode == .active
                && rhel5.nodes.map(\.addresses) == [1, 2].map { ["127.0.0.\($0)", "127.0.1.\($0)"] }
        )
        let rhel6 = try conf.corosyncConf(of: .corosync1)
        let next = IPAddress("239.192.211.137")
        #expect(rhel6.networks == [TotemNetwork(port: 5405, group: group), TotemNetwork(port: 5405, group: next)])
        // `<totem>` overrides cman's default of 3.
        #expect(rhel6.redundantRing.mode == .passive && rhel6.redundantRing.problemCountThreshold == 20)
        #expect(throws: ConfigurationError.self) { try conf.corosyncConf(of: .totem2005) }
    }

    @Test func theSecondNetworkHasAGroupOfItsOwn() throws {
        let cman =
            "<multicast addr=\"239.192.1.1\" port=\"5500\" ttl=\"2\"/><altmulticast addr=\"239.192.1.2\" port=\"5502\" ttl=\"3\"/>"
        let (first, second) = (IPAddress("239.192.1.1"), IPAddress("239.192.1.2"))
        let conf = try onTwoNetworks(cman: cman)
        #expect(
            try conf.corosyncConf(of: .corosync1).networks == [
                TotemNetwork(port: 5500, group: first, hops: 2), TotemNetwork(port: 5502, group: second, hops: 3),
            ]
        )
        let rhel5 = try conf.corosyncConf(of: .openais080)
        #expect(rhel5.networks == [TotemNetwork(port: 5405, group: first), TotemNetwork(port: 5405, group: first)])
        #expect(rhel5.warnings.count == 1)
        let own = " mcast=\"239.192.1.9\" port=\"5600\""
        for generation in [TotemGeneration.openais080, .corosync1] {
            let network = try onTwoNetworks(own, own).corosyncConf(of: generation).networks[1]
            #expect(network == TotemNetwork(port: 5600, group: IPAddress("239.192.1.9")))
        }
        let different = try onTwoNetworks(own, "")
        #expect(throws: ConfigurationError.self) { try different.corosyncConf(of: .corosync1) }
        let same = try onTwoNetworks(
            cman: "<multicast addr=\"239.192.1.1\"/><altmulticast addr=\"239.192.1.1\" port=\"5406\"/>"
        )
        #expect(throws: ConfigurationError.self) { try same.corosyncConf(of: .corosync1) }
    }

    /// Each fault, the line that the error must name, and part of the message.
    static let faults: [(old: String, new: String, line: Int, part: String)] = [
        ("name=\"alpha\"", "name=\"a_name_that_is_too_long\"", 2, "1 to 15 bytes"),
        ("config_version=\"12\"", "config_version=\"twelve\"", 2, "config_version"),
        ("votes=\"3\"/>", "votes=\"256\"/>", 12, "votes=\"256\""),
        ("nodeid=\"3\"", "nodeid=\"1\"", 13, "nodeid 1 is used twice"),
        ("nodeid=\"3\"", "nodeid=\"5000\"", 13, "1 to 4096"),
        ("node2.example.com", "node1.example.com", 12, "is listed twice"),
        ("port=\"7000\"", "port=\"70000\"", 17, "UDP port"),
        ("expected_votes=\"4\"", "expected_votes=\"0\"", 17, "expected_votes"),
        ("<cman port", "<gulm/><cman port", 17, "gulm"),
        ("<cman port", "<cman two_node=\"2\" port", 17, "two_node"),
        ("<cman port", "<cman two_node=\"1\" port", 2, "two_node needs"),
        ("</clusternodes>", "</clusternode>", 16, "not well-formed"),
    ]

    @Test(arguments: faults) func namesLineAndRemedy(_ fault: (old: String, new: String, line: Int, part: String))
        throws
    {
        let text = Self.sample.replacing(fault.old, with: fault.new)
        let error = #expect(throws: ConfigurationError.self) { try ClusterConf(text: text, file: "cluster.conf") }
        #expect(error?.place.line == fault.line)
        #expect(error?.problem.contains(fault.part) == true, "\(error.map(String.init(describing:)) ?? "")")
        #expect(error?.remedy.isEmpty == false)
        #expect(error?.description.contains("\n") == false)
    }

    @Test func refusesWhatIsNoClusterConf() {
        #expect(throws: ConfigurationError.self) { try ClusterConf(text: "", file: "c") }
        #expect(throws: ConfigurationError.self) { try ClusterConf(text: "totem {", file: "c") }
        #expect(throws: ConfigurationError.self) { try ClusterConf(text: "<html/>", file: "c") }
        let missing = #expect(throws: ConfigurationError.self) {
            try ClusterConf(contentsOf: "/nonexistent/cluster.conf")
        }
        #expect(
            missing?.description
                == "/nonexistent/cluster.conf: No such file or directory; check the path and its permissions"
        )
    }
}
