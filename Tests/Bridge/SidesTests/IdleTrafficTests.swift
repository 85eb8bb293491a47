import EngineKit
import TestSupport
import Testing
import TotemWire

@Suite struct IdleTrafficTests {
    @Test(.slow, arguments: [TotemGeneration.corosync3, .corosync1])
    func closedPortsCostNothing(generation: TotemGeneration) {
        let lab = Lab(nodes: [1, 2, 3], isUDPU: false, generation: generation)
        for id: UInt32 in 1...2 { lab.startLegacy(id) }
        lab.run(for: .seconds(70))
        lab.startTotem(3)
        lab.startBridge()
        #expect(lab.run(atMost: .seconds(60)) { $0.agree(on: $0.nodes) })
        lab.recordsDatagrams = true
        func idleDatagrams() -> Int {
            lab.run(for: .seconds(12))
            let count = lab.proxyDatagrams.count
            lab.run(for: .seconds(30))
            return lab.proxyDatagrams.count - count
        }
        let before = idleDatagrams()
        for port: UInt8 in 100..<250 {
            lab.listen(1, on: port)
            lab.joinGroup(3, "cman.\(port)")
            lab.sendFromLegacy(1, port: port)
            lab.run(for: .milliseconds(100))
            lab.close(port, onLegacy: 1)
            lab.leaveGroup(3, "cman.\(port)")
        }
        #expect(idleDatagrams() == before)
    }
}
