import CmanConversion
import Testing
import WireFormat

@Suite struct SafeguardTranslationTests {
    @Test func onlyABridgedClusterFreezes() throws {
        let addresses = ["n1": "10.0.1.1", "n2": "10.0.1.2", "n3": "10.0.1.3"].compactMapValues { IPAddress($0) }
        func policy(_ sample: Sample, _ bridge: BridgeRequest) throws -> [String] {
            try CIBElements(sample.converted(bridge: bridge)).values(of: "no-quorum-policy")
        }
        #expect(try policy(Sample(), BridgeRequest(newAddresses: addresses)) == ["freeze"])
        #expect(try policy(Sample(), BridgeRequest()).isEmpty)
        // Its fencing waits for a person.
        #expect(try policy(Sample(node: "", devices: ""), BridgeRequest(newAddresses: addresses)) == ["freeze"])
    }

    @Test func twoNodesGetADelayUnlessTheyHaveOne() throws {
        func delays(nodes: Int, _ attribute: String = "") throws -> Set<String> {
            let list = (1...nodes).map {
                "<clusternode name='n\($0)' nodeid='\($0)'><fence><method name='1'>"
                    + "<device name='pdu' port='\($0)' \($0 == 2 ? attribute : "")/></method></fence></clusternode>"
            }
            let text =
                "<cluster name='shop' config_version='1'><clusternodes>\(list.joined())</clusternodes>"
                + "<fencedevices><fencedevice name='pdu' agent='fence_apc' ipaddr='pdu'/></fencedevices></cluster>"
            return Set(try CIBElements(ClusterConversion(text: text, file: "f")).values(of: "pcmk_delay_base"))
        }
        #expect(try delays(nodes: 2) == ["n1:5s"])
        #expect(try delays(nodes: 2, "delay='9'") == ["9s"])
        #expect(try delays(nodes: 3).isEmpty)
    }
}
