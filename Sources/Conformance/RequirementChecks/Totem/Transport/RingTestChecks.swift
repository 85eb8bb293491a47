import TotemWire
import WireFormat

/// Judges the tests of a faulty network (docs/protocol/totem-redundant-ring.md#faulty-networks).
struct RingTestChecks {
    let cluster: Cluster

    func judge(_ bytes: UnsafeRawBufferPointer, _ kind: RingTestKind, _ order: ByteOrder) {
        guard let id = cluster.addresses.node(at: cluster.now.source) else { return }
        let node = cluster.node(id)
        node.lastRingTest = cluster.now.time
        guard let test = try? RingTest(reading: bytes, byteOrder: order) else {
            return cluster.fail(.ringTest, of: id, "its ring test has only \(bytes.count) bytes")
        }
        let activator = UInt32(bitPattern: test.activator)
        let isOwn = activator == id
        // A member that forwards a wrong test is not its author.
        if isOwn {
            let hasNetwork = (0...1).contains(test.ringNumber)
            cluster.require(hasNetwork, .ringTest, of: id, "it tests network \(test.ringNumber), which cannot exist")
        } else if kind == .activate {
            cluster.fulfil(.forwardActivation, .ringTest, by: id)
        }
        guard let receiver = cluster.addresses.node(at: cluster.now.destination), let ring = node.ring,
            let member = ring.member(id), let successor = ring.successor(of: member)
        else { return }
        cluster.require(receiver == successor.id, .ringTest, of: id, "it sends its ring test to node \(receiver)")
        // The test has gone round the ring, so the network works.
        if kind == .activate, receiver != activator, receiver == successor.id {
            cluster.miss(.forwardActivation, .ringTest, of: receiver, "it does not forward this RING_TEST_ACTIVATE")
        }
    }
}
