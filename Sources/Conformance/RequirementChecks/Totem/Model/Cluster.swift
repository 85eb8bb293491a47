import TotemWire
import WireFormat

/// The frame that is being judged.
struct Arrival {
    var frame = 0
    var time: Int64 = 0
    var source = IPAddress(ipv4: 0)
    var destination = IPAddress(ipv4: 0)
    /// False for merged files, whose clocks may disagree about the order of packets.
    var isInOrder = true
}

enum Nanoseconds {
    static let millisecond: Int64 = 1_000_000
    static let second: Int64 = 1_000_000_000
}

/// What is known of a node, whatever its ring.
final class Node {
    struct Join {
        var time: Int64
        var ringSequence: UInt64
        var processors: Set<UInt32>
        var failed: Set<UInt32>
        /// How many packets it takes to send it to all nodes.
        var copies = 1
    }

    /// A packet that names another ring than the one whose token its sender holds.
    struct Stray {
        var kind: TotemMessageKind
        var ring: RingID
        var frame: Int
    }

    let id: UInt32
    /// The ring of its latest token, until it sends a join or a commit token.
    @exclusivity(unchecked) var ring: Ring?
    /// The latest ring on which it has sent a regular message or passed the token often enough to be operational.
    @exclusivity(unchecked) var operational: (id: RingID, members: [UInt32])?
    @exclusivity(unchecked) var lastHeard: Int64 = 0
    /// Its latest join since its last token, and the members that these joins went to.
    var join: Join?
    var joinCopies = Copies()
    /// The `ring_seq` with which its daemon started, until it is in a ring with others.
    var startSequence: UInt64?
    @exclusivity(unchecked) var stray: Stray?
    /// The latest commit token that was sent to it.
    var commit: (fields: TotemFields, time: Int64, isFaulty: Bool)?
    var lastRingTest: Int64?
    /// Its id in the first cman, whose Totem knows only addresses.
    var cmanID: UInt32?
    var speaksCman = false

    init(_ id: UInt32) { self.id = id }
}

/// The nodes and rings of one dialect on neighbouring ports. A capture of a bridge has several, with the same ids.
final class Cluster {
    /// openais 0.80 stands for corosync 1 too.
    let layout: TotemGeneration
    let isKnet: Bool
    let port: UInt16
    /// The time of its first packet.
    let start: Int64
    let ledger: Ledger<TotemRequirement>
    @exclusivity(unchecked) var now = Arrival()
    @exclusivity(unchecked) var addresses = AddressBook()
    @exclusivity(unchecked) var absences = Absences()
    /// Whether the capture has any packet for all members, so that no filter keeps them out.
    var hasBroadcasts = false
    var highestExpectedVotes = 0
    var hasQuorumDevice = false
    private(set) var nodes: [UInt32: Node] = [:]
    /// The oldest first.
    @exclusivity(unchecked) private(set) var rings: [Ring] = []

    private static let mostNodes = 1024
    private static let mostRings = 32

    init(_ layout: TotemGeneration, isKnet: Bool, port: UInt16, start: Int64, ledger: Ledger<TotemRequirement>) {
        (self.layout, self.isKnet, self.port, self.start, self.ledger) = (layout, isKnet, port, start, ledger)
    }

    deinit {
        // Nodes and rings refer to each other.
        for node in nodes.values { node.ring = nil }
    }

    /// Whether `port` can belong to one of its networks.
    func uses(_ port: UInt16) -> Bool { abs(Int(port) - Int(self.port)) < 16 }

    /// Beyond the limit, a node is forgotten after each packet.
    func node(_ id: UInt32) -> Node {
        if let node = nodes[id] { return node }
        let node = Node(id)
        if nodes.count < Self.mostNodes { nodes[id] = node }
        return node
    }

    func ring(_ id: RingID) -> Ring? { rings.last { $0.id == id } }

    /// Replaces any ring with the same id.
    func open(_ id: RingID) -> Ring {
        if let index = rings.firstIndex(where: { $0.id == id }) ?? (rings.count < Self.mostRings ? nil : 0) {
            close(rings.remove(at: index))
        }
        rings.append(Ring(id))
        return rings[rings.count - 1]
    }

    func finish() {
        rings.forEach(close)
        for debt in absences.proven {
            let complaint = "\(debt.complaint); \(debt.packets) such packets are due, and the capture has none"
            fail(debt.requirement, of: debt.node, in: debt.frame, complaint)
        }
    }

    private func close(_ ring: Ring) {
        MessageStream(cluster: self, ring: ring).drain()
        SyncChecks(cluster: self, ring: ring).judgeOrder()
        HabitChecks(cluster: self, ring: ring).judge()
        for member in ring.members where member.node.ring === ring { member.node.ring = nil }
    }

    // MARK: Verdicts

    func sender(_ id: UInt32) -> Sender { layout == .totem2005 ? .address(IPAddress(ipv4: id)) : .node(id) }

    /// Returns `holds`.
    @discardableResult @inline(__always)
    func require(
        _ holds: Bool,
        _ requirement: TotemRequirement,
        of node: UInt32,
        in frame: Int? = nil,
        _ complaint: @autoclosure () -> String
    ) -> Bool {
        ledger.require(holds, requirement, of: sender(node), in: frame ?? now.frame, complaint())
        return holds
    }

    func fail(_ requirement: TotemRequirement, of node: UInt32, in frame: Int? = nil, _ complaint: String) {
        ledger.fail(requirement, of: sender(node), in: frame ?? now.frame, complaint)
    }

    /// `node` has sent a packet that `Absences` looks for.
    func fulfil(_ duty: Absences.Duty, _ requirement: TotemRequirement, by node: UInt32) {
        ledger.pass(requirement)
        absences.fulfil(duty, by: node)
    }

    /// The capture lacks `packets` that `node` should have sent.
    func miss(
        _ duty: Absences.Duty,
        _ requirement: TotemRequirement,
        of node: UInt32,
        packets: Int = 1,
        in frame: Int? = nil,
        _ complaint: String
    ) {
        let debt = Absences.Debt(node: node, requirement: requirement, frame: frame ?? now.frame, complaint: complaint)
        absences.owe(duty, packets: packets, debt)
    }
}
