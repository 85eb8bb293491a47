import Bridging
import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// The legacy side: one `CmanNode` per proxy, and an observer that listens while no proxy is a member.
///
/// - The membership is that of the lowest member proxy or, without one, the senders of HELLO.
/// - A message of a native member reaches every proxy and is reported once. Every proxy holds its acknowledgement until
///   the bridge releases the message; ports 0 to 2 are acknowledged by the engines themselves.
/// - Native members do not announce their open ports, so they are asked (`ListenerProber`).
struct LegacySide: EngineSide {
    let configuration: BridgeEngineConfiguration
    private let seed: UInt64
    let clusterNumber: UInt16
    /// Ascending by id.
    var proxies: [LegacyProxy] = []
    private var admissions: UInt64 = 0
    var observer: LegacyObserver
    var received: ReceivedMessages
    /// By the id of a configured node.
    var continuity: [UInt32: Continuity] = [:]
    var prober: ListenerProber
    /// Native members as reported.
    var natives: [UInt32: NativeMember] = [:]
    /// Former proxies that members still list, because they have not heard that they left.
    private var former: Set<UInt32> = []
    /// When each node's last proxy ended. Its final datagrams still come back over the group address, whatever the
    /// members know.
    private var proxyEnds: [UInt32: Instant] = [:]
    var deadEnds = DeadEnds()
    var deadlock = ElectionDeadlock()
    var rivalry = MasterRivalry()
    var rollCall = RollCall()
    var staleVotes = StaleVotes()
    var staleViews = StaleViews()
    var tally = LegacyTally()
    var linkTest: LinkTest?
    var linkVerdict = LinkVerdict()
    var farewells = Farewells()
    var invitation = Invitation()
    /// The last join of a proxy, until all proxies have answered its ENDTRANS.
    var join: UnfinishedJoin?
    var succession: Succession?
    var presumption: Presumption?
    var pendingMembership: PendingMembership?
    var resumeOutcome: ResumeOutcome?
    var pauseEnd = Instant.zero
    var revision: UInt64 = 0
    /// The node that the members were last seen to admit, until their transition ends. Its proxy may be newer than that
    /// join.
    var joiner: UInt32?
    /// Departures that the proxies' engines have seen, until they are reported.
    var departures: [UInt32: Departure] = [:]
    /// Whether members or the state of proxies may differ from what was reported.
    var isStale = false
    var wasOperational = false
    private var lastQuorum: CmanQuorum?
    /// `config_version` as an administrator of the cluster set it last: members refuse a joiner with another one.
    var configVersion: UInt32
    var announcements = Announcements()
    /// The last message of each native member that was about a barrier: it may come more than once.
    var barrierSequences: [UInt32: UInt16] = [:]
    /// Other clusters that were heard. Each is reported once.
    var foreignClusters: Set<UInt16> = []
    var reports: [SideReport] = []
    var refusedPackets: UInt64 = 0
    /// Whether to report a refused packet. A packet that all proxies receive is reported only once.
    var reportsRefusals = true
    var engineEffects = CmanEffects()

    /// How long datagrams of a proxy that is gone may still come round over the group address.
    private static let echoes = Interval.seconds(2)

    init(configuration: BridgeEngineConfiguration, seed: UInt64) {
        self.configuration = configuration
        self.seed = seed
        clusterNumber = cmanClusterNumber(configuration.clusterName.utf8)
        observer = LegacyObserver(
            addresses: Dictionary(
                configuration.nodes.map { ($0.id, $0.legacyAddresses) },
                uniquingKeysWith: { first, _ in first }
            ),
            timers: configuration.legacy.timers
        )
        configVersion = configuration.legacy.configVersion
        received = ReceivedMessages(
            restoring: configuration.reliableSequences,
            digests: configuration.reliableDigests,
            timers: configuration.legacy.timers
        )
        prober = ListenerProber(configuration)
        rollCall.hasFurtherNodes = !configuration.totem.furtherNodes.isEmpty
    }

