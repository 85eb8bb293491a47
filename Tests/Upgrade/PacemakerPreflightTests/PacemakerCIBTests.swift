import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import TestSupport
import Testing

@testable import PacemakerConfiguration
@testable import PacemakerPreflight

@Suite struct PacemakerCIBTests {
    private func resource(_ id: String, in resources: String) throws -> Resource {
        try #require(try Cluster(resources: resources).cib.resources.first { $0.id == id })
    }

    @Test func readsNodesAndProperties() throws {
        let text = """
            <cib crm_feature_set="3.16.2"><configuration><crm_config>
            <cluster_property_set id="cib-bootstrap-options"><nvpair name="no-quorum-policy" value="Ignore"/></cluster_property_set>
            \(set("cluster_property_set", ["no-quorum-policy": "freeze", "dc-version": "2.1.5-a3f"], "score='INFINITY'"))
            </crm_config><nodes>
            <node id="1" uname="alpha"/><node id="2" uname="beta"/><node id="far" type="remote" uname="far"/>
            </nodes></configuration></cib>
            """
        let cib = try PacemakerCIB(text: text, file: "cib.xml")
        #expect(
            cib.nodes.map(\.id) == [1, 2] && cib.nodes.map(\.name) == ["alpha", "beta"]
                && cib.nodes.first?.place.line == 5
        )
        #expect(cib.version == "2.1.5-a3f" && cib.noQuorumPolicy == "ignore" && !cib.hasStatus)
        #expect(try Cluster().cib.noQuorumPolicy == "stop")
        #expect(
            try Cluster(version: "1.1.24", properties: ["no_quorum_policy": "ignore"]).cib.noQuorumPolicy == "ignore"
        )
    }

    @Test func followsTemplatesAndReferencesInBothDirections() throws {
        let resources = """
            <primitive id='a' template='t'><meta_attributes id-ref='later'/>
            <instance_attributes><nvpair id-ref='pair' name='delay'/><nvpair id-ref='nowhere'/></instance_attributes></primitive>
            <template id='t' class='stonith' type='fence_x'>\(parameters(["delay": "1", "pcmk_host_list": "node1"]))</template>
            \(primitive("b", "lsb:b", "<meta_attributes id='later'><nvpair name='target-role' value='Stopped'/></meta_attributes>"
                + "<operations><op><instance_attributes><nvpair id='pair' name='other' value='7'/></instance_attributes></op></operations>"))
            """
        let found = try resource("a", in: resources)
        #expect(found.agent == "stonith:fence_x" && found.isStopped)
        #expect(found.parameters[.delay] == .fixed("7") && found.parameters[.hostList] == .fixed("node1"))
    }

    @Test func findsTheDLMBehindATemplate() throws {
        let template = "<template id='t' class='ocf' provider='pacemaker' type='controld'/>"
        #expect(try Cluster(resources: template).cib.whereDLMIs == nil)
        #expect(try Cluster(resources: template + "<primitive id='dlm' template='t'/>").cib.whereDLMIs?.line == 4)
    }

    /// Sets on a primitive, its group and the defaults, with random scores and rules, against a direct statement of the
    /// precedence.
    @Test(arguments: 0..<40 as Range<UInt64>) func appliesPrecedence(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        var expected = Setting.unset
        let owners = (0..<3).map { owner in
            let sets = (0..<Int.random(in: 0...3, using: &random)).map { index in
                (
                    index: index, score: Int.random(in: -1...1, using: &random),
                    hasRule: Int.random(in: 0..<4, using: &random) == 0
                )
            }
            if expected == .unset, let best = sets.max(by: { ($0.score, $0.index) < ($1.score, $1.index) }) {
                expected = best.hasRule ? .conditional : .fixed("\(owner)\(best.index)")
            }
            return sets.map {
                set("meta_attributes", ["priority": "\(owner)\($0.index)"], "score='\($0.score)'", rule: $0.hasRule)
            }
            .joined()
        }
        let text = Cluster(resources: "<group id='g'>\(primitive("p", "lsb:p", owners[0]))\(owners[1])</group>").text
        let cib = try PacemakerCIB(
            text: text.replacing("<rsc_defaults>", with: "<rsc_defaults>" + owners[2]),
            file: "cib.xml"
        )
        #expect(cib.resources.last?.meta[.priority] == expected)
    }

    /// Well-formed XML with the CIB's words in any arrangement is refused or checked, and never crashes.
    @Test(arguments: 0..<60 as Range<UInt64>) func survivesAnyArrangement(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let elements = """
            primitive group clone bundle rkt template meta_attributes instance_attributes attributes nvpair rule expression rsc_location \
            resource_set resource_ref rsc_ticket fencing-level tag obj_ref node node_state transient_attributes configuration status
            """.split(separator: " ")
        let keys =
            "id id-ref class type name value score rsc rsc-pattern node target target-pattern devices index uname"
            .split(
                separator: " "
            )
        let values =
            [
                "", "a", "stonith", "node1", "fence1", "-INFINITY", "9223372036854775807m", "-9223372036854775808", "(",
                "PT", ":", "2",
            ]
            + Attributes.Name.allCases.map(\.rawValue)
        func tree(_ depth: Int) -> String {
            (0..<Int.random(in: 0...3, using: &random)).map { _ in
                let element = elements.randomElement(using: &random)!
                let attributes = keys.shuffled(using: &random).prefix(8).map {
                    " \($0)='\(values.randomElement(using: &random)!)'"
                }
                return "<\(element)\(attributes.joined())>\(depth > 0 ? tree(depth - 1) : "")</\(element)>"
            }.joined()
        }
        let sections = "<fencing-topology>\(tree(1))</fencing-topology><tags>\(tree(2))</tags>"
        let cluster = Cluster(size: 2, resources: tree(4), constraints: tree(4), sections: sections, status: tree(3))
        let findings = try cluster.findings(to: "3")
        #expect(findings.allSatisfy { !$0.subject.isEmpty && ($0.severity > .warning || $0.remedy != nil) })
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func refusesEveryTruncation(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let text = Cluster().text
        let part = String(text.prefix(Int.random(in: 0..<text.count, using: &random)))
        #expect(throws: ConfigurationError.self) { try PacemakerCIB(text: part, file: "cib.xml") }
    }

    static let refusals: [(text: String, problem: String)] = [
        ("<cluster/>", "the root element is <cluster>"), ("<cib>\n<node", "not well-formed"),
        ("<cib/>", "has no <configuration>"),
        ("<!DOCTYPE cib [<!ENTITY a 'b'>]><cib/>", "<!ENTITY>"),
        (Cluster(resources: "<primitive id='p' template='gone'/>").text, "uses the template gone"),
        (Cluster(properties: ["dc-version": String(repeating: "9", count: 70_000)]).text, "longer than 65536 bytes"),
    ]

    @Test(arguments: refusals.indices) func refusesWhatIsNoCIB(_ index: Int) {
        let error = #expect(throws: ConfigurationError.self) {
            try PacemakerCIB(text: Self.refusals[index].text, file: "cib.xml")
        }
        #expect(error?.problem.contains(Self.refusals[index].problem) == true)
    }

    @Test func readsMoreThanAConfigurationFileMayHave() throws {
        let operation = "<lrm_rsc_op id='r_last_0' transition-magic='\(String(repeating: "0", count: 1000))'/>"
        let history = "<node_state uname='node1'><lrm>\(String(repeating: operation, count: 5000))</lrm></node_state>"
        let folder = try TemporaryFolder()
        let cib = try #require(try PacemakerCIB.named(try folder.write("cib.xml", Cluster(status: history).text)))
        #expect(cib.text.utf8.count > 5_000_000 && cib.nodes.count == 3 && cib.nodeStates.count == 1)
    }

    @Test func readsAPipe() throws {
        var ends: [Int32] = [0, 0]
        try #require(pipe(&ends) == 0)
        defer { close(ends[0]) }
        let text = Cluster().text
        write(ends[1], text, text.utf8.count)
        close(ends[1])
        #expect(try PacemakerCIB(contentsOf: "/proc/self/fd/\(ends[0])").nodes.count == 3)
    }

    @Test func prefersTheLiveCIB() throws {
        let folder = try TemporaryFolder()
        let file = try folder.write("cib.xml", Cluster(size: 2).text)
        func read(_ file: String, status: Int32) throws -> PacemakerCIB? {
            try PacemakerCIB.local(file: file) { () throws(ClusterTool.Failure) in
                ClusterTool.Answer(status: status, output: Cluster().text)
            }
        }
        let (live, disk) = (try read(file, status: 0), try read(file, status: 102))
        #expect(live?.origin == .live && live?.nodes.count == 3)
        #expect(
            disk?.origin == .disk(reason: "`cibadmin --query` failed with exit status 102") && disk?.nodes.count == 2
        )
        #expect(try read("\(folder.path)/none", status: 102) == nil)
    }

    @Test(
        arguments: [
            ("5", 5), (" 5 s", 5), ("2min", 120), ("1500ms", 1), ("1h", 3600), ("PT1M30S", 90), ("1.5s", 1),
            ("9223372036854775807m", 1_000_000),
            ("", nil), ("-5", nil), ("5x", nil), ("PT", nil), ("soon", nil),
        ] as [(String, Int?)]
    )
    func readsDurations(_ text: String, _ seconds: Int?) { #expect(CIBValue.seconds(text) == seconds) }

    @Test(arguments: ["(a{999}){999}", "(a*)\\1", "((((((((a+)+)+)+)+)+)+)+)", "("]) func compilesNoCostlyPattern(
        _ text: String
    ) {
        #expect(NamePattern(text) == nil)
    }
}
