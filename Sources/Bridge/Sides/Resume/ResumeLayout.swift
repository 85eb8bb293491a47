import CmanNode
import CmanWire
import WireFormat

/// The bytes of a `ResumeState` (docs/internals/process-formats.md#the-resume-state).
extension ResumeState {
    /// Empty if the state exceeds 64 KiB, which takes more nodes than cman admits.
    public var bytes: [UInt8] { (try? Layout(self).bytes()) ?? [] }

    /// Nil unless `bytes` are exactly those of a state in this format.
    public init?(bytes: [UInt8]) {
        guard let layout = bytes.withUnsafeBytes({ try? Layout(reading: $0) }) else { return nil }
        self = layout.state
        // This also refuses another version, trailing bytes, repeated keys and unknown node states.
        guard self.bytes == bytes else { return nil }
    }
}

/// An entry of any list but the node table.
private struct Entry: WireStructure {
    static let unknownVotes = UInt64.max

    var node: UInt32 = 0
    /// Votes, or a sequence number.
    var value: UInt64 = 0
    var ports: [UInt8] = []

    /// That of a sequence number takes the place of the ports.
    var digest: UInt32? {
        get { ports.count == MemoryLayout<UInt32>.size ? ports.reduce(0) { $0 << 8 | UInt32($1) } : nil }
        set { ports = newValue.map { withUnsafeBytes(of: $0.bigEndian, Array.init) } ?? [] }
    }

    var member: ResumeState.Member { ResumeState.Member(id: node, votes: UInt32(exactly: value), ports: Set(ports)) }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("node", &node)
        try visitor.field("value", &value)
        var count = UInt16(ports.count)
        try visitor.field("port_count", &count)
        try visitor.list("ports", &ports, count: Int(count), .decimal)
    }
}

private struct Layout: WireStructure {
    private var version: UInt16 = 1
    private var cluster: UInt16 = 0
    private var legacyMembers: [Entry] = []
    private var ringMembers: [Entry] = []
    private var ringSequences: [Entry] = []
    private var reliableSequences: [Entry] = []
    private var proxies: [Entry] = []
    private var nodes: [CmanNodeEntry] = []
    private var view = SettledView()

    init() {}

    init(_ state: ResumeState) {
        cluster = state.cluster
        legacyMembers = state.legacyMembers.map(Self.entry(of:))
        ringMembers = state.ringMembers.map(Self.entry(of:))
        ringSequences = Self.entries(of: state.ringSequences)
        reliableSequences = Self.entries(of: state.reliableSequences)
        for (index, entry) in reliableSequences.enumerated() {
            reliableSequences[index].digest = state.reliableDigests[entry.node]
        }
        guard let membership = state.membership else { return }
        proxies = membership.proxies.sorted { $0.key < $1.key }.map { Entry(node: $0.key, ports: $0.value.sorted()) }
        view = membership.view
        nodes = view.nodes.map { node in
            var entry = CmanNodeEntry()
            entry.name = Array(node.name.utf8.prefix(Int(UInt8.max)))
            entry.state = node.state.rawValue
            entry.addresses = node.addresses.map { CmanSocketAddress($0) }
            entry.votes = node.votes
            entry.expectedVotes = node.expectedVotes
            entry.nodeID = node.id
            return entry
        }
    }

    private static func entry(of member: ResumeState.Member) -> Entry {
        let votes = member.votes.map { UInt64($0) } ?? Entry.unknownVotes
        return Entry(node: member.id, value: votes, ports: member.ports.sorted())
    }

    private static func entries(of numbers: [UInt32: some UnsignedInteger]) -> [Entry] {
        numbers.sorted { $0.key < $1.key }.map { Entry(node: $0.key, value: UInt64($0.value)) }
    }

    var state: ResumeState {
        var state = ResumeState(cluster: cluster)
        state.legacyMembers = legacyMembers.map(\.member)
        state.ringMembers = ringMembers.map(\.member)
        for entry in ringSequences { state.ringSequences[entry.node] = entry.value }
        for entry in reliableSequences {
            state.reliableSequences[entry.node] = UInt16(exactly: entry.value)
            state.reliableDigests[entry.node] = UInt16(exactly: entry.value) == nil ? nil : entry.digest
        }
        guard !proxies.isEmpty else { return state }
        var membership = ResumeState.Membership(view: view)
        membership.view.nodes = nodes.compactMap { CmanMember($0) }
        for entry in proxies { membership.proxies[entry.node] = Set(entry.ports) }
        state.membership = membership
        return state
    }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("version", &version)
        try visitor.field("cluster", &cluster)
        try visitor.countedList("legacy_members", &legacyMembers)
        try visitor.countedList("ring_members", &ringMembers)
        try visitor.countedList("ring_sequences", &ringSequences)
        try visitor.countedList("reliable_sequences", &reliableSequences)
        try visitor.countedList("proxies", &proxies)
        guard visitor.includes(!proxies.isEmpty) else { return }
        try visitor.countedList("nodes", &nodes)
        try visitor.field("generation", &view.generation)
        try visitor.field("quorum", &view.quorum.quorum)
        try visitor.field("total_votes", &view.quorum.totalVotes)
        try visitor.field("expected_votes", &view.quorum.expectedVotes)
        try visitor.field("config_version", &view.configVersion)
        try visitor.field("device_votes", &view.deviceVotes)
    }
}

extension WireVisitor {
    mutating func countedList<S: WireStructure>(_ name: StaticString, _ elements: inout [S])
        throws(WireError)
    {
        var count = UInt16(clamping: elements.count)
        try field("count", &count)
        try list(name, &elements, count: Int(count))
    }
}
