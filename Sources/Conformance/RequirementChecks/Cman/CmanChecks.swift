import Captures
import CmanWire
import Dissection
import WireFormat

/// The checks of kernel cman. This type finds the sender and the cluster of each datagram, even if the fields that
/// should tell are the wrong ones.
struct CmanChecks {
    /// The bounds are for captures with random addresses.
    private static let mostClusters = 16
    private static let mostPeersOfAnAddress = 4

    private let ledger = Ledger<CmanRequirement>()
    private var clusters: [CmanCluster] = []
    /// The senders at each address. There are several if a host takes part in several clusters.
    private var peers: [IPAddress: [CmanPeer]] = [:]
    /// Recent senders by the last byte of their address, which spares most packets the hashing.
    private var recent = [CmanPeer?](repeating: nil, count: 256)

    /// Takes every frame of the capture, whatever its protocol.
    mutating func record(_ packet: Dissection) {
        guard packet.dialect?.generation == nil, packet.content.kind == .datagram,
            packet.dialect != nil || !clusters.isEmpty, packet.earlierRecording == nil,
            let source = packet.content.sourceEndpoint, let destination = packet.content.destinationEndpoint
        else { return }
        guard packet.content.problem == nil else {
            for cluster in clusters where cluster.port == destination.port { cluster.verdicts.missed += 1 }
            return
        }
        packet.layers.withBytes(of: .datagram) { bytes in
            var message = CmanSent(packet, bytes, from: source, to: destination)
            let isRecognised = packet.dialect.map { $0 != .cman2a && $0 != .cman2b } ?? false
            guard let peer = sender(of: message, isRecognised: isRecognised) else { return }
            if packet.dialect == .cman3 { peer.cluster.hasEarlierVersion = true }
            peer.cluster.check(&message, from: peer)
        }
    }

    private mutating func sender(of message: CmanSent, isRecognised: Bool) -> CmanPeer? {
        let source = message.source
        let slot = Int(source.address.bits & 0xFF)
        func fits(_ peer: CmanPeer) -> Bool { peer.port == source.port && peer.number == message.header.cluster }
        if let peer = recent[slot], peer.address == source.address, fits(peer) { return peer }
        let known = peers[source.address] ?? []
        if let peer = known.first(where: fits) {
            recent[slot] = peer
            return peer
        }
        if let peer = known.first(where: { $0.seemsToSend(message) }) { return peer }
        guard known.count < Self.mostPeersOfAnAddress, let cluster = cluster(of: message, isRecognised: isRecognised),
            let peer = cluster.peer(sending: message)
        else { return nil }
        peers[source.address, default: []].append(peer)
        return peer
    }

    private mutating func cluster(of message: CmanSent, isRecognised: Bool) -> CmanCluster? {
        let destination = message.destination
        let addressee = peers[destination.address]?.first { $0.port == destination.port }
        let named = clusters.first { $0.port == destination.port && $0.number == message.header.cluster }
        if let addressee, named == nil, message.header.targetPort <= CmanPort.membership, message.hasHeader {
            return addressee.cluster
        }
        if let named { return named }
        guard isRecognised, clusters.count < Self.mostClusters else { return nil }
        let cluster = CmanCluster(number: message.header.cluster, port: destination.port, ledger: ledger)
        clusters.append(cluster)
        return cluster
    }

    mutating func finish() -> [RequirementFinding] {
        for cluster in clusters { cluster.checkStray(among: clusters) }
        for cluster in clusters { cluster.finish() }
        (clusters, peers, recent) = ([], [:], recent.map { _ in nil })
        return ledger.findings
    }
}
