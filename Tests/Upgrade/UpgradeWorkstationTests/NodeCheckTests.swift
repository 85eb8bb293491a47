import EngineKit
import Foundation
import PacemakerPreflight
import Reporting
import TestSupport
import Testing
import UpgradeDriver

@testable import UpgradeAgent

/// What the agent makes of the CIB, and what it logs.
@Suite struct NodeCheckTests {
    @Test(arguments: 1...20 as ClosedRange<UInt64>) func timesAreFoundInAnyNotationAndPlace(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let minutes = (0..<4).map { _ in Int.random(in: 1...90, using: &random) }
        let texts = minutes.map {
            ["\($0)min", "\($0 * 60)", "\($0 * 60_000)ms", "PT\($0)M"].randomElement(using: &random)!
        }
        let operations = """
            <operations id="o"><op name="stop" interval="0" timeout="\(texts[0])"/>
            <op name="monitor" interval="\(texts[1])" role="Promoted"/><op name="monitor" interval="\(texts[2])"/>
            <op name="monitor" interval="P1D"/><op name="monitor" interval="1" enabled="false"/></operations>
            """
        let cib = """
            <cib><resources><template id="t">\(operations)</template><clone id="c"><group id="g">
            <primitive id="a" template="t"/><primitive id="b"><operations id-ref="o"/></primitive></group></clone>
            </resources><op_defaults><meta_attributes><nvpair name="timeout" value="\(texts[3])"/></meta_attributes>
            </op_defaults></cib>
            """
        let seconds = minutes.map { Double($0 * 60) }
        let expected = ResourceCatalog.Primitive(
            timeout: max(seconds[0], seconds[3]),
            monitorInterval: max(seconds[1], seconds[2])
        )
        let catalog = try ResourceCatalog(cib: cib)
        #expect(catalog.primitives == ["a": expected, "b": expected] && catalog.members["c"] == ["a", "b"])
        let cut = String(cib.prefix(Int.random(in: 0..<cib.count, using: &random)))
        #expect(throws: (any Error).self) { try ResourceCatalog(cib: cut) }
    }

    @Test func aStaleOrTruncatedCIBIsNotOnDisk() {
        func cib(_ epoch: Int) -> String { "<cib admin_epoch='0' epoch='\(epoch)'><configuration/></cib>\n" }
        let stored = [cib(10), cib(11), cib(9), String(cib(10).dropLast(5)), ""]
        #expect(stored.map { CIBTools.isCurrent($0, comparedTo: cib(10)) } == [true, true, false, false, false])
    }

    @Test func aCheckThatCouldNotRunHasNotPassed() {
        let warning = Finding.warn(nil, "could not be listed", remedy: "fix it")
        let verdicts = NodeChecks.verdicts(from: [
            .agents: [warning], .scheduler: [], .schema: [.ok("")], .resources: [],
        ])
        #expect(Set(verdicts.filter { $0.value == .passed }.keys) == [.schema, .resources] && verdicts.count == 5)
    }

    @Test func theLogHasEachStatusAndNoSecret() throws {
        let folder = try TemporaryFolder()
        let log = CommandLog(node: "node1", path: "\(folder.path)/log")
        let key = UpgradePlan.File(name: "key", path: "\(folder.path)/authkey", digest: "", isSecret: true)
        let relay = Agent.RelayCommands(
            reopen: { try Tool.run("sh", ["-c", "echo secret; exit 7"]) },
            moveCIBAside: {}
        )
        let runner = OperationRunner(program: "", contents: ["key": Array("secret".utf8)], relay: relay)
        let operations = [NodeChange.write([key]), .reopen, .setCIBAside].flatMap(\.operations)
        #expect(throws: Tool.Failure.self) { try runner.run(operations, log: log) }
        #expect(log.records.map(\.status) == [0, 7])
        let text = try String(contentsOfFile: "\(folder.path)/log", encoding: .utf8)
        #expect(text.split(separator: "\n").count == 2 && !text.contains("secret"))
        #expect(
            !NodeChange.renumber(node: "a", id: 1, definition: "secret").operations.contains {
                $0.text.contains("secret")
            }
        )
    }
}
