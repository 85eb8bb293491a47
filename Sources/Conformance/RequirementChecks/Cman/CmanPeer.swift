import CmanWire
import WireFormat

/// A sender of kernel cman, known by its address.
final class CmanPeer: Hashable {
    /// What is known about one start of the node.
    struct Life {
        /// 0 while it has none.
        var id: UInt32 = 0
        var isJoining = false
        /// It has left, or another node has killed it or declared it dead.
        var isGoing = false
        /// Why it must be gone by now.
        var end: (time: Double, requirement: CmanRequirement, cause: String)?
        var announced: [IPAddress] = []

        var sequence: UInt16?
        var history = [CmanNumbered?](repeating: nil, count: CmanNumbered.window)
        var latestKind: CmanMessageKind?
        var swappedSteps = 0
        var reuses = 0
        var current: CmanReliable?
        var previous: CmanReliable?
        var claims: [CmanClaim] = []
        var absentAcks = 0
        var absentByKind: [CmanRequirement: Int] = [:]
        var unansweredCopies = 0

        var heartbeat = CmanHeartbeat()
        var founding = CmanFounding()
        var joining = CmanJoining()
        var role = CmanRole()
        var losses = CmanLosses()
        var barrier = CmanBarrierState()
        var services = CmanServiceState()
    }

    unowned let cluster: CmanCluster
    /// Its position in the cluster's `peers`.
    let index: Int
    let address: IPAddress
    let port: UInt16
    /// The cluster number of its first packet.
    let number: UInt16

    var life = Life()
    /// What each other peer has acknowledged of its messages, by that peer's index.
    var links: [CmanLink] = []
    /// The id under which it is reported.
    var knownID: UInt32 = 0
    /// Counts the gaps in its sequence numbers.
    var run = 0
    var heardAt = -Double.infinity
    var numberedAt = -Double.infinity
    var acknowledgedAt = -Double.infinity
    var absentAcks = 0
    var isBigEndian = false
    /// The group address that it uses from its first address.
    var group: (address: IPAddress, frame: Int)?
    var pace = CmanPace()

    init(index: Int, in cluster: CmanCluster, sending message: CmanSent) {
        self.index = index
        self.cluster = cluster
        address = message.source.address
        port = message.source.port
        number = message.header.cluster
    }

    var id: UInt32 { life.id }
    var sender: Sender { knownID == 0 ? .address(address) : .node(knownID) }

    func adopt(id: UInt32) {
        (life.id, knownID, life.isJoining) = (id, id, false)
    }

    /// Forgets the node's former life.
    func restart() {
        life = Life()
        links = []
        run += 1
    }

    /// Whether a datagram from its address is its own, although the port or the cluster number is not.
    func seemsToSend(_ message: CmanSent) -> Bool {
        let hasPort = message.source.port == port || message.destination.port == port
        guard message.hasHeader else { return hasPort }
        guard message.time - heardAt < CmanTiming.heardAgain else { return false }
        let lead = life.sequence.map { message.header.sequence.lead(over: $0) } ?? 0
        if message.header.cluster == number { return hasPort || message.sourceID == id && (0...2).contains(lead) }
        let isOwn = message.sourceID == id && (lead == 1 || message.kind == .ack)
        // A header with another layout has the cluster number elsewhere.
        let isShifted = (0..<CmanHeader.size - 1).contains {
            UInt16(littleEndian: message.bytes.loadUnaligned(fromByteOffset: $0, as: UInt16.self)) == number
        }
        return hasPort && (isOwn || isShifted || message.header.cluster == number.byteSwapped)
    }

    static func == (left: CmanPeer, right: CmanPeer) -> Bool { left === right }
    func hash(into hasher: inout Hasher) { hasher.combine(index) }
}
