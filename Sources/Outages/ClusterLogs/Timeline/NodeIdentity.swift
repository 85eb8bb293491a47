/// The clues in a log to the node that wrote it. corosync never logs its own node id explicitly.
struct NodeIdentity {
    /// The id that the user gave.
    var given: UInt32?
    private(set) var addresses: Set<String> = []
    /// The member of the latest single-node ring.
    private var alone: UInt32?
    /// The nodes that were in every membership.
    private var alwaysMembers: Set<UInt32>?
    /// The nodes that the log mentions as peers.
    private var peers: Set<UInt32> = []

    init() {}

    init(_ stream: LogStream) {
        var hasJustStarted = false
        for entry in stream.entries {
            switch entry.kind {
            case .started: hasJustStarted = true
            case .localAddress(let address, _) where address != "127.0.0.1" && address != "::1":
                addresses.insert(address)
            case .membership(_, _, let joined, let left):
                if hasJustStarted, joined.count == 1 { alone = joined[0] }
                // A node's first ring lists the node itself as joined, even if the log has lost the start.
                peers.formUnion(hasJustStarted || entry.line == stream.entries.first?.line ? left : left + joined)
                hasJustStarted = false
            case .members(let nodes):
                if nodes.count == 1 { alone = nodes[0] }
                alwaysMembers = alwaysMembers?.intersection(nodes) ?? Set(nodes)
                // A host that joins with a duplicate node id may have the writer's.
                let sorted = nodes.sorted()
                peers.subtract(zip(sorted, sorted.dropFirst()).filter { $0 == $1 }.map(\.0))
            case .link(let peer, _, _), .pathMTU(let peer?, _, _): peers.insert(peer)
            default: break
            }
        }
    }

    mutating func merge(_ other: NodeIdentity) {
        given = given ?? other.given
        alone = alone ?? other.alone
        addresses.formUnion(other.addresses)
        peers.formUnion(other.peers)
        if let members = other.alwaysMembers { alwaysMembers = alwaysMembers?.intersection(members) ?? members }
    }

    /// The ids that the writer can have; nil if it can have any.
    var candidates: Set<UInt32>? { (given ?? alone).map { [$0] } ?? alwaysMembers?.subtracting(peers) }

    var node: UInt32? { candidates.flatMap { $0.count == 1 ? $0.first : nil } }

    /// Every id that the log mentions.
    var mentioned: Set<UInt32> { peers.union(alwaysMembers ?? []) }

    func canBe(_ node: UInt32) -> Bool { candidates?.contains(node) ?? !peers.contains(node) }

    /// Whether the two logs cannot be of the same host.
    func contradicts(_ other: NodeIdentity) -> Bool {
        if let mine = candidates, let theirs = other.candidates, !mine.isEmpty, !theirs.isEmpty,
            mine.isDisjoint(with: theirs)
        {
            return true
        }
        return !addresses.isEmpty && !other.addresses.isEmpty && addresses.isDisjoint(with: other.addresses)
    }
}
