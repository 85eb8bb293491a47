import DaemonQueries
import Reporting
import TestSupport
import Testing
import UpgradeDriver

@testable import UpgradeAgent
@testable import UpgradeWorkstation

@Suite struct SafeguardTests {
    private func safeguards(property: String = "", parameter: String = "") throws -> Safeguards {
        let text = """
            <configuration><crm_config><cluster_property_set id="options">\(property)</cluster_property_set>
            </crm_config><resources>
            <primitive id="a" class="stonith"><instance_attributes id="p">\(parameter)</instance_attributes>
            </primitive><primitive id="b" class="stonith"/><primitive id="ip" class="ocf"/></resources></configuration>
            """
        var safeguards = Safeguards(configuration: try CIBElement(text))
        safeguards.freeze()
        safeguards.delayFencing(of: "node2")
        return safeguards
    }

    @Test func theyAreWhereFinishLooksForThem() throws {
        let plain = try safeguards()
        let sections = ["crm_config", "resources", "resources"].map { plain.configuration.elements($0)[0] }
        let found = zip(plain.changes, sections).map { CIBTools.value(of: $0.setting, in: $1) }
        #expect(found == ["freeze", "node2:5s", "node2:5s"] && found == plain.changes.map(\.value))
    }

    @Test(arguments: ["stop", "freeze"]) func theAdministratorsOwnChoiceStays(policy: String) throws {
        let chosen = try safeguards(
            property: #"<nvpair id="own" name="no-quorum-policy" value="\#(policy)"/>"#,
            parameter: #"<nvpair name="pcmk_delay_max" value="9"/>"#
        )
        #expect(chosen.changes.isEmpty)
    }

    @Test func thePolicyOfAConversionIsTemporaryToo() throws {
        let pair = #"<nvpair id="freeze-beside-the-bridge" name="no-quorum-policy" value="freeze"/>"#
        let converted = try safeguards(property: pair)
        #expect(converted.changes.first?.value == "freeze")
        #expect(converted.configuration.elements("crm_config", "cluster_property_set", "nvpair").count == 1)
    }

    /// The other partition would start what a frozen node still runs.
    @Test func nothingFreezesWithoutFencing() throws {
        #expect(try safeguards(property: #"<nvpair name="stonith-enabled" value="False"/>"#).changes.isEmpty)
    }

    @Test func finishDeletesOnlyWhatStillHasThePlannedValue() {
        let change = CIBChange(.property(name: "no-quorum-policy"), "freeze")
        let operations = NodeChange.cman(.withdraw(change)).operations
        guard case .stillHas(change)? = operations.first?.condition, operations.count == 1 else {
            Issue.record("\(operations)")
            return
        }
    }

    @Test func cutoverAsksAboutOtherClientsOfCman() throws {
        let stock = "ccsd\nclurgmgrd\nclurgmgrd\nrgmanager\ndlm_controld\n"
        #expect(CmanClients.question([("a", stock), ("b", "")]) == nil)
        let open = try #require(CmanClients.question([("a", stock), ("b", stock + "billing\n")]))
        #expect(open.text.contains("and billing on b may use cman."))
        #expect(CmanClients.question([("a", stock), ("c", nil)])?.text.contains("unknown which programs") == true)
        var answers = PlanAnswers()
        let results = [false, true].map { answers.give($0, to: open.question) }
        #expect(results == [false, true])
        #expect(answers.allowsSplitPrograms == true)
    }

    @Test func theBridgeNeedsProgramsThatSurviveTwoQuorateSides() {
        let open = CmanPlanner.question(aboutOverlap: 22)
        #expect(open.text.contains("quorum for 22 s"))
        #expect(open.text.contains("waits 30 s"))
        var answers = PlanAnswers()
        let results = [false, true].map { answers.give($0, to: open.question) }
        #expect(results == [false, true])
        #expect(answers.allowsQuorumOverlap == true)
    }

    @Test func onlyItsOptionsOrItsFileAskForTheBridge() throws {
        let folder = try TemporaryFolder()
        #expect(!CmanRequest().asksForBridge && !CmanRequest(converted: folder.path).asksForBridge)
        #expect(CmanRequest(bridgeHost: "root@spare").asksForBridge)
        try folder.write("bridge.yaml", "")
        #expect(CmanRequest(converted: folder.path).asksForBridge)
    }
}
