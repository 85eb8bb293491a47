import EngineKit
import Testing
import UpgradeAgent
import UpgradeDriver

/// Which resources serve only together.
@Suite struct ColocationTests {
    private func sets(_ constraints: String) throws -> [Set<String>]? {
        let cib = """
            <configuration><resources><clone id="clone"><primitive id="db"/></clone><primitive id="ip" template="t"/>
            <group id="group"><primitive id="x"/><primitive id="y"/></group></resources>
            <constraints>\(constraints)</constraints><tags><tag id="tag"><obj_ref id="group"/></tag></tags>
            </configuration>
            """
        return try ResourceCatalog(cib: cib).colocated
    }

    @Test(arguments: [
        ("rsc='ip' with-rsc='clone' with-rsc-role='Promoted' score='INFINITY'", ["db", "ip"]),
        ("rsc='clone' rsc-role='Master' with-rsc='ip' score='2000'", ["db", "ip"]),
        ("rsc='t' with-rsc='tag' score='+INFINITY'", ["ip", "x", "y"]),
        ("rsc='ip' with-rsc='clone' score='INFINITY'", []),
        ("rsc='ip' with-rsc='clone' with-rsc-role='Promoted' score='-INFINITY'", []),
        ("rsc='ip' with-rsc='group' score='100'", []),
    ])
    func onlyAMandatoryTieOrOneToAPrimaryCounts(attributes: String, expected: [String]) throws {
        let found = try sets("<rsc_colocation \(attributes)/>")?.first { $0.contains("ip") } ?? []
        #expect(found.sorted() == expected)
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>) func aChainIsOneSetInAnyOrderAndNotation(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let ids = ["a", "b", "c", "ip", "x"].shuffled(using: &random)
        let constraints = zip(ids, ids.dropFirst()).map { one, other in
            let set = "<resource_set><resource_ref id='\(one)'/><resource_ref id='\(other)'/></resource_set>"
            return Bool.random(using: &random)
                ? "<rsc_colocation score='INFINITY' rsc='\(one)' with-rsc='\(other)'/>"
                : "<rsc_colocation score='INFINITY'>\(set)</rsc_colocation>"
        }
        #expect(try sets(constraints.shuffled(using: &random).joined()) == [Set(ids + ["y"])])
    }
}
