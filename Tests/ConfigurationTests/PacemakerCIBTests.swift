import Reporting
import Testing

@testable import Configuration

@Suite struct PacemakerCIBTests {
    static let text = """
        <cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="9">
          <configuration>
            <crm_config>
              <cluster_property_set id="other"><nvpair id="a" name="stonith-enabled" value="true"/></cluster_property_set>
              <cluster_property_set id="cib-bootstrap-options">
                <nvpair id="b" name="stonith-enabled" value="No"/>
                <nvpair id="c" name="dc-version" value="2.1.5-a3f44794f94"/>
              </cluster_property_set>
            </crm_config>
            <nodes>
              <node id="1" uname="alpha"/>
              <node id="2" uname="beta"><instance_attributes id="n"><nvpair id="d" name="standby" value="on"/></instance_attributes></node>
              <node id="far" type="remote" uname="far"/>
            </nodes>
            <resources>
              <primitive id="web" class="ocf" type="apache"/>
              <group id="g">
                <primitive id="f1" class="stonith" type="fence_ipmilan">
                  <instance_attributes id="i"><nvpair id="e" name="pcmk_host_list" value="alpha"/></instance_attributes>
                  <meta_attributes id="m"><nvpair id="f" name="target-role" value="Stopped"/></meta_attributes>
                </primitive>
              </group>
            </resources>
            <rsc_defaults><meta_attributes id="r"><nvpair id="h" name="resource-stickiness" value="100"/></meta_attributes></rsc_defaults>
          </configuration>
        </cib>
        """

    @Test func readsWhatAnUpgradeNeeds() throws {
        let cib = try PacemakerCIB(text: Self.text, file: "cib.xml")
        #expect(cib.nodes.map(\.id) == [1, 2] && cib.nodes.map(\.name) == ["alpha", "beta"] && cib.nodes.first?.place.line == 11)
        #expect(cib.featureSet == "3.16.2" && cib.version == "2.1.5-a3f44794f94" && cib.stickiness == "100")
        // The tools' own set goes first, wherever it stands.
        #expect(!cib.isFencingEnabled)
        #expect(cib.fencingDevices.map(\.id) == ["f1"] && cib.fencingDevices[0].isStopped)
        #expect(cib.fencingDevices[0].parameters == ["pcmk_host_list": "alpha"])
    }

    @Test func fencingIsOnUnlessItIsOff() throws {
        let cib = try PacemakerCIB(text: "<cib/>", file: "cib.xml")
        #expect(cib.isFencingEnabled && cib.stickiness == nil && cib.featureSet == nil)
    }

    @Test(arguments: [("<cluster/>", 1), ("<cib>\n<node", 2), ("", 1)]) func refusesWhatIsNoCIB(_ text: String, _ line: Int) {
        let error = #expect(throws: ConfigurationError.self) { try PacemakerCIB(text: text, file: "cib.xml") }
        #expect(error?.place == ConfigurationPlace(file: "cib.xml", line: line))
    }
}
