import Captures
import CmanWire
import Dissection
import WireFormat

/// The membership history in the packets of legacy cman.
///
/// A view begins with the ENDTRANS of a master. Its members are the master, the nodes whose STARTACK answered its last
/// STARTTRANS, and the node that joined (docs/protocol/cman-membership.md#joining and #leaving). Between transitions, a
/// view shrinks when its owner sends or acknowledges a NODEDOWN, or receives a LEAVE. A HELLO gives the generation of
/// its sender, and shows whether it is alone.
struct CmanTimeline {
    private struct Transition {
        var generation: UInt64
        var acknowledged: Set<UInt32> = []
    }

    private struct Sent: Hashable {
        var sender: Endpoint
        var sequence: UInt64
    }

    /// Views in the order of time.
    private(set) var views: [MembershipView] = []
    private(set) var leaves: [(at: Double, node: UInt32, reason: UInt64)] = []
    /// NODEDOWN messages: the time, the failed node, and the reason.
    private(set) var deaths: [(at: Double, node: UInt32, reason: UInt64)] = []

    /// The generations whose members are known, in order.
    private(set) var generations: [Membership] = []

    /// For each node, its place in `generations`.
    private var current: [UInt32: Int] = [:]
    /// The HELLOs of the nodes whose generation began before the capture.
    private var unplaced: [UInt32: (generation: UInt64, members: UInt64)] = [:]
    private var latest: [UInt32: MembershipView] = [:]
    private var transitions: [UInt32: Transition] = [:]
    private var announcedDeaths: [Sent: UInt32] = [:]

    /// Records a cman packet.
    mutating func record(_ packet: Dissection, at time: Double) {
        guard let node = packet.node else { return }
        let fields = PacketFields(packet.tree, nodes: 0..<packet.ownNodes)
        if let index = current[node] { generations[index].end = time }
        switch packet.message.description {
        case "starttrans":
            guard let generation = fields.number("generation"), transitions[node]?.generation != generation else {
                return
            }
            transitions[node] = Transition(generation: generation)
        case "startack":
            guard let master = fields.word("target_id"), transitions[master]?.generation == fields.number("generation")
            else { return }
            transitions[master]?.acknowledged.insert(node)
        case "endtrans":
            finish(master: node, fields, at: time)
        case "nodedown":
            guard let dead = fields.word("node_id") else { return }
            deaths.append((time, dead, fields.number("reason") ?? 0))
            remove(dead, from: node, at: time)
            if let source = packet.content.sourceEndpoint, let sequence = fields.number("sequence") {
                announcedDeaths[Sent(sender: source, sequence: sequence)] = dead
            }
        case "ack":
            guard let destination = packet.content.destinationEndpoint, let sequence = fields.number("ack"),
                let dead = announcedDeaths[Sent(sender: destination, sequence: sequence)]
            else { return }
            remove(dead, from: node, at: time)
        case "leave":
            leaves.append((time, node, fields.number("reason") ?? 0))
            if let target = fields.word("target_id") { remove(node, from: target, at: time) }
        case "hello":
            hello(node, fields, at: time)
        case "barrier":
            guard fields.number("subcmd") == UInt64(CmanBarrierPhase.complete.rawValue), let index = current[node],
                fields.text("name") == generations[index].name.replacing("generation ", with: "TRANSITION.")
            else { return }
            generations[index].steps[.completion, default: [:]][node] = 1
        default: break
        }
    }

    private mutating func finish(master: UInt32, _ fields: PacketFields, at time: Double) {
        guard let generation = fields.number("generation") else { return }
        var members = (transitions[master]?.acknowledged ?? []).union([master])
        if let joined = fields.word("new_node_id"), joined != 0 { members.insert(joined) }
        begin(generation, of: members, at: time, isFormedHere: true)
        for node in members {
            guard latest[node]?.generation != generation || latest[node]?.members != members.sorted() else { continue }
            add(MembershipView(at: time, node: node, members: members.sorted(), generation: generation))
        }
    }

    private mutating func begin(_ generation: UInt64, of members: Set<UInt32>, at time: Double, isFormedHere: Bool) {
        let name = "generation \(generation)"
        // ENDTRANS may be retransmitted.
        let known = members.compactMap { current[$0].map { generations[$0] } }
        guard !known.contains(where: { $0.name == name && $0.members == members.sorted() }) else { return }
        for node in members { current[node] = generations.count }
        generations.append(
            Membership(
                name: name,
                side: .kernel,
                members: members.sorted(),
                begin: time,
                end: time,
                isFormedHere: isFormedHere
            )
        )
    }

    private mutating func hello(_ node: UInt32, _ fields: PacketFields, at time: Double) {
        guard let generation = fields.number("generation"), let count = fields.number("members") else { return }
        if current[node] == nil {
            unplaced[node] = (generation, count)
            let peers = Set(unplaced.filter { current[$0.key] == nil && $0.value == (generation, count) }.keys)
            if peers.count == count { begin(generation, of: peers, at: time, isFormedHere: false) }
        }
        var view = latest[node] ?? MembershipView(at: time, node: node, members: count == 1 ? [node] : [])
        view.at = time
        view.generation = generation
        if count == 1 { view.members = [node] }
        view.isQuorate = fields.number("hello.flags").map { $0 & 2 != 0 }
        guard
            view.members != latest[node]?.members || view.generation != latest[node]?.generation
                || view.isQuorate != latest[node]?.isQuorate
        else { return }
        add(view)
    }

    private mutating func remove(_ gone: UInt32, from node: UInt32, at time: Double) {
        guard var view = latest[node], view.members.contains(gone), gone != node else { return }
        view.at = time
        view.members.removeAll { $0 == gone }
        view.isQuorate = nil
        add(view)
    }

    private mutating func add(_ view: MembershipView) {
        latest[view.node] = view
        views.append(view)
    }
}
