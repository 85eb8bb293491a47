import Bridging
import ClusterServices
import CmanNode
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// cman above a ring: that of RHEL 5 on openais 0.80, that of RHEL 6 on corosync 1, and the first one of 2005 on Totem
/// alone (docs/protocol/cman-on-totem.md).
///
/// Messages go from port to port as cman carries them, without groups; votes, barriers, kills and the reason of a LEAVE
/// are cman's own. Every processor is configured as a proxy, and so receives the messages for all of them.
struct CmanOnTotemSide: RingSide {
    private struct Enquiry: Equatable {
        var proxy: UInt32
        var ring: TotemRingID
    }

    var ring: RingProxies
    /// cluster.conf as the members know it, with the highest version that any of them has announced.
    var file: CmanOnTotemFile
    /// Which proxy has asked for the ports of a native member, and in which ring, by that member's id.
    private var enquiries: [UInt32: Enquiry] = [:]
    /// The join time that each proxy's previous incarnation would have announced next.
    var joinTimes: [UInt32: UInt64] = [:]
    /// Proxies that wait for earlier ones to join, because the first cman admits one node at a time.
    var waiting: [ProxyIdentity] = []
    /// Proxies that wait at a barrier, by its name.
    var barriers: [String: Set<UInt32>] = [:]
    /// Barriers for which a member has sent COMPLETE.
    var completedBarriers: [String] = []
    /// The nodes whose proxies an earlier bridge may have abandoned as they left, and when the ring has lost them.
    private var quarantine: (nodes: Set<UInt32>, end: Instant)?
    var merges = RingMerges()
    private var lastQuorum: CmanOnTotemQuorum?
    var reports: [SideReport] = []
    var refusedPackets: UInt64 = 0
    var engineEffects = ProcessorEffects()

    init(configuration: BridgeEngineConfiguration, cman: BridgeEngineConfiguration.Cman, seed: UInt64) {
        ring = RingProxies(configuration: configuration, seed: seed)
        file = cman.file
    }

    private var cman: BridgeEngineConfiguration.Cman {
        ring.configuration.totem.cman ?? BridgeEngineConfiguration.Cman(file: file)
    }

    var generation: TotemGeneration { ring.configuration.totem.generation }

    var traits: SideTraits {
        let timers = ring.configuration.totem.timers
        return SideTraits(
            proxiesFormAlone: true,
            // A node that was killed must have left the ring before it comes back
            // (docs/protocol/cman-on-totem.md#disallowed-nodes).
            readmission: timers.token + timers.consensus + .seconds(1),
            sendWindow: 64,
            largestPayload: BridgeEngine.largestPayload,
            abilities: [.barriers, .configurationVersion],
            announcesListeners: true
        )
    }

    /// openais has no LEAVE of Totem, and its cman never counts a node that has left and is back before the token was
    /// lost.
    var lingering: Interval? { generation == .openais080 ? traits.readmission : nil }

    /// In seconds since 1970.
    func joinTime(at time: Instant) -> UInt64 { cman.timeOrigin + UInt64(max(0, time.nanoseconds) / 1_000_000_000) }

    /// A bridge that is killed cannot let its proxies linger, so the next one waits in its place.
    mutating func beginSuccession(at now: Instant, into effects: inout BridgeEffects) {
        let resumed = ring.configuration.predecessor?.legacyMembers.map(\.id) ?? []
        let nodes = Set(ring.ringSequences.keys).subtracting(resumed)
        if let lingering, !nodes.isEmpty { quarantine = (nodes, now + lingering) }
    }

    /// The state cannot say that a member's proxy is leaving, so it then offers nothing to resume.
    func record(in state: inout ResumeState) {
        state.ringSequences = ring.ringSequences
        guard lingering != nil else { return }
        let leaving = Set(ring.all.filter(\.isLeaving).map(\.id)).union(ring.departed.keys).union(
            quarantine?.nodes ?? []
        )
        guard state.legacyMembers.contains(where: { leaving.contains($0.id) }) else { return }
        state.legacyMembers = []
        state.ringMembers = []
        state.membership = nil
    }

    var nextDeadline: Instant? {
        guard let end = quarantine?.end else { return ring.nextDeadline }
        return min(end, ring.nextDeadline ?? end)
    }

    /// The proxy still sends cman's LEAVE through the ring, because members fence a node that vanishes without it.
    mutating func addressLost(_ node: UInt32, at now: Instant, into effects: inout BridgeEffects) {
        ring.displaced.insert(node)
        ring.departed[node]? = .zero
    }

    func configureServices(_ configuration: inout ProcessorConfiguration, of identity: ProxyIdentity, at now: Instant) {
        configuration.quorum = nil
        let expectedVotes = identity.expectedVotes ?? file.expectedVotes ?? ring.configuration.expectedVotes
        guard generation > .totem2005 else {
            var settings = FirstCmanConfiguration(
                clusterName: ring.configuration.clusterName,
                nodeName: identity.name,
                nodeID: identity.id,
                votes: identity.votes,
                expectedVotes: expectedVotes
            )
            settings.clusterID = cman.clusterID ?? settings.clusterID
            settings.twoNode = file.twoNode
            settings.configVersion = file.version
            settings.standsIn = true
            configuration.firstCman = settings
            return
        }
        var settings = CmanOnTotemConfiguration(
            generation == .openais080 ? .cman2 : .cman3,
            clusterName: ring.configuration.clusterName,
            votes: file.votes.merging([identity.id: identity.votes]) { $1 },
            joinTime: max(joinTime(at: now), joinTimes[identity.id] ?? 0)
        )
        settings.clusterID = cman.clusterID ?? settings.clusterID
        settings.expectedVotes = expectedVotes
        settings.twoNode = file.twoNode
        settings.configVersion = file.version
        settings.standsIn = true
        if generation == .openais080 {
            settings.votesInFile = file.votes[identity.id]
            settings.mayHaveChangedVotes = ring.ringSequences[identity.id] != nil
        }
        configuration.cman = settings
        configuration.bootTime = settings.joinTime &* 1_000_000_000
    }

