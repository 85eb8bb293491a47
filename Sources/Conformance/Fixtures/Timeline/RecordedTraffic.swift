import Captures
import CompatWire
import Dissection
import WireFormat

/// The messages in the captures of a fixture, as the wire diff needs them.
struct RecordedTraffic {
    /// The nodes and ports of a capture, which must be known before its first message is judged.
    struct Cluster {
        fileprivate var identities = NodeIdentities([])
        fileprivate var nodes: Set<UInt32>
        fileprivate var ports: Set<UInt16> = []

        init(of fixture: Fixture) throws {
            nodes = Set(fixture.settings.nodes.map(\.id))
            try CaptureReading.forEachPacket(of: fixture) { packet in
                guard packet.dialect != nil, let source = packet.content.source else { return }
                identities.record(packet, from: source)
                ports.insert(packet.content.destinationPort)
                // The cman of 2005 has node ids of its own.
                if packet.dialect == .totem2005 { nodes.formUnion(packet.carries.map(\.sender)) }
            }
            nodes.formUnion(identities.addresses.keys)
        }

        /// A node can be silent in one recording, and still be named by the other nodes.
        func including(_ other: Cluster) -> Cluster {
            var cluster = self
            cluster.nodes.formUnion(other.nodes)
            cluster.ports.formUnion(other.ports)
            return cluster
        }
    }

    private(set) var traffic = Traffic()
    /// The same for each sender, by its node id.
    private(set) var senders: [UInt32: Traffic] = [:]
    /// The datagrams to the cluster's ports that have no readable message.
    private(set) var unreadable = 0
    private(set) var firstUnreadable: (frame: Int, isEncrypted: Bool)?
    /// The protocols that the decoder reads, but the wire diff does not, such as the DLM.
    private(set) var otherProtocols: Set<String> = []

    init(of fixture: Fixture, _ cluster: Cluster) throws {
        let label = fixture.isOtherRecording ? "new" : "stored"
        let keys = try CaptureReading.loadKeys(fixture.settings.keys.map(fixture.path(of:)))
        var reader = TrafficReader(capture: label, nodes: cluster.nodes, keys: keys)
        try CaptureReading.forEachPacket(of: fixture) { packet in
            // The check `problems` reports truncated packets.
            guard packet.content.problem == nil, let source = packet.content.source else { return }
            let isEncrypted = packet.message.isEqual(to: "encrypted")
            if packet.dialect != nil, !isEncrypted {
                reader.read(packet, from: cluster.identities.node(at: source) ?? 0, step: "") { "\($0)" }
            } else if !packet.carries.isEmpty, let name = packet.upperProtocols.last {
                otherProtocols.insert(name.description)
            } else if isEncrypted || packet.message.isEqual(to: "unknown") {
                guard cluster.ports.contains(packet.content.destinationPort) else { return }
                reader.read(packet, from: 0, step: "") { "\($0)" }
                unreadable += 1
                if firstUnreadable == nil { firstUnreadable = (packet.frame, isEncrypted) }
            }
        }
        for (name, sent) in reader.traffic { if let node = UInt32(name) { senders[node] = sent } }
        for (_, sent) in senders.sorted(by: { $0.key < $1.key }) { traffic.add(sent) }
    }
}
