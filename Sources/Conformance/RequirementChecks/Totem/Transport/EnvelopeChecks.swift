import Captures
import Dissection
import TotemSecurity
import TotemWire
import WireFormat

/// Judges salts, and the datagrams on a cluster's port that are not in its envelope or dialect. Such a datagram may
/// belong to another cluster or another key, so it counts only if its sender is shown to be one of this cluster's.
struct EnvelopeChecks {
    private struct Suspect {
        var frame: Int
        var requirement: TotemRequirement
        var complaint: String
        var node: UInt32?
        var count = 0
        var first: Int64
        var last: Int64
        /// Whether it had sent a readable packet just before, and how many tokens were sent to it since.
        var wasReadable: Bool
        var tokens = 0
        var lastHop: UInt32?
        var isProven = false
    }

    private struct Habit {
        var address: IPAddress
        var lastReadable: Int64
        var salt: (UInt64, UInt64) = (0, 0)
        var tail: UInt64 = 0
    }

    let cluster: Cluster
    /// Of the latest readable packet.
    private var scheme: SecurityScheme?
    private var habits: [Habit] = []
    private var suspects: [IPAddress: Suspect] = [:]
    /// Of the readable datagrams.
    private var lengths: Set<Int> = []
    private var lastLength = 0

    private static let limit = 768
    /// A daemon that is restarted with other settings is silent for longer.
    private static let longestPause = 2 * Nanoseconds.second

    init(cluster: Cluster) { self.cluster = cluster }

    mutating func judge(readable packet: Dissection, _ fields: TotemFields?) {
        let now = cluster.now
        let envelope = packet.envelope?.scheme
        if envelope?.needsKey == true || scheme?.needsKey != true { scheme = envelope }
        if packet.content.length != lastLength, lengths.count < Self.limit { lengths.insert(packet.content.length) }
        lastLength = packet.content.length
        var index = habits.firstIndex { $0.address == now.source }
        if index == nil, habits.count < Self.limit {
            index = habits.count
            habits.append(Habit(address: now.source, lastReadable: now.time))
        }
        guard let index else { return }
        habits[index].lastReadable = now.time
        if let envelope, envelope.cipher != .none {
            packet.layers.withBytes(of: .datagram) { judgeSalt($0, envelope, habit: index) }
        }
        if !suspects.isEmpty { confirmSuspects(by: fields) }
    }

    mutating func judge(unreadable packet: Dissection) {
        let now = cluster.now
        guard suspects.count < Self.limit || suspects[now.source] != nil else { return }
        if suspects[now.source].map({ !$0.isProven && now.time &- $0.last > Self.longestPause }) ?? true {
            let suspect = packet.layers.withBytes(of: .datagram) { self.suspect($0, packet) }
            let hasOtherEnvelope = scheme?.needsKey != true && packet.message.isEqual(to: "encrypted")
            guard suspect.isProven || isSingle(packet.content.length) && !hasOtherEnvelope else { return }
            suspects[now.source] = suspect
        }
        suspects[now.source]?.count += 1
        suspects[now.source]?.last = now.time
    }

    func finish() {
        for (address, suspect) in suspects.sorted(by: { $0.value.frame < $1.value.frame }) where suspect.isProven {
            let node = cluster.addresses.node(at: address) ?? suspect.node
            let sender = (node ?? cluster.addresses.node(at: address, by: .destination)).map(cluster.sender)
            for _ in 0..<suspect.count {
                cluster.ledger.fail(
                    suspect.requirement,
                    of: sender ?? .address(address),
                    in: suspect.frame,
                    suspect.complaint
                )
            }
        }
    }

    // MARK: Readable packets

    private mutating func judgeSalt(_ datagram: UnsafeRawBufferPointer, _ scheme: SecurityScheme, habit index: Int) {
        let offset: Int? =
            switch scheme.envelope {
            case .openais, .corosync1: 20
            case .corosync22, .corosync23: 4
            case .corosync20: nil
            case .knet: 0
            }
        guard let offset, datagram.count >= offset + 24, let node = cluster.addresses.node(at: cluster.now.source)
        else {
            return
        }
        func word(_ offset: Int) -> UInt64 { datagram.loadUnaligned(fromByteOffset: offset, as: UInt64.self) }
        let salt = (word(offset), word(offset + 8))
        // The digest is at one of the ends. A copy for another member may be the same packet.
        let tail = word(0) ^ word(datagram.count - 8).byteSwapped
        let habit = habits[index]
        let isFresh = habit.tail == 0 || salt != habit.salt || tail == habit.tail
        cluster.require(isFresh, scheme.envelope.requirement, of: node, "it uses the salt of its previous packet again")
        (habits[index].salt, habits[index].tail) = (salt, tail)
        if cluster.layout == .totem2005 { cluster.ledger.pass(.emptyKey) }
        guard scheme.envelope == .corosync1 else { return }
        cluster.ledger.pass(.sober)
        let type = datagram[datagram.count - 1]
        cluster.require(type == Self.type(of: scheme), .encryptionType, of: node, "its packet ends in the type \(type)")
    }

