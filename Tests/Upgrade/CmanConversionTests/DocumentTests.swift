import CmanConversion
import Configuration
import Testing

@Suite struct DocumentTests {
    private static let script = "if (a &lt; b) follow(\"service:db\");"
    private static let conf = """
        <?xml version="1.0"?>
        <!-- config_version 6 had two nodes -->
        <cluster name='shop' config_version = '7'>
        \t<cman two_node="1" expected_votes="1"/>
        \t<clusternodes>
        \t\t<clusternode name='n1' /> <!-- rack 4 -->
        \t\t<clusternode name="n2"
        \t\t\tvotes="1"></clusternode>
        \t</clusternodes>
        \t<rm>
        \t\t<events><event name="e">\(script)</event><event name="f"><![CDATA[a < b]]></event></events>
        \t\t<service name="db">
        \t\t\t<ip address="192.0.2.1"/>
        \t\t</service>
        \t\t<service name="www"/>
        \t</rm>
        </cluster>

        """

    private func document(_ text: String = conf) throws -> ClusterConfDocument {
        try ClusterConfDocument(text, file: "cluster.conf")
    }

    /// Expects that `edit` makes these replacements and no others, however the file was saved.
    private func expect(_ changes: [String: String], from edit: (inout ClusterConfDocument) -> Void) throws {
        let expected = changes.reduce(Self.conf) { $0.replacing($1.key, with: $1.value) }
        let forms: [(String) -> String] = [
            { $0 }, { $0.replacing("\n", with: "\r\n") }, { "\u{FEFF}" + $0 }, { "\n  " + $0 },
        ]
        for saved in forms {
            var edited = try document(saved(Self.conf))
            edit(&edited)
            #expect(edited.text == saved(expected))
        }
    }

    @Test func changesOnlyTheVersion() throws { try expect(["'7'": "'10'"]) { $0.version = 10 } }

    @Test func removesOnlyTheLinesOfAService() throws {
        let lines = "\t\t<service name=\"db\">\n\t\t\t<ip address=\"192.0.2.1\"/>\n\t\t</service>\n"
        try expect([lines: ""]) { $0.removeServices(["service:db"]) }
    }

    @Test func removesOnlyANodeAndItsVotes() throws {
        try expect(["<clusternode name='n1' />": "", " two_node=\"1\"": ""]) { $0.removeNodes(["n1"]) }
    }

    @Test func addsOnlyWhatProxiesNeed() throws {
        let changes = [
            "name='n1'": "name='n1' nodeid='2'", "\tvotes=\"1\"": "\tvotes=\"1\" nodeid=\"1\"",
            "</cluster>": "\t<fence_daemon post_join_delay=\"-1\"/>\n</cluster>",
        ]
        try expect(changes) {
            $0.addMissingIDs(["n1": 2, "n2": 1])
            $0.waitForProxies()
        }
    }

    @Test(arguments: [("follow", "avoid"), ("a < b", "a > b"), (script, "")])
    func seesAnEditedScript(_ old: String, _ new: String) throws {
        #expect(try !document().hasSameContent(as: document(Self.conf.replacing(old, with: new))))
    }

    @Test(arguments: [
        ("<cluster/>", "<cluster><fence_daemon post_join_delay=\"-1\"/></cluster>"),
        ("<cluster><fence_daemon/></cluster>", "<cluster><fence_daemon post_join_delay=\"-1\"/></cluster>"),
        (
            "<cluster><fence_daemon post_join_delay='3'/><rm>]]<vm name='v'/>></rm></cluster>",
            "<cluster><fence_daemon post_join_delay='-1'/><rm>]]<!---->></rm></cluster>"
        ),
    ])
    func editsAFileWithoutLines(_ text: String, _ expected: String) throws {
        var edited = try document(text)
        edited.removeServices(["vm:v"])
        edited.waitForProxies()
        #expect(edited.text == expected)
    }

    @Test(arguments: [
        ("<!ENTITY e '<rm/>'>", true), ("<!ENTITY e ''><!ATTLIST cman two_node CDATA '1'>", true),
        ("<!ENTITY e 'text'>", false),
    ])
    func refusesOnlyWhatHasNoBytesOfItsOwn(_ declarations: String, _ isRefused: Bool) {
        let found = try? document("<!DOCTYPE cluster [\(declarations)]><cluster>&e;</cluster>")
        #expect((found == nil) == isRefused)
    }

    @Test func aConversionWithAddedIDsHasTheLinesOfTheOriginal() throws {
        let original = Sample(settings: "<!--\n--><novelty a='1'/>").text.replacing(#/ nodeid='.'/#, with: "")
        var numbered = try document(original)
        numbered.addMissingIDs(["n1": 1, "n2": 3, "n3": 2])
        let report = try ClusterConversion(text: numbered.text, file: "cluster.conf").report
        #expect(report.contains("node n2: id 3") && report.contains("line 4: <novelty>"))
        #expect(!report.contains("convert again"))
    }
}
