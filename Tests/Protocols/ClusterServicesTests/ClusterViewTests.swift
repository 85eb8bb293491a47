import ClusterServices
import EngineKit
import Testing
import TotemWire

@Suite struct ClusterViewTests {
    private func node(_ id: UInt32, boot: UInt64? = nil) -> ClusterView.Node {
        ClusterView.Node(id: id, name: "node\(id)", address: "10.0.0.\(id)", bootTimestamp: boot)
    }

    @Test func changesAreToldOnce() {
        var view = ClusterView()
        func changes(_ nodes: ClusterView.Node...) -> [String] {
            view.update(to: nodes).map { "\($0.viewNumber): \($0.clusterNode.nodeID) \($0.clusterChange)" }
        }
        #expect(changes(node(2), node(1)) == ["1: 1 joined", "1: 2 joined"])
        #expect(changes(node(1, boot: 7), node(2)) == [])
        #expect(changes(node(1), node(3)) == ["2: 2 left", "2: 3 joined"])
        #expect(changes(node(1, boot: 8), node(3)) == ["3: 1 reconfigured"])
        #expect(view.members.map(\.initialViewNumber) == [1, 2])
    }

    @Test func membersOfOpenaisTellWhenTheyStarted() {
        let network = DialectNetwork<OpenAIS080>(nodes: [1, 2], seed: 1) { $0.bootTime = 77 }
        network.start(1, 2)
        #expect(network.run(.seconds(60)) { $0.isCluster(1, 2) })
        #expect(network[1]?.bootTime(of: 2) == 77)
    }
}
