import Captures
import Dissection
import TotemWire
import WireFormat

/// The history of rings in the Totem packets.
///
/// A node that passes a ring's token or sends messages in it is a member. A ring is in use once ordinary messages are
/// sent in it; messages that only encapsulate those of another ring belong to its formation
/// (docs/protocol/totem-ring.md#recovery).
struct TotemTimeline {
    struct Ring {
        var id: RingID
        /// The port that its packets are sent to.
        var port: UInt16 = 0
        /// Addresses that tokens and messages come from.
        var members: Set<IPAddress> = []
        /// When the first ordinary message was sent in it.
        var usedFrom: Double?
        /// Whether its commit token is in the capture.
        var isFormedHere = false
        /// Sequence numbers of its messages.
        var sequences: Set<UInt64> = []
        var lowest = UInt64.max
        var highest: UInt64 = 0
        /// How often each node has taken each step of the synchronisation.
        var steps: [Membership.Step: [UInt32: Int]] = [:]

        /// Messages that the capture misses.
        var missing: Int { sequences.isEmpty ? 0 : Int(highest - lowest) + 1 - sequences.count }
    }

    /// A processor in a ring: from its first packet that names the ring to the last one before it names another.
    struct Presence {
        var begin: Double
        var end: Double
        var address: IPAddress
        var ring: RingID
    }

    /// A message that changes cman's view of a ring's members (docs/protocol/cman-on-totem.md#membership).
    struct CmanChange {
        enum Kind {
            /// TRANSITION: the sender is a member.
            case member
            /// LEAVE and KILLNODE: the node is no longer a member.
            case gone
        }

        var at: Double
        var ring: RingID
        var node: UInt32
        var kind: Kind
        /// The sender, if only the sender acts on the message; nil if all nodes do.
        var observer: UInt32?
    }

    private(set) var rings: [RingID: Ring] = [:]
    /// The presences of processors in rings, in order of entry.
    private(set) var presences: [Presence] = []
    /// The clean leaves from the ring, and those from cman with their reasons.
    private(set) var leaves: [(at: Double, address: IPAddress)] = []
    private(set) var cmanLeaves: [(at: Double, node: UInt32, reason: UInt64)] = []
    private(set) var cmanChanges: [CmanChange] = []

    /// A message is captured once for each member that it is sent to.
    private var countedSteps: Set<DeliveryOrder> = []
    /// For each address its last presence.
    private var latest: [IPAddress: Int] = [:]

    /// Records a Totem packet.
    mutating func record(_ packet: Dissection, from source: IPAddress, at time: Double) {
        switch packet.message.description {
        case "token", "mcast": recordRing(packet, from: source, at: time)
        case "commit-token":
            if let ring = packet.ring { rings[ring, default: Ring(id: ring)].isFormedHere = true }
        case "join":
            if packet.detailText.hasPrefix("LEAVE") { leaves.append((time, source)) }
        default: break
        }
        for carried in packet.carries {
            recordStep(carried)
            recordCman(carried, of: packet, at: time)
        }
    }

    private mutating func recordStep(_ carried: CarriedMessage) {
        let step: Membership.Step
        switch carried.kind {
        case .syncServiceBuild: step = .serviceList
        case .syncBarrier: step = .serviceBarrier
        case .cman(.transition): step = .transition
        default: return
        }
        guard let order = carried.order, countedSteps.insert(order).inserted else { return }
        rings[order.ring, default: Ring(id: order.ring)].steps[step, default: [:]][carried.sender, default: 0] += 1
    }

    private mutating func recordRing(_ packet: Dissection, from source: IPAddress, at time: Double) {
        guard let id = packet.ring else { return }
        let isMulticast = packet.message.description == "mcast"
        var ring = rings[id] ?? Ring(id: id)
        // Removing the entry avoids copying the ring for every message.
        rings[id] = nil
        defer { rings[id] = ring }
        ring.members.insert(source)
        // With two networks, each has a port of its own.
        ring.port = ring.port == 0 ? packet.content.destinationPort : min(ring.port, packet.content.destinationPort)
        if isMulticast {
            if ring.usedFrom == nil, !packet.recovers { ring.usedFrom = time }
            if let sequence = packet.ownNumber("seq") {
                ring.sequences.insert(sequence)
                ring.lowest = min(ring.lowest, sequence)
                ring.highest = max(ring.highest, sequence)
            }
        }
        if let index = latest[source], presences[index].ring == id {
            presences[index].end = time
        } else if !isMulticast || ring.usedFrom != nil {
            latest[source] = presences.count
            presences.append(Presence(begin: time, end: time, address: source, ring: id))
        }
    }

    private mutating func recordCman(_ carried: CarriedMessage, of packet: Dissection, at time: Double) {
        guard let ring = carried.order?.ring else { return }
        switch carried.message.description {
        case "cman.transition":
            cmanChanges.append(CmanChange(at: time, ring: ring, node: carried.sender, kind: .member))
        case "cman.leave":
            let fields = PacketFields(packet.tree, nodes: carried.contentNodes)
            cmanChanges.append(CmanChange(at: time, ring: ring, node: carried.sender, kind: .gone))
            cmanLeaves.append((time, carried.sender, fields.number("reason") ?? 0))
        case "cman.killnode":
            let fields = PacketFields(packet.tree, nodes: carried.contentNodes)
            guard let node = fields.word("nodeid") else { return }
            // Only the named node acts on the message, by leaving. The sender has already removed that node from its
            // own view.
            cmanChanges.append(CmanChange(at: time, ring: ring, node: node, kind: .gone, observer: carried.sender))
        default: break
        }
    }

    /// cman's members of `ring` at `time`: the nodes that sent a TRANSITION in it and have not left. A ring that was
    /// formed before the capture has no TRANSITION, so `processors` are its members.
    func cmanMembers(of ring: RingID, seenBy node: UInt32, processors: Set<UInt32>, at time: Double) -> Set<UInt32> {
        let changes = cmanChanges.filter { $0.ring == ring && $0.at <= time && ($0.observer ?? node) == node }
        let isFormedHere = cmanChanges.contains { $0.ring == ring && $0.kind == .member }
        var members = isFormedHere ? Set(changes.filter { $0.kind == .member }.map(\.node)) : processors
        for change in changes where change.kind == .gone { members.remove(change.node) }
        return members
    }
}

extension Dissection {
    /// The packet's summary, without the message's name.
    var detailText: String { String(decoding: detail.bytes, as: UTF8.self) }

    /// Whether an mcast carries a message of an old ring.
    var recovers: Bool {
        tree.nodes.prefix(ownNodes).contains { node in
            guard case .begin(let group) = node.kind, case .structure = group else { return false }
            return node.name.description == "recovered"
        }
    }

    /// The number in the packet's first own field called `name`, whatever structure it is in.
    func ownNumber(_ name: String) -> UInt64? {
        for node in tree.nodes.prefix(ownNodes) {
            if case .field(.unsigned(let number)) = node.kind, node.name.description == name { return number }
        }
        return nil
    }
}