    mutating func call(_ index: Int, _ body: (inout ClusterProcessor, inout ProcessorEffects) -> Void) {
        ring.all[index].call(&engineEffects, body)
    }

    mutating func start(_ index: Int, at now: Instant, into effects: inout BridgeEffects) {
        run(index, at: now, into: &effects) { $0.start(at: now, into: &$1) }
    }

    func members(knownTo proxy: RingProxy) -> [UInt32] { proxy.processor.cmanMembers }

    /// Every member announces itself before the services synchronise, so by then all have admitted the proxy.
    func isReady(_ proxy: RingProxy) -> Bool { proxy.isSynchronised && proxy.processor.cmanMembers.contains(proxy.id) }

    func bootTime(of node: UInt32) -> UInt64? { authority.flatMap { ring.all[$0].processor.bootTime(of: node) } }

    var unconfirmedMerge: [UInt32] { ring.natives.isEmpty ? [] : merges.unconfirmed }

    func votes(of node: UInt32) -> UInt32? { lastQuorum?.votes[node] }

    /// Runs after every input: proxies join in turn, and announce their nodes' open ports.
    mutating func finishInput(at now: Instant, into effects: inout BridgeEffects) {
        if let end = quarantine?.end, end <= now {
            quarantine = nil
            ring.isStale = true
        }
        guard ring.isStale else { return reportChanges(at: now) }
        for index in ring.all.indices where !ring.all[index].isMember && isReady(ring.all[index]) {
            ring.all[index].isMember = true
            reports.append(.proxy(ring.all[index].id, .member))
        }
        for index in ring.all.indices { announcePorts(index, at: now, into: &effects) }
        reportChanges(at: now)
        passBarriers(at: now, into: &effects)
        if let authority {
            askForPorts(authority, at: now, into: &effects)
            countQuorumDisk(authority, at: now, into: &effects)
        }
        while let next = waiting.firstIndex(where: { mayJoin($0.id) }) {
            admit(waiting.remove(at: next), at: now, into: &effects)
        }
        let proxies = Set(ring.all.map(\.id))
        for index in ring.all.indices { call(index) { processor, _ in processor.setCmanProxies(proxies) } }
    }

    private func mayJoin(_ node: UInt32) -> Bool {
        guard quarantine?.nodes.contains(node) != true else { return false }
        return generation == .totem2005 ? ring.all.allSatisfy(\.isMember) : lingering == nil || !isInRing(node)
    }

    /// A member reports its open ports on request, and from then on announces changes to all members. The ports are
    /// forgotten when it leaves the ring, however briefly, so every ring needs its own query.
    private mutating func askForPorts(_ authority: Int, at now: Instant, into effects: inout BridgeEffects) {
        let enquiry = Enquiry(proxy: ring.all[authority].id, ring: ring.all[authority].processor.ring)
        for native in ring.natives.keys.sorted() where ring.all[authority].processor.cmanPorts(of: native) == nil {
            guard enquiries.updateValue(enquiry, forKey: native) != enquiry else { continue }
            run(authority, at: now, into: &effects) { _ = $0.isListening(native, port: 1, at: now, into: &$1) }
        }
    }

    /// Every native member counts the quorum disk's votes locally, without announcing them. A proxy cannot see the
    /// disk, and assumes that the native members do.
    private mutating func countQuorumDisk(_ authority: Int, at now: Instant, into effects: inout BridgeEffects) {
        let votes = ring.natives.isEmpty ? 0 : cman.quorumDiskVotes
        guard ring.all[authority].quorumDiskVotes != votes else { return }
        ring.all[authority].quorumDiskVotes = votes
        run(authority, at: now, into: &effects) { $0.setQuorumDevice(votes: votes, at: now, into: &$1) }
    }

    // MARK: Reporting changes

    mutating func reportServices(of authority: Int, isOperational: Bool) {
        merges.complete(ring.all[authority].processor, natives: ring.natives.keys)
        enquiries = enquiries.filter { ring.natives[$0.key] != nil }
        if let quorum = ring.all[authority].processor.cmanQuorum, quorum != lastQuorum {
            lastQuorum = quorum
            reports.append(
                .quorum(
                    SideQuorum(
                        quorum: quorum.quorum,
                        totalVotes: quorum.totalVotes,
                        expectedVotes: quorum.expectedVotes,
                        isQuorate: quorum.isQuorate
                    )
                )
            )
            reportVotes()
        }
        if isOperational { reportListeners(of: authority) }
    }

    private mutating func reportListeners(of authority: Int) {
        var nodes: [UInt8: Set<UInt32>] = [:]
        for native in ring.natives.keys {
            // Keep the known ports until the member has reported its own.
            let known = ring.listeners.filter { $0.value.contains(native) }.map(\.key)
            for port in ring.all[authority].processor.cmanPorts(of: native) ?? known {
                nodes[port, default: []].insert(native)
            }
        }
        for port in Set(nodes.keys).union(ring.listeners.keys).sorted() { reportListeners(of: port, nodes[port] ?? []) }
    }
}
