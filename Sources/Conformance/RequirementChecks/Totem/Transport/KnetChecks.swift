import Dissection
import TotemWire
import WireFormat

/// Judges knet's header, its fragments, and the answers to pings and probes (docs/protocol/knet.md).
struct KnetChecks {
    /// What one address has sent to another.
    private final class Path {
        let source: IPAddress
        let destination: IPAddress
        var node: UInt32 = 0
        var pings: [KnetPing] = []
        var probe: (size: UInt16, frame: Int)?
        /// The frame of a ping that has no pong yet, and whether the receiver has since shown that it hears this path.
        var unanswered: (frame: Int, isHeard: Bool)?
        var data: KnetData?
        /// Whether the fragments up to `data` are all there, and whether their sequence numbers differ.
        var isRunWhole = false
        var isRunMixed = false

        init(_ source: IPAddress, _ destination: IPAddress) { (self.source, self.destination) = (source, destination) }
    }

    let cluster: Cluster
    private var paths: [Path] = []
    private var places: [[IPAddress]: Int] = [:]
    /// A small cluster's paths are found faster without hashing.
    private static let fewPaths = 32
    private static let mostPaths = 8192

    init(cluster: Cluster) { self.cluster = cluster }

    mutating func judge(_ bytes: UnsafeRawBufferPointer, carrying fields: TotemFields?, of packet: Dissection) {
        let now = cluster.now
        let knet: KnetPacket
        do throws(WireError) {
            knet = try KnetPacket(reading: bytes, byteOrder: KnetPacket.byteOrder(of: bytes))
        } catch {
            cluster.absences.isBlind = true
            guard let node = cluster.addresses.node(at: now.source) else { return }
            let kind = bytes.count > 1 ? KnetPacketKind(rawValue: bytes[1]) : nil
            let requirement: TotemRequirement = kind == .pong ? .pong : kind == .pmtudReply ? .probeReply : .knetHeader
            return cluster.fail(requirement, of: node, "its knet packet is malformed: \(error)")
        }
        let claim = UInt32(knet.node)
        if fields?.kind == .token, fields?.headerNode == claim {
            cluster.addresses.note(claim, at: now.source, by: .proof)
        }
        let inner = fields?.kind == .token ? fields?.headerNode : nil
        let known = cluster.addresses.node(at: now.source, by: .proof) ?? inner
        let node = known ?? claim
        if known != nil { cluster.require(claim == node, .knetHeader, of: node, "its knet header names node \(claim)") }
        guard let path = path(now.source, now.destination), let back = self.path(now.destination, now.source) else {
            return
        }
        path.node = node
        switch knet.body {
        case .data(let data):
            back.unanswered?.isHeard = true
            judge(data, on: path)
            if let fields {
                judgeTarget(fields, of: node)
            } else if !packet.layers.has(.totem), !data.isFragment {
                judgeForeign(data, bytes, of: node)
            }
        case .ping(let ping): judge(ping: ping, on: path, back)
        case .pong(let pong): judge(pong: pong, on: path, back)
        case .pmtud(let probe):
            back.unanswered?.isHeard = true
            path.probe = (probe.size, now.frame)
        case .pmtudReply(let reply):
            cluster.fulfil(.answerProbe, .probeReply, by: node)
            guard let probe = back.probe.take() else { return }
            if probe.size == reply.size { return cluster.fulfil(.echoProbe, .probeReply, by: node) }
            cluster.miss(
                .echoProbe,
                .probeReply,
                of: node,
                "it answers a probe of \(probe.size) bytes with \(reply.size)"
            )
        }
    }

    private mutating func path(_ source: IPAddress, _ destination: IPAddress) -> Path? {
        if let path = paths.prefix(Self.fewPaths).first(where: { $0.source == source && $0.destination == destination })
        {
            return path
        }
        if let place = places[[source, destination]] { return paths[place] }
        guard paths.count < Self.mostPaths else { return nil }
        places[[source, destination]] = paths.count
        paths.append(Path(source, destination))
        return paths.last
    }

    // MARK: Data