    /// The authoritative proxy: the lowest member, in the leading cluster if the proxies are in several.
    var authority: Int? {
        if let leader = deadEnds.leader, let index = proxies.firstIndex(where: { $0.id == leader && $0.isMember }) {
            return index
        }
        return proxies.indices.first { proxies[$0].isMember && !proxies[$0].isHeir }
    }

    func index(of node: UInt32) -> Int? { proxies.indices.first { proxies[$0].id == node } }

    /// Whether `source` is the legacy address of a configured node.
    func isConfigured(_ source: Endpoint) -> Bool { observer.addresses.values.contains { $0.contains(source) } }

    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        interface: Int,
        proxy: UInt32?,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        if now < pauseEnd, isOfProgram(datagram, from: source) { return }
        let arrival = Arrival(interface: interface, viaGroup: proxy == nil)
        if let proxy {
            guard let index = index(of: proxy) else { return }
            if case .joinConf = CmanPacket(shapeOf: datagram).body, proxies[index].answersHello, isConfigured(source) {
                joiner = proxy
            }
            if !consumeForLinkTest(datagram, from: source, arrival, for: index, at: now) {
                deliver(datagram, from: source, arrival, to: index, at: now, into: &effects)
            }
        } else {
            let shape = CmanPacket(shapeOf: datagram).body
            if !proxies.indices.contains(where: { proxies[$0].addresses.contains(source) }) {
                followSequence(of: datagram, from: source, at: now)
                inspect(datagram, from: source, interface: interface, at: now, into: &effects)
            } else if case .listenResp = shape {
                // Proxies do not probe each other, so this is a ping or an answer to a native member.
                return
            }
            if succession != nil { appointHeirs(datagram, from: source, at: now, into: &effects) }
            if case .hello = shape, leadsIntoDeadEnd(datagram, at: now) { invitation = Invitation() }
            for index in proxies.indices where !proxies[index].addresses.contains(source) {
                // It would ask to join; `inviteNext` decides when.
                if case .hello = shape, proxies[index].answersHello { continue }
                deliver(datagram, from: source, arrival, to: index, at: now, into: &effects)
                reportsRefusals = false
            }
            reportsRefusals = true
        }
        finishInput(at: now, into: &effects)
    }

    /// Gives a datagram to the proxy at `index`.
    private mutating func deliver(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        _ arrival: Arrival,
        to index: Int,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        let count = effects.effects.count
        run(index, at: now, into: &effects) { $0.receive(datagram, from: source, arrival: arrival, at: now, into: &$1) }
        if effects.effects.count > count { lingerOn(index, at: now) }
    }

    /// Runs after every input: proxies leave and join in turn, and changes are reported.
    mutating func finishInput(at now: Instant, into effects: inout BridgeEffects) {
        advanceResumption(at: now, into: &effects)
        sendDueLeaves(at: now, into: &effects)
        advanceLinkTest(at: now, into: &effects)
        inviteNext(at: now, into: &effects)
        if !announcements.orders.isEmpty { reportAnnouncements() }
        removeEndedProxies(at: now)
        reportChanges(at: now)
        if staleVotes.hasVictim { dropStaleProxies(at: now) }
        askForHellos(at: now, into: &effects)
        reportOwnQuorum(at: now)
        reportRivalMasters(at: now)
    }

    /// Inspects the messages of foreign hosts before the engines do, to track the members and notice what cannot be
    /// forwarded.
    private mutating func inspect(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        interface: Int,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        switch CmanPacket(shapeOf: datagram).body {
        case .hello, .leave, .nodeDown, .kill, .barrier, .reconfig, .startTrans, .endTrans: break
        default: return
        }
        // The engines refuse and count unreadable packets.
        guard let packet = try? CmanPacket(reading: datagram), packet.header.cluster == clusterNumber,
            let sender = UInt32(exactly: packet.header.sourceID), sender != 0
        else { return }
        guard let addresses = observer.addresses[sender] else {
            reports.append(.refused(.unknownNode, node: sender))
            return
        }
        guard addresses.contains(source) else { return }
        if let end = proxyEnds[sender], now < end + Self.echoes { return }
        // The node's own host is sending again.
        if former.remove(sender) != nil { isStale = true }
        tally.count(packet.body, from: sender, at: now)
        staleViews.note(packet.body, from: sender, at: now)
        reviewResumption(packet.body, from: sender, at: now, into: &effects)
        if case .leave = packet.body { reports.append(.stopped(sender)) }
        switch packet.body {
        case .kill: noteKill(packet.header, by: sender)
        case .barrier(let message): noteBarrier(message, packet.header, at: now, into: &effects)
        case .reconfig(let message):
            deadEnds.dependenceEnd = .zero
            guard natives[sender] != nil, message.parameter == CmanParameter.configVersion.rawValue else { return }
            guard announcements.isNew(packet.header.sequence, version: message.value, from: sender) else { return }
            adoptVersion(message.value)
            reports.append(.configurationVersion(message.value, by: sender))
        case .startTrans(let start):
            deadlock.reset()
            rivalry.noteStart(by: sender, at: now)
            dropConfirmation()
            followJoin(start, of: sender, from: source, at: now, into: &effects)
        case .endTrans(let end):
            deadlock.reset()
            rivalry.end()
            joiner = nil
            if end.newNodeID != 0 { deadEnds.dependenceEnd = .zero }
            if end.totalVotes < end.quorum { solicitInvitation(at: now, into: &effects) }
        default:
            if observer.receive(packet.body, from: sender, at: now) { isStale = true }
            guard case .hello(let hello) = packet.body else { return }
            deadEnds.note(hello, from: sender, at: now, configuration.legacy.timers)
            noteRollCallAnswer(from: sender, at: now)
            repeatProbes(of: sender, after: hello, at: now)
            if packet.header.targetID == 0 {
                if !invitation.passesOver(source, at: now, lifetime: invitationLifetime) {
                    invitation.keep(datagram, members: Int(hello.members), from: source, interface: interface, at: now)
                }
            }
            if natives[sender] == nil {
                challengeQuorum(of: sender, hello, at: now, into: &effects)
                handleOutsider(hello, at: now, into: &effects)
            }
            if hello.flags & CmanHello.masterFlag != 0 {
                handleWaitingClient(hello, packet.header, at: now, into: &effects)
            }
        }
    }

    /// Records the node that a transition admits. If its master has died, withdraws the join of a proxy.
    private mutating func followJoin(
        _ start: CmanTransitionStart,
        of master: UInt32,
        from source: Endpoint,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        switch CmanTransitionReason(rawValue: start.reason) {
        case .newNode, .restart:
            // RESTART names the joining node, or else the master.
            if let node = UInt32(exactly: start.nodeID), node != master {
                joiner = node
                reports.append(.stopped(node))
                stopLingering(node, at: now)
            }
        case .deadMaster:
            for index in proxies.indices where proxies[index].end == nil {
                let isInherited = proxies[index].id == joiner
                run(index, at: now, into: &effects) {
                    $0.withdrawJoin(from: source, isInherited: isInherited, at: now, into: &$1)
                }
            }
        default: break
        }
    }

    /// An administrator's KILL is acknowledged traffic outside a transition. Members also send KILL to a node that has
    /// been silent for too long, without requesting an acknowledgement, and during a transition to a node that lost a
    /// view vote (docs/protocol/cman-messages.md#kill). Those concern the proxy, not the node behind it.
    private mutating func noteKill(_ header: CmanHeader, by killer: UInt32) {
        guard !header.flags.contains(.noAck), natives[killer] != nil, let target = UInt32(exactly: header.targetID),
            let index = index(of: target), !proxies[index].node.isInTransition
        else { return }
        proxies[index].killer = killer
    }

    mutating func advance(to now: Instant, into effects: inout BridgeEffects) {
        if observer.advance(to: now) {
            isStale = true
            if !hearsNatives { resignAll(at: now, into: &effects) }
        }
        if let deadline = silenceDeadline, deadline <= now { resignAll(at: now, into: &effects) }
        for index in proxies.indices where proxies[index].nextDeadline.map({ $0 <= now }) ?? false {
            run(index, at: now, into: &effects) { $0.advance(to: now, into: &$1) }
        }
        leaveDeadEnds(at: now, into: &effects)
        callRoll(at: now, into: &effects)
        refreshListeners(at: now, into: &effects)
        finishInput(at: now, into: &effects)
    }

    /// Withdraws all proxies when every native member has exceeded the silence limit: they are dead, or this host is
    /// cut off. Either way the proxies do not belong in their cluster, and must not judge them when they are heard
    /// again.
    private mutating func resignAll(at now: Instant, into effects: inout BridgeEffects) {
        deadEnds.unheardSince = nil
        for index in proxies.indices where proxies[index].isMember {
            run(index, at: now, into: &effects) { $0.resign(at: now, into: &$1) }
        }
    }

    var nextDeadline: Instant? {
        var earliest = observer.nextDeadline
        if let farewell = farewellDeadline { earliest = earliest.map { min($0, farewell) } ?? farewell }
        if let test = linkTest?.deadline { earliest = earliest.map { min($0, test) } ?? test }
        if let deadEnd = deadEndDeadline { earliest = earliest.map { min($0, deadEnd) } ?? deadEnd }
        if let silence = silenceDeadline { earliest = earliest.map { min($0, silence) } ?? silence }
        if let round = rollCallDeadline { earliest = earliest.map { min($0, round) } ?? round }
        if let rivals = rivalry.deadline { earliest = earliest.map { min($0, rivals) } ?? rivals }
        if let resumption = resumptionDeadline { earliest = earliest.map { min($0, resumption) } ?? resumption }
        if let succession, succession.isWaiting {
            earliest = earliest.map { min($0, succession.deadline) } ?? succession.deadline
        }
        if authority != nil, let probe = prober.nextDeadline { earliest = earliest.map { min($0, probe) } ?? probe }
        for index in proxies.indices {
            guard let deadline = proxies[index].nextDeadline else { continue }
            earliest = earliest.map { min($0, deadline) } ?? deadline
        }
        return earliest
    }

    /// A new proxy asks to join.
    mutating func admit(_ identity: ProxyIdentity, at now: Instant, into effects: inout BridgeEffects) {
        guard let position = add(identity, at: now) else { return }
        reports.append(.proxy(identity.id, .joining))
        guard pendingMembership == nil else { return }
        run(position, at: now, into: &effects) { $0.join(at: now, into: &$1) }
        invitation.isOpen = true
    }

    /// Creates an idle proxy. Returns nil if the node already has one, or is not configured.
    mutating func add(_ identity: ProxyIdentity, at now: Instant) -> Int? {
        guard index(of: identity.id) == nil, let node = configuration.nodes.first(where: { $0.id == identity.id })
        else { return nil }
        var engineConfiguration = CmanConfiguration(
            clusterName: configuration.clusterName,
            nodeName: identity.name,
            addresses: node.legacyAddresses
        )
        engineConfiguration.wantedNodeID = identity.id
        engineConfiguration.votes = UInt8(clamping: identity.votes)
        // The members use the highest value among them, so any other could undo what an administrator has lowered.
        engineConfiguration.expectedVotes = 1
        engineConfiguration.configVersion = configVersion
        engineConfiguration.twoNode = configuration.legacy.twoNode
        engineConfiguration.obeysStrangers = configuration.legacy.obeysStrangers
        engineConfiguration.allowsUnsafeSizes = configuration.legacy.allowsUnsafeSizes
        engineConfiguration.mayFormCluster = false
        engineConfiguration.timers = configuration.legacy.timers
        engineConfiguration.listeningPorts = identity.openPorts
        engineConfiguration.heldPorts = configuration.ports.ports
        // Each incarnation of a proxy gets a different seed.
        admissions += 1
        var engine = CmanNode(
            configuration: engineConfiguration,
            seed: seed ^ (UInt64(identity.id) << 32) ^ admissions &* 0x9E37_79B9_7F4A_7C15,
            rules: configuration.legacy.rules
        )
        // A sender may have advanced or restarted its numbering since this process began, so restore only the numbers
        // that are still the latest.
        engine.restoreLastReliableSequences(received.restored)
        engine.defersQueries = true
        // An engine listens on every port that it holds, but a proxy must not until the other side reports a listener.
        for port in engineConfiguration.heldPorts.subtracting(identity.openPorts) {
            engine.closePort(port, at: now, into: &engineEffects)
        }
        former.remove(identity.id)
        staleViews.forget(identity.id)
        let position = proxies.firstIndex { $0.id > identity.id } ?? proxies.endIndex
        isStale = true
        proxies.insert(LegacyProxy(identity: identity, addresses: node.legacyAddresses, node: engine), at: position)
        shareLink()
        return position
    }

    /// Gives every proxy the list of all proxies.
    private mutating func shareLink() {
        let all = Set(proxies.map(\.id))
        for index in proxies.indices { call(index) { node, _ in node.shareLink(with: all) } }
    }

    mutating func call(_ index: Int, _ body: (inout CmanNode, inout CmanEffects) -> Void) {
        let wasSettled = proxies[index].isSettled
        proxies[index].call(&engineEffects, body)
        if proxies[index].isSettled != wasSettled { revision += 1 }
        while !proxies[index].isSettled, let query = proxies[index].takeQuery() { reports.append(.query(query)) }
    }

    func destination(_ destination: CmanDestination, of index: Int) -> BridgeDestination {
        .legacy(proxy: proxies[index].id, to: destination)
    }

    /// Sends a membership message from the bridge's own address, which needs no proxy. Returns false, and sends
    /// nothing, if `node` has been silent: it may have rebooted, and a kernel obeys such messages even while it starts.
    @discardableResult
    func sendFromHost(_ body: CmanBody, to node: UInt32, at now: Instant, into effects: inout BridgeEffects) -> Bool {
        let timers = configuration.legacy.timers
        guard observer.hasHeard(node, since: now - timers.hello - timers.retransmit) else { return false }
        transmitFromHost(body, to: node, into: &effects)
        return true
    }

    /// The same, whether or not `node` has been heard.
    func transmitFromHost(_ body: CmanBody, to node: UInt32, into effects: inout BridgeEffects) {
        var packet = CmanPacket()
        packet.header.sourcePort = CmanPort.membership
        packet.header.targetPort = CmanPort.membership
        packet.header.cluster = clusterNumber
        packet.header.sequence = 1
        packet.header.flags = .noAck
        packet.body = body
        guard let endpoint = observer.addresses[node]?.first, let datagram = try? packet.bytes() else { return }
        let bytes = datagram.withUnsafeBytes { effects.keep($0) }
        effects.transmit(bytes, to: .legacy(proxy: BridgeDestination.host, to: .endpoint(endpoint, interface: 0)))
    }

    /// Forgets proxies whose engines have ended.
    mutating func removeEndedProxies(at now: Instant) {
        guard proxies.indices.contains(where: { proxies[$0].end != nil }) else { return }
        lingerWhereLeft(at: now)
        for proxy in proxies where !proxy.isLingering(at: now) && !proxy.isHeir {
            guard let reason = proxy.end else { continue }
            if reason == .killed, let killer = proxy.killer { reports.append(.killed(proxy: proxy.id, by: killer)) }
            let loss: ProxyLoss =
                if proxy.isLeaving {
                    .withdrawn
                } else if !proxy.isMember {
                    .joinFailed(proxy.obstacle ?? "\(reason)")
                } else if reason == .killed {
                    .killed
                } else {
                    .expelled("\(reason)")
                }
            reports.append(.proxy(proxy.id, .gone(loss)))
        }
        removeProxies(at: now) { $0.end != nil && !$0.isLingering(at: now) }
    }

    mutating func removeProxies(at now: Instant, where isUnwanted: (LegacyProxy) -> Bool) {
        guard proxies.contains(where: isUnwanted) else { return }
        for proxy in proxies where isUnwanted(proxy) {
            former.insert(proxy.id)
            proxyEnds[proxy.id] = now
            prober.forget(proxy.id)
            if proxy.node.id != 0 { staleViews.noteEnd(ofProxy: proxy.id, at: now) }
        }
        proxies.removeAll(where: isUnwanted)
        shareLink()
        isStale = true
    }

    /// Reports changes since the last report.
    mutating func reportChanges(at now: Instant) {
        guard isStale else { return }
        isStale = false
        revision += 1
        compareProxies(at: now)
        reportMembers(at: now)
        noteSilence(at: now)
        reportQuorum()
        rollCall.heedsSilence = natives.count > 1 || canHaveOwnQuorum(members: 1)
        let isOperational = authority.map { !proxies[$0].node.isInTransition } ?? false
        if isOperational != wasOperational {
            wasOperational = isOperational
            reports.append(.operational(isOperational))
        }
    }

    /// Compares with the last report, because the authoritative proxy may have changed since the quorum did.
    private mutating func reportQuorum() {
        guard let authority, proxies[authority].node.quorum != lastQuorum else { return }
        let quorum = proxies[authority].node.quorum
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
    }

    /// Compares the members that are known now with those that were reported.
    mutating func reportMembers(at now: Instant) {
        let present = presentMembers()
        for id in natives.keys.sorted() where present[id] == nil {
            natives[id] = nil
            received.forget(id, keepRestored: false)
            continuity[id] = nil
            prober.forget(id)
            rollCall.forget(id)
            observer.forget(id)
            let departure = departures[id] ?? observer.departures[id] ?? .died
            if departure == .died || departure == .killed { staleVotes.hasVictim = true }
            reports.append(.memberDown(id, departure))
        }
        for id in present.keys.sorted() {
            guard let member = present[id] else { continue }
            if let known = natives[id] {
                guard known != member else { continue }
                reports.append(.memberChanged(member))
            } else {
                received.forget(id, keepRestored: true)
                // It has restarted since its last HELLO, so the pause after that says nothing about the network.
                if authority != nil { observer.forget(id) }
                // The end of a transition brings a survey, but a former proxy's node is recognised only by its HELLO.
                if let authority, !proxies[authority].node.isInTransition { prober.probeNow(at: now) }
                reports.append(.memberUp(member))
            }
            natives[id] = member
        }
        departures.removeAll(keepingCapacity: true)
    }

    private mutating func presentMembers() -> [UInt32: NativeMember] {
        var present: [UInt32: NativeMember] = [:]
        if let authority {
            for member in proxies[authority].node.members where index(of: member.id) == nil {
                guard member.state == .member else {
                    former.remove(member.id)
                    continue
                }
                guard !former.contains(member.id) else { continue }
                present[member.id] = NativeMember(id: member.id, name: member.name, votes: UInt32(member.votes))
            }
        } else {
            // Keep the votes and names that the proxies knew.
            for id in observer.members where index(of: id) == nil { present[id] = natives[id] ?? NativeMember(id: id) }
            for id in presumption?.members ?? [] { present[id] = natives[id] }
        }
        return present
    }
}
