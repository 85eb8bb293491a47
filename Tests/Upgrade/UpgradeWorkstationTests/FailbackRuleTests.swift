import CmanConversion
import CmanTools
import Testing

@Suite struct FailbackRuleTests {
    private func rule(_ flags: String, _ priorities: [Int], manager: String = "") throws -> FailbackRule? {
        let members = priorities.enumerated().map { "<failoverdomainnode name='n\($0 + 1)' priority='\($1)'/>" }
        let text = """
            <cluster name='c'><clusternodes>\((1...3).map { "<clusternode name='n\($0)'/>" }.joined())</clusternodes>
            <rm \(manager)>
            <failoverdomains><failoverdomain name='d' \(flags)>\(members.joined())</failoverdomain></failoverdomains>
            <service name='a' domain='d'/></rm></cluster>
            """
        let document = try ClusterConfDocument(text, file: "cluster.conf")
        return FailbackRule(of: document.services[0], isCentral: document.hasCentralProcessing)
    }

    @Test(arguments: [
        ("ordered='1'", [1, 2, 2], true), ("ordered='1' nofailback='1'", [1, 2, 2], false),
        ("ordered='1'", [2, 2, 2], false), ("ordered='1'", [3, 1, 2], false), ("", [1, 2, 3], false),
        ("ordered='1'", [0, 101, 200], false), ("", [1, 1], true), ("nofailback='1'", [1, 1], true),
    ])
    func aJoinMovesAServiceOnlyToABetterNode(flags: String, priorities: [Int], moves: Bool) throws {
        let rule = try #require(try rule(flags, priorities))
        #expect(rule.destination(from: "n3", among: ["n1", "n2", "n3"], joining: "n1") == (moves ? "n1" : nil))
        #expect(rule.destination(from: "n3", among: ["n2", "n3"], joining: nil) == nil)
    }

    @Test(arguments: [
        ("ordered='1'", [1, 2, 3], true), ("ordered='1'", [1, 2, 2], true), ("ordered='1'", [1, 3, 2], false),
        ("ordered='1' nofailback='1'", [1, 2, 3], false), ("", [1, 2, 3], false),
    ])
    func withCentralProcessingADepartureMovesItToo(flags: String, priorities: [Int], moves: Bool) throws {
        let rule = try #require(try rule(flags, priorities, manager: "central_processing='1'"))
        #expect((rule.destination(from: "n3", among: ["n2", "n3"], joining: nil) != nil) == moves)
    }
}