    private func judge(_ data: KnetData, on path: Path) {
        let before = path.data
        path.data = data
        let (index, count) = (data.fragmentSequence, data.fragmentCount)
        let isNumbered = data.isFragment ? (1...count).contains(index) : count == 1
        guard data.isFragment || !isNumbered else {
            guard let before, before.isFragment else { return }
            cluster.require(before.sequence != data.sequence, .knetFragments, of: path.node, Self.reuse(data))
            return
        }
        cluster.require(isNumbered, .knetFragments, of: path.node, "it sends fragment \(index) of \(count)")
        guard let before, index > 1 else {
            if let before, before.sequence == data.sequence, before.fragmentSequence == before.fragmentCount {
                cluster.fail(.knetFragments, of: path.node, Self.reuse(data))
            }
            (path.isRunWhole, path.isRunMixed) = (index == 1, false)
            return
        }
        path.isRunWhole = path.isRunWhole && before.fragmentCount == count && before.fragmentSequence &+ 1 == index
        path.isRunMixed = path.isRunMixed || before.sequence != data.sequence
        guard path.isRunWhole, index == count else { return }
        guard path.isRunMixed else { return cluster.fulfil(.numberFragments, .knetFragments, by: path.node) }
        let complaint = "the \(count) fragments of its packet have different sequence numbers"
        cluster.miss(.numberFragments, .knetFragments, of: path.node, packets: Int(count), complaint)
    }

    private static func reuse(_ data: KnetData) -> String {
        "a fragment of its previous packet has this packet's sequence number, \(data.sequence)"
    }

    private func judgeTarget(_ fields: TotemFields, of node: UInt32) {
        var receiver: UInt32? = 0
        if fields.kind == .token || fields.kind == .commitToken {
            receiver = cluster.addresses.node(at: cluster.now.destination, by: .proof)
            if receiver == nil, fields.target == 0 {
                return cluster.fail(.targetNode, of: node, "its token has no target")
            }
        }
        guard let receiver else { return }
        cluster.require(
            fields.target == receiver,
            .targetNode,
            of: node,
            "its \(fields.kind.name) for \(receiver == 0 ? "all" : "node \(receiver)") has the target \(fields.target)"
        )
    }

    /// Other programs use knet too, but not from the address of a member of the ring.
    private func judgeForeign(_ data: KnetData, _ bytes: UnsafeRawBufferPointer, of node: UInt32) {
        cluster.absences.isBlind = true
        guard data.compression == 0, data.channel == 0, data.payload.count > 13 else { return }
        var copy = Array(bytes[data.payload.range])
        copy.replaceSubrange(0..<3, with: [0x70, 0xC0, 3])
        guard copy.withUnsafeBytes({ try? TotemFields(reading: $0, of: .corosync3) })?.headerNode == node else {
            return
        }
        cluster.fail(.magicNumber, of: node, "its packet does not begin with corosync 3's magic number")
    }

    // MARK: Links

    private func judge(ping: KnetPing, on path: Path, _ back: Path) {
        // A node sends data or probes only while pongs arrive, and these take the same path as the ping.
        if let unanswered = path.unanswered, unanswered.isHeard {
            cluster.miss(.answerPing, .pong, of: back.node, in: unanswered.frame, "it does not answer this ping")
        }
        path.unanswered = (cluster.now.frame, false)
        if path.pings.count == 8 { path.pings.removeFirst() }
        path.pings.append(ping)
    }

    private func judge(pong: KnetPing, on path: Path, _ back: Path) {
        cluster.fulfil(.answerPing, .pong, by: path.node)
        let isAnswer = back.unanswered.take() != nil
        // It has answered a later packet on the same path, and this probe fits any path.
        if isAnswer, let probe = back.probe.take(), probe.size <= 1500 {
            cluster.miss(.answerProbe, .probeReply, of: path.node, in: probe.frame, "it does not answer this probe")
        }
        if back.pings.contains(pong) { return cluster.fulfil(.echoPing, .pong, by: path.node) }
        // The capture may lack the ping, and several pings can have the same time.
        if isAnswer { cluster.miss(.echoPing, .pong, of: path.node, "its pong does not echo the ping") }
    }
}
