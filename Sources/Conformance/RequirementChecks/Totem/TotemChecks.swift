import Captures
import Dissection
import TotemSecurity
import TotemWire
import WireFormat

/// The checks of Totem, knet and the services. It finds each packet's cluster, and passes the packet to its checks.
struct TotemChecks {
    private final class Watch {
        let cluster: Cluster
        @exclusivity(unchecked) var envelopes: EnvelopeChecks
        @exclusivity(unchecked) var knet: KnetChecks

        init(_ cluster: Cluster) {
            self.cluster = cluster
            envelopes = EnvelopeChecks(cluster: cluster)
            knet = KnetChecks(cluster: cluster)
        }
    }

    private let ledger = Ledger<TotemRequirement>()
    private var watches: [Watch] = []
    private static let mostClusters = 16

    /// Takes every frame of the capture, whatever its protocol.
    mutating func record(_ packet: Dissection) {
        guard packet.content.kind == .datagram, packet.content.length > 0, !packet.repeatsContent,
            let source = packet.content.source,
            let destination = packet.content.destination
        else { return }
        let arrival = Arrival(
            frame: packet.frame,
            time: packet.time,
            source: source,
            destination: destination,
            isInOrder: !packet.isOfSeveralInputs
        )
        let port = packet.content.destinationPort
        let isKnet = packet.layers.has(.knet)
        guard isKnet || packet.layers.has(.totem), packet.content.problem == nil,
            let generation = packet.dialect?.generation
        else { return recordUnreadable(packet, arrival) }
        guard let watch = watch(for: packet, of: generation, isKnet: isKnet, port: port) else { return }
        let cluster = watch.cluster
        guard !cluster.addresses.hasTwins else { return }
        cluster.now = arrival
        let generationOfSender = cluster.layout == .openais080 ? generation : cluster.layout
        var fields: TotemFields?
        if packet.layers.has(.totem) {
            fields = packet.layers.withBytes(of: .totem) {
                HeaderChecks(cluster: cluster).judge($0, of: packet, as: generationOfSender)
            }
        }
        if isKnet { packet.layers.withBytes(of: .knet) { watch.knet.judge($0, carrying: fields, of: packet) } }
        watch.envelopes.judge(readable: packet, fields)
    }

    mutating func finish() -> [RequirementFinding] {
        var ids: [Sender: Sender] = [:]
        for watch in watches where !watch.cluster.addresses.hasTwins {
            watch.envelopes.finish()
            watch.cluster.finish()
            for node in watch.cluster.nodes.values { ids[watch.cluster.sender(node.id)] = node.cmanID.map(Sender.node) }
        }
        return ledger.findings.map { $0.renaming(ids) }
    }

    private mutating func watch(for packet: Dissection, of generation: TotemGeneration, isKnet: Bool, port: UInt16)
        -> Watch?
    {
        var layout = generation == .corosync1 ? .openais080 : generation
        if layout == .openais080 || layout == .corosync2, let other = misplacedLayout(of: packet, layout, port: port) {
            layout = other
        }
        let known = watches.first {
            $0.cluster.layout == layout && $0.cluster.isKnet == isKnet && $0.cluster.uses(port)
        }
        guard known == nil, watches.count < Self.mostClusters else { return known }
        watches.append(Watch(Cluster(layout, isKnet: isKnet, port: port, start: packet.time, ledger: ledger)))
        return watches.last
    }

    /// Without its crypto header, a packet of corosync 2 looks like one of corosync 1.
    private func misplacedLayout(of packet: Dissection, _ layout: TotemGeneration, port: UInt16) -> TotemGeneration? {
        guard layout == .openais080, packet.envelope == nil else { return nil }
        return packet.layers.withBytes(of: .totem) { bytes in
            let hasAddresses = bytes.count > 14 && (1...3).contains(bytes[0])
            let clusters = watches.lazy.map(\.cluster).filter { $0.layout == .corosync2 && $0.uses(port) }
            guard hasAddresses ? (1...2).contains(bytes[8]) : !clusters.isEmpty,
                let fields = try? TotemFields(reading: bytes, of: .corosync2)
            else { return nil }
            let isOfCorosync2 =
                hasAddresses
                ? fields.origin == fields.headerNode && !clusters.isEmpty
                : clusters.contains { $0.ring(fields.ring) != nil }
            return isOfCorosync2 ? .corosync2 : nil
        }
    }

    private func recordUnreadable(_ packet: Dissection, _ arrival: Arrival) {
        let isCut = packet.content.problem != nil
        guard isCut || packet.message.isEqual(to: "unknown") || packet.message.isEqual(to: "encrypted") else { return }
        for watch in watches where watch.cluster.uses(packet.content.destinationPort) {
            watch.cluster.absences.isBlind = true
            watch.cluster.now = arrival
            if !isCut { watch.envelopes.judge(unreadable: packet) }
        }
    }
}
