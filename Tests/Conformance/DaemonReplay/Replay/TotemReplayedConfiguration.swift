import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// The configuration of a captured daemon.
struct TotemReplayedConfiguration {
    var processor: ProcessorConfiguration
    /// The number of its first ring, where that was before the recording.
    var firstRing: UInt64?
}

/// The configurations of captured daemons, as far as their messages and the truth file show them.
struct TotemReplayedCluster<Dialect: TotemDialect>: Sendable {
    let recording: TotemRecording<Dialect>
    let timers: TotemTimers
    private let truth: Truth
    /// The first announcements of each daemon about itself.
    private var words: [UInt32: Words] = [:]

    private struct Truth {
        var hasCman: Bool
        /// Whether a quorum provider was configured. Logs that name the services that a daemon loaded name votequorum
        /// too.
        var hasVoteQuorum: Bool
        var hasTwoNodes: Bool
        var isWithoutCompatibility: Bool
    }

    private struct Words {
        var transition: CmanOnTotemTransition?
        var joinRequest: CmanOnTotemJoinRequest?
        var description: CLMNodeJoin?
    }

    /// The daemons of `recording`, whose actions and logs are `truth`.
    init(_ recording: TotemRecording<Dialect>, truth: String) throws(WireError) {
        self.recording = recording
        timers = TotemLogTimers.timers(of: Dialect.generation, in: truth)
        self.truth = Truth(
            hasCman: truth.holds("cman"),
            hasVoteQuorum: truth.holds("votequorum") || !truth.holds("Service engine loaded"),
            hasTwoNodes: truth.holds("two_node=1"),
            isWithoutCompatibility: truth.holds("COMPAT=none")
        )
        for node in recording.nodes { try listen(to: node, in: recording.events(of: node, from: nil, until: nil)) }
    }

    /// Records the first announcements of `node` about itself in `events`.
    mutating func listen(to node: UInt32, in events: [TotemRecording<Dialect>.Event]) throws(WireError) {
        guard Dialect.generation <= .corosync1 else { return }
        var words = Words()
        for message in try TotemLocalSends<Dialect>(of: node, in: events[...]).messages {
            let group = message.group.withUnsafeBytes { ServiceGroup(name: $0) } ?? .cman
            let read = message.payload.withUnsafeBytes {
                try? ServiceMessage(reading: $0, in: group, of: Dialect.generation, byteOrder: .little)
            }
            switch read?.body {
            case .clmNodeJoin(let join): words.description = words.description ?? join
            case .cman(let message):
                if case .transition(let transition) = message.body { words.transition = words.transition ?? transition }
                if case .joinRequest(let request) = message.body { words.joinRequest = words.joinRequest ?? request }
            default: break
            }
        }
        self.words[node] = words
    }

    /// `nodes` were started during the capture, so their earlier lives had a different join time.
    mutating func remember(started nodes: Set<UInt32>) {
        for node in nodes { words[node]?.transition?.joinTime = 1 }
    }

    /// The client actions on `node` up to `end` that still have an effect. The node was started at `begin`, or before
    /// the capture.
    func history(of node: UInt32, from begin: Instant?, until end: Instant) throws(WireError) -> [TotemLocalMessage] {
        let events = recording.events(of: node, from: begin, until: end)
        let done = try TotemLocalSends<Dialect>(of: node, in: events[...]).messages.filter { message in
            switch message.kind {
            case .cpgProcessJoin, .cpgProcessLeave, .cman(.portOpened), .cman(.portClosed): true
            default: false
            }
        }
        return try begin == nil ? earlierJoins(of: node) + done : done
    }

    /// The joins of those clients of `node` that joined before the capture: they send, leave or are listed without a
    /// captured join.
    private func earlierJoins(of node: UInt32) throws(WireError) -> [TotemLocalMessage] {
        var known: Set<CPGJoinList.Entry> = []
        var joins: [TotemLocalMessage] = []
        for message in try TotemLocalSends<Dialect>(
            of: node,
            in: recording.events(of: node, from: nil, until: nil)[...]
        ).messages {
            let read = message.payload.withUnsafeBytes {
                try? ServiceMessage(reading: $0, in: .services, of: Dialect.generation, byteOrder: .little)
            }
            let clients: [CPGJoinList.Entry] =
                switch read?.body {
                case .cpgProcessJoin(let join): [.init(pid: join.change.pid, groupName: join.change.groupName)]
                case .cpgProcessLeave(let leave): [.init(pid: leave.change.pid, groupName: leave.change.groupName)]
                case .cpgMulticast(let multicast): [.init(pid: multicast.pid, groupName: multicast.groupName)]
                case .cpgJoinList(let list): list.entries.map { .init(pid: $0.pid, groupName: $0.groupName) }
                default: []
                }
            for client in clients where known.insert(client).inserted && message.kind != .cpgProcessJoin {
                var join = CPGProcessJoin(groupName: client.groupName, pid: client.pid)
                join.header = join.header.restated(for: Dialect.generation)
                joins.append(
                    TotemLocalMessage(try join.bytes(), group: message.group, packets: 0...0, of: Dialect.generation)
                )
            }
        }
        return joins
    }

    /// The configuration of `node`, with `version`. `isRunning` means that it started before the capture.
    func configuration(of node: UInt32, version: UInt64?, isRunning: Bool) -> TotemReplayedConfiguration {
        var configuration = ProcessorConfiguration(nodeID: node, nodes: recording.nodes)
        configuration.totem = recording.configuration(of: node, timers: timers)
        configuration.configurationVersion = version
        if truth.isWithoutCompatibility { configuration.compatibility = .none }
        let words = words[node] ?? Words()
        configuration.bootTime = words.description?.bootTimestamp ?? 0
        let expected = UInt32(recording.nodes.count)
        switch Dialect.generation {
        case .totem2005:
            configuration.quorum = nil
            // The node ids of cman are the last bytes of the addresses.
            configuration.firstCman = FirstCmanConfiguration(
                clusterName: "oacluster",
                nodeName: "oanode\(node & 0xFF)",
                nodeID: node & 0xFF,
                votes: 1,
                expectedVotes: words.joinRequest.map { UInt32(clamping: $0.expectedVotes) } ?? expected
            )
        case .openais080, .corosync1:
            if truth.hasCman || !truth.hasVoteQuorum || Dialect.generation == .openais080 { configuration.quorum = nil }
            guard truth.hasCman else { break }
            // cman 2 announces the highest node id in its configuration.
            let highest = words.transition.map { $0.hasVotes ? .max : UInt32(clamping: $0.votesOrHighNodeID) } ?? .max
            var cman = CmanOnTotemConfiguration(
                Dialect.generation == .corosync1 ? .cman3 : .cman2,
                clusterName: "oacluster",
                votes: Dictionary(uniqueKeysWithValues: recording.nodes.filter { $0 <= highest }.map { ($0, 1) }),
                joinTime: words.transition?.joinTime ?? 1
            )
            cman.expectedVotes = words.transition.map { UInt32(clamping: $0.expectedVotes) } ?? expected
            cman.twoNode = truth.hasTwoNodes
            configuration.cman = cman
        case .corosync2, .corosync3: break
        }
        let view = words.description?.initialViewNumber ?? 0
        return TotemReplayedConfiguration(processor: configuration, firstRing: isRunning && view > 0 ? view * 4 : nil)
    }
}