    private mutating func confirmSuspects(by fields: TotemFields?) {
        let now = cluster.now
        if let suspect = suspects[now.source], !suspect.isProven {
            if suspect.wasReadable, now.time &- suspect.last < Self.longestPause, now.isInOrder {
                suspects[now.source]?.isProven = true
            } else {
                suspects[now.source] = nil
            }
        }
        // The ring runs through the suspect. A change of the key does not take as long.
        guard let fields, fields.kind == .token, var suspect = suspects[now.destination], suspect.lastHop != fields.hop
        else { return }
        suspect.lastHop = fields.hop
        suspect.tokens += 1
        if suspect.tokens >= 10, suspect.count >= 10,
            min(now.time, suspect.last) &- suspect.first > Nanoseconds.second / 2
        {
            suspect.isProven = true
        }
        suspects[now.destination] = suspect
    }

    // MARK: Unreadable packets

    /// Whether a datagram is as long as the cluster's are, and cannot be several that segmentation offload has joined.
    private func isSingle(_ length: Int) -> Bool {
        (length - 1...length + 1).contains { lengths.contains($0) }
            && !lengths.contains { $0 < length - 1 && (length.isMultiple(of: $0) || lengths.contains(length % $0)) }
    }

    private func suspect(_ datagram: UnsafeRawBufferPointer, _ packet: Dissection) -> Suspect {
        let now = cluster.now
        let lastReadable = habits.first { $0.address == now.source }?.lastReadable
        var suspect = Suspect(
            frame: now.frame,
            requirement: cluster.isKnet ? .knetHeader : cluster.layout.markRequirement,
            complaint: "its packet does not begin as those of \(cluster.isKnet ? "knet" : cluster.layout.name) do",
            first: now.time,
            last: now.time,
            wasReadable: lastReadable.map { now.time &- $0 < Self.longestPause } ?? false
        )
        if let scheme, scheme.needsKey {
            if packet.envelope?.keyName != nil, packet.problems.isEmpty { return suspect }
            suspect.requirement =
                cluster.layout == .totem2005 && !suspect.wasReadable ? .emptyKey : scheme.envelope.requirement
            suspect.complaint = "the cluster's key does not open its packet as \(scheme.description)"
            if scheme.envelope == .corosync1, datagram.last == Self.type(of: scheme), scheme.cipher == .sober128 {
                suspect.requirement = .sober
            }
            return suspect
        }
        if cluster.layout == .corosync2, !datagram.starts(with: [0xFE, 0xFE, 0, 0]) {
            suspect.requirement = .cryptoHeader
        }
        suspect.node = cluster.isKnet ? knetSender(of: datagram) : sender(of: datagram)
        suspect.isProven = suspect.node != nil
        return suspect
    }

    /// The sender of a plain message that would be one of this cluster's if its first bytes were right.
    private func sender(of datagram: UnsafeRawBufferPointer) -> UInt32? {
        var copy = Array(datagram.dropFirst(cluster.layout == .corosync2 ? 4 : 0))
        let marks: [[UInt8]] =
            cluster.layout == .corosync3 ? [[0x70, 0xC0, 3], [0xC0, 0x70, 3]] : [[0x22, 0xFF], [0xFF, 0x22]]
        let offset = cluster.layout.markOffset
        for mark in marks where copy.count >= offset + mark.count {
            copy.replaceSubrange(offset..<offset + mark.count, with: mark)
            guard let fields = copy.withUnsafeBytes({ try? TotemFields(reading: $0, of: cluster.layout) }),
                let node = fields.headerNode ?? cluster.now.source.ipv4Number
            else { continue }
            let isJoin = fields.kind == .join && fields.origin == node && fields.processors.contains { $0.id == node }
            if isJoin || fields.kind != .join && cluster.ring(fields.ring) != nil { return node }
        }
        return nil
    }

    private func knetSender(of datagram: UnsafeRawBufferPointer) -> UInt32? {
        guard datagram.first != KnetPacket.version, datagram.count > 14 else { return nil }
        let isPing = datagram.count == 26 && datagram[1] == KnetPacketKind.ping.rawValue && datagram[6] < 8
        let data = UnsafeRawBufferPointer(rebasing: datagram[14...])
        guard isPing && datagram[25] <= 1 || datagram[1] == 0 && Corosync3.byteOrder(of: data) != nil else {
            return nil
        }
        return UInt32(datagram[2]) << 8 | UInt32(datagram[3])
    }

    /// corosync 1's `crypto_type`.
    private static func type(of scheme: SecurityScheme) -> UInt8 { scheme.cipher == .sober128 ? 0 : 1 }
}

extension SecurityEnvelope {
    var requirement: TotemRequirement {
        switch self {
        case .openais: .sober
        case .corosync1: .encryptionType
        case .corosync20, .corosync22, .corosync23: .corosync2Envelope
        case .knet: .knetEnvelope
        }
    }
}
