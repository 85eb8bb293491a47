import Bridging
import ClusterServices
import EngineKit
import TotemNode
import TotemWire
import WireFormat

/// A ring of corosync 2 or 3: programs meet in CPG groups, and votequorum counts votes.
///
/// Each proxy has one process, which joins the group of a port when a program of its node listens there or sends to it.
struct TotemSide: RingSide {
    /// The process id of every proxy's process; the same in each of its lives.
    static let processID: UInt32 = 6809

    var ring: RingProxies
    /// Ports whose groups have changed since listeners were reported.
    var changedPorts: Set<UInt8> = []
    private var lastAuthority: UInt32?
    private var lastQuorum: VoteQuorum?
    var reports: [SideReport] = []
    var refusedPackets: UInt64 = 0
    var engineEffects = ProcessorEffects()
    /// Reused for every message that gets a header.
    var scratch = [UInt8](repeating: 0, count: CmanOnTotemHeader.byteCount + BridgeEngine.largestPayload)

    init(configuration: BridgeEngineConfiguration, seed: UInt64) {
        ring = RingProxies(configuration: configuration, seed: seed)
    }

    var ports: PortMap { ring.configuration.ports }

    var traits: SideTraits {
        SideTraits(proxiesFormAlone: true, readmission: .seconds(1), sendWindow: 64, largestPayload: BridgeEngine.largestPayload)
    }

    /// A LEAVE tells an orderly departure from a death; the ring itself sees only that the member is gone.
    mutating func inspect(_ datagram: UnsafeRawBufferPointer, from source: Endpoint) {
        // What cannot be read is refused, and counted, by the engines.
        guard let (named, isLeave) = ring.configuration.totem.generation.readJoin(datagram), isLeave else { return }
        let sender = named == 0 ? ring.configuration.nodes.first { $0.totemAddress == source.address }?.id : named
        if let sender, ring.natives[sender] != nil { ring.farewells[sender] = .left }
    }

    func configureServices(_ configuration: inout ProcessorConfiguration, of identity: ProxyIdentity, at now: Instant) {
        let settings = ring.configuration.totem
        configuration.configurationVersion = settings.configurationVersion
        configuration.reportsUnheardMessages = true
        // One more than can be carried across.
        configuration.keptBytesOfPieces = CmanOnTotemHeader.byteCount + BridgeEngine.largestPayload + 1
        configuration.quorum = VoteQuorumConfiguration(
            votes: identity.votes,
            expectedVotes: settings.expectedVotes ?? ring.configuration.expectedVotes,
            options: settings.quorumOptions
        )
    }

    mutating func call(_ index: Int, _ body: (inout ClusterProcessor, inout ProcessorEffects) -> Void) {
        ring.all[index].call(&engineEffects, body)
    }

    func members(knownTo proxy: RingProxy) -> [UInt32] { proxy.processor.members }

    func isReady(_ proxy: RingProxy) -> Bool { proxy.isSynchronised }

    func votes(of node: UInt32) -> UInt32? { lastQuorum?.votes[node] }

    // MARK: What is compared after every input

    mutating func reportServices(of authority: Int, isOperational: Bool) {
        reportQuorum(ring.all[authority].processor.quorum)
        reportListeners(of: authority, isComplete: isOperational)
    }

    private mutating func reportQuorum(_ quorum: VoteQuorum?) {
        guard let quorum, quorum != lastQuorum else { return }
        // Within one ring nothing but an administrator changes expected votes.
        if let last = lastQuorum, last.ring == quorum.ring, last.expectedVotes != quorum.expectedVotes, let node = ring.natives.keys.min() {
            reports.append(.expectedVotes(quorum.expectedVotes, by: node))
        }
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

    /// While the proxies are not on one ring, a proxy may know only some listeners or none. Those it knows are reported, and nobody is dropped.
    private mutating func reportListeners(of authority: Int, isComplete: Bool) {
        if ring.all[authority].id != lastAuthority {
            lastAuthority = ring.all[authority].id
            changedPorts.formUnion(ring.listeners.keys)
        }
        guard !changedPorts.isEmpty else { return }
        for port in changedPorts.sorted() {
            guard let entry = ports.entry(for: port) else { continue }
            let processes = ring.all[authority].processor.processes(in: entry.group)
            let nodes = Set(processes.map(\.node)).union(isComplete ? [] : ring.listeners[port] ?? [])
            reportListeners(of: port, nodes.intersection(ring.natives.keys))
        }
        if isComplete { changedPorts.removeAll() }
    }
}
