import CmanWire
import WireFormat

/// A node's progress in joining.
struct CmanJoining {
    struct Request {
        var fields: CmanJoinRequest
        var addressee: CmanPeer?
        var mark: CmanMark
        var isAnswered = false
    }

    var request: Request?
    /// The complete node lists that it was sent.
    var lists = 0
    var confirmations = 0
    var assigned: (id: UInt32, mark: CmanMark)?
    /// The master that has ended the join without its CONFACK so far.
    var hastyMaster: (peer: CmanPeer, requirement: CmanRequirement, frame: Int, mark: CmanMark)?
    var admittedAt = -Double.infinity
}

/// A join that a member has accepted.
struct CmanAdmission {
    var joiner: CmanPeer?
    var request: CmanJoinRequest?
    var mark: CmanMark
}

/// What the members agree on.
struct CmanSettings {
    struct Node {
        var id: UInt32
        var votes: UInt8
        var addresses: [Endpoint]
        /// Since when the capture must be complete for these to hold.
        var mark: CmanMark
        var hasNewVotes = false
    }

    static let mostNodes = 4096

    /// The hash of the cluster's name, once a JOINREQ has shown that name.
    var number: UInt16?
    /// Whether the capture has the cluster from its beginning.
    var isFromFounding = false
    var name: [UInt8]?
    var version: (value: UInt32, mark: CmanMark)?
    /// The cap that RECONFIG has put on the expected votes, until the next join.
    var expectedVotes: (value: UInt32, mark: CmanMark)?
    /// The RECONFIGs so far, and the time of the last.
    var changes = 0
    var changesAt = -Double.infinity
    /// By name.
    var nodes: [[UInt8]: Node] = [:]

    func hasKnown(id: UInt32) -> Bool { nodes.values.contains { $0.id == id } }

    func isNewName(of peer: CmanPeer) -> Bool {
        guard let request = peer.life.joining.request, isFromFounding || !nodes.isEmpty else { return false }
        return !nodes.values.contains { $0.addresses.contains { $0.address == peer.address } }
            && nodes[request.fields.nodeName] == nil
    }
}

extension CmanJoinAnswer {
    var requirement: CmanRequirement {
        switch self {
        case .ok: .accept
        case .nak: .refuse
        case .wait: .wait
        }
    }
}

extension CmanParameter {
    var requirement: CmanRequirement {
        switch self {
        case .expectedVotes: .expectedVotes
        case .nodeVotes: .nodeVotes
        case .configVersion: .configVersion
        }
    }
}

/// JOINREQ, JOINACK, CONFACK and RECONFIG (docs/protocol/cman-membership.md#joining).
extension CmanCluster {
    /// The votes of the largest possible cluster.
    static let mostVotes = highestID * UInt32(UInt8.max)
    /// The daemon counts the ten seconds between two joins of one name in whole seconds.
    private static let shortestRejoin = 9.0

    func check(_ request: CmanJoinRequest, _ message: CmanSent, from peer: CmanPeer) {
        let addressee = self.peer(at: message.destination.address)
        let now = mark(peer, at: message.time)
        peer.life.joining = CmanJoining(request: CmanJoining.Request(fields: request, addressee: addressee, mark: now))
        peer.life.announced = request.addresses.prefix(CmanJoinRequest.maximumAddresses).map(\.endpoint.address)
        if peer.knownID == 0, request.wantedNodeID <= Self.highestID, self.peer(withID: request.wantedNodeID) == nil {
            peer.knownID = request.wantedNodeID
        }
        let isLatest = request.major == CmanJoinRequest.majorVersion
        hasLatestVersion = hasLatestVersion || isLatest
        hasEarlierVersion = hasEarlierVersion || request.major == 3 || request.major == 4
        require(isLatest, .joinRequest, of: peer, in: message, else: "JOINREQ asks for the version \(request.major)")
        require(
            request.wantedNodeID <= Self.highestID && request.expectedVotes <= Self.mostVotes,
            .joinRequest,
            of: peer,
            in: message,
            else: "JOINREQ asks for the id \(request.wantedNodeID) and expects \(request.expectedVotes) votes"
        )
        require(
            !request.nodeName.isEmpty && (1...CmanJoinRequest.maximumAddresses).contains(request.addresses.count)
                || !request.unreadAddresses.isEmpty,
            .joinRequest,
            of: peer,
            in: message,
            else: "JOINREQ has \(request.addresses.count) addresses and a name of \(request.nodeName.count) bytes"
        )
        checkAddresses(of: request, message, from: peer)
        checkClusterName(of: request, to: addressee, message, from: peer)
        guard !isGroup(message.destination.address) else { return }
        // Its HELLO has a sequence number, so the capture will show whether it has missed one.
        let destination = message.destination.address
        let hasHello = { [unowned self] in self.peer(at: destination).map { $0.knownID != 0 && $0 !== peer } ?? false }
        let hello = peers.first { message.time - ($0.life.heartbeat.beat?.mark.time ?? -.infinity) < CmanTiming.race }
        guard let hello, hello.life.announced.count <= 1, !hasAliases, hello.life.role.settled?.isSure == true else {
            return
        }
        require(
            addressee.map { $0.id != 0 || $0.life.joining.confirmations > 0 } ?? false,
            .joinRequest,
            of: peer,
            in: message,
            on: addressee == nil ? .unless(hasHello, since: now) : .complete(since: now),
            else: "JOINREQ goes to \(destination), which has sent no HELLO"
        )
    }

    private func checkAddresses(of request: CmanJoinRequest, _ message: CmanSent, from peer: CmanPeer) {
        let length = CmanSocketAddress(message.source).length
        let requirements = addressLengthRequirements(message)
        require(
            request.addressLength == length,
            requirements[0],
            requirements[1],
            .joinRequest,
            of: peer,
            in: message,
            else: "JOINREQ has the address length \(request.addressLength) instead of \(length)"
        )
        guard request.addressLength == length, !request.addresses.isEmpty else { return }
        let own = request.addresses.first { $0.endpoint.address == message.source.address }
        // The scope of an IPv6 address is not on the wire.
        let isListed = own.map {
            $0.endpoint == message.source
                && (length > CmanSocketAddress.ipv4Length || $0.matches(CmanSocketAddress(message.source)))
        }
        require(
            isListed == true,
            .socketAddress,
            .joinRequest,
            own == nil ? .announcedAddress : own?.port == message.source.port ? nil : .port,
            of: peer,
            in: message,
            else: "JOINREQ does not list the socket address of its source, \(message.source)"
        )
        if own == nil { peer.life.announced = [] }
    }

    private func checkClusterName(
        of request: CmanJoinRequest,
        to addressee: CmanPeer?,
        _ message: CmanSent,
        from peer: CmanPeer
    ) {
        let name = request.clusterName
        // A C char has no sign on some architectures.
        let hashes = [cmanClusterNumber(name), name.reduce(0) { $0 &* 2 &+ UInt16($1) }]
        let isOwn = hashes.contains(message.header.cluster)
        require(
            isOwn,
            .clusterNumber,
            hashes.contains(number) ? nil : .joinRequest,
            of: peer,
            in: message,
            else: "the cluster number \(message.header.cluster) is not the hash of the name in JOINREQ"
        )
        guard isOwn, let addressee else { return }
        if message.header.cluster == addressee.number { settings.number = addressee.number }
        guard let known = settings.number else { return }
        require(
            message.header.cluster == known,
            .clusterNumber,
            .joinRequest,
            of: peer,
            in: message,
            else: "JOINREQ for the cluster number \(message.header.cluster) goes to the cluster \(known)"
        )
    }

    func check(_ ack: CmanJoinAck, _ message: CmanSent, from peer: CmanPeer) {
        let joiner = self.peer(at: message.destination.address)
        let now = mark(peer, at: message.time)
        let asked = joiner?.life.joining.request.flatMap {
            $0.addressee === peer && !$0.isAnswered && message.time - $0.mark.time < CmanTiming.beforeRetransmission
                && message.hasOneClock ? $0.fields : nil
        }
        if asked != nil { joiner?.life.joining.request?.isAnswered = true }
        checkAnswerDestination(message, to: joiner, from: peer)
        let refusal = asked.flatMap { self.refusal(of: $0, by: peer) }
        let transition = openTransition(of: peer)
        guard let answer = CmanJoinAnswer(rawValue: ack.type) else {
            let due: CmanRequirement = transition != nil ? .wait : refusal != nil ? .refuse : .accept
            peer.run += 1
            return require(false, due, of: peer, in: message, else: "JOINACK has the type \(ack.type)")
        }
        peer.life.role.answer = (answer, peer.run)
        if answer == .wait, let admission = peer.life.role.admission, admission.joiner === joiner,
            message.time - admission.mark.time > CmanTiming.farewell
        {
            // It has given up on the joining node.
            (peer.life.role.admission, peer.life.role.configuration) = (nil, nil)
            return
        }
        if let transition {
            require(
                answer == .wait,
                .joinInTransition,
                .wait,
                of: peer,
                in: message,
                on: .complete(since: transition),
                else: "it answers a JOINREQ with \(answer == .ok ? "OK" : "NAK") during a transition"
            )
        } else if answer == .wait, asked != nil, let settled = peer.life.role.settled, isSure(peer),
            peer.life.role.ending != nil || peer.life.founding.hasFormed,
            peer.life.role.admission == nil, message.time - settled.mark.time > CmanTiming.farewell
        {
            let isBusy = { [unowned self] in
                troubles != now.troubles
                    || recentStarts.contains { abs($0.time - now.time) < CmanTiming.race && $0.master !== peer }
            }
            require(
                false,
                .wait,
                refusal?.requirement ?? .accept,
                refusal == nil ? nil : .refuse,
                of: peer,
                in: message,
                on: .unless(isBusy, since: settled.mark),
                else: "it answers a JOINREQ with WAIT outside a transition"
            )
        }
        if let refusal, answer != .wait {
            require(
                answer == .nak,
                refusal.requirement,
                .refuse,
                of: peer,
                in: message,
                on: refusal.mark.map { .complete(since: $0) } ?? .own,
                else: "it accepts a JOINREQ \(refusal.reason)"
            )
        }
        guard answer == .ok else { return }
        if peer.life.role.lead != nil || peer.life.role.following != nil, transition != nil { return }
        (peer.life.role.lead, peer.life.role.following) = (nil, nil)
        peer.life.role.admission = CmanAdmission(joiner: joiner, request: asked, mark: now)
        settings.expectedVotes = nil
        guard let asked else {
            peer.life.role.accepted = nil
            return
        }
        accept(asked, isSound: refusal == nil, message, from: peer)
    }

    private func accept(_ request: CmanJoinRequest, isSound: Bool, _ message: CmanSent, from peer: CmanPeer) {
        if let last = peer.life.role.accepted, last.name == request.nodeName, last.mark.run == peer.run {
            require(
                message.time - last.mark.time > Self.shortestRejoin,
                .secondRequest,
                of: peer,
                in: message,
                else: "it accepts a node that it has accepted \(Int(message.time - last.mark.time)) s before"
            )
        }
        let now = mark(peer, at: message.time)
        peer.life.role.accepted = (request.nodeName, now)
        if settings.number == nil, cmanClusterNumber(request.clusterName) != peer.number, isSound,
            request.clusterName.allSatisfy({ $0 < 0x80 })
        {
            let complaint = "its cluster number \(peer.number) is not the hash of the name that it accepts"
            require(false, .clusterNumber, of: peer, in: message, on: .others, else: complaint)
            settings.number = cmanClusterNumber(request.clusterName)
        }
        guard isSound else { return }
        settings.name = request.clusterName
        settings.version = (request.configVersion, now)
    }

    /// The answer to a JOINREQ goes to its sender.
    private func checkAnswerDestination(_ message: CmanSent, to joiner: CmanPeer?, from peer: CmanPeer) {
        guard !isGroup(message.destination.address), let joiner, joiner.id != 0, isMember(joiner, beside: peer),
            isSteady(joiner, at: message.time), message.kind == .joinAck,
            peers.contains(where: { $0.life.joining.request.map { $0.addressee === peer && !$0.isAnswered } ?? false })
        else { return }
        require(
            false,
            .toNewcomer,
            .accept,
            of: peer,
            in: message,
            on: .complete(since: mark(peer, at: message.time)),
            else: "JOINACK goes to \(joiner.sender), which has not asked to join"
        )
    }

    /// Why `peer` must refuse the request. Without a mark, the request alone shows it.
    private func refusal(of request: CmanJoinRequest, by peer: CmanPeer)
        -> (requirement: CmanRequirement, reason: String, mark: CmanMark?)?
    {
        if request.major != CmanJoinRequest.majorVersion {
            return (.refusedVersion, "for the version \(request.major)", nil)
        }
        if request.clusterName.count > CmanJoinRequest.maximumClusterNameLength {
            return (.longClusterName, "whose cluster name has no terminator", nil)
        }
        if request.addressLength != CmanSocketAddress(Endpoint(peer.address, port)).length {
            return (.sameAddressLength, "with the address length \(request.addressLength)", nil)
        }
        guard let settled = peer.life.role.settled else { return nil }
        if let name = settings.name, name != request.clusterName, cmanClusterNumber(request.clusterName) == number {
            return (.refusedCluster, "for another cluster name", settled.mark)
        }
        guard isCalm(peer, since: settled.mark) else { return nil }
        if let version = settings.version, version.value != request.configVersion {
            let reason = "with the configuration version \(request.configVersion) instead of \(version.value)"
            return (.refusedConfiguration, reason, version.mark)
        }
        guard let roster = peer.life.role.roster else { return nil }
        if let ending = peer.life.role.ending, ending.isOfTwoNodes, roster.count == 2 {
            return (.refusedThirdNode, "of a third node in two-node mode", settled.mark)
        }
        if roster.contains(request.wantedNodeID) {
            return (.refusedDuplicate, "for the id \(request.wantedNodeID), which is in use", settled.mark)
        }
        if let known = settings.nodes[request.nodeName], roster.contains(known.id) {
            return (.refusedDuplicate, "with the name of node \(known.id)", settled.mark)
        }
        return nil
    }

    /// The id that a master gives to the node of `request`.
    func checkID(
        _ id: UInt32,
        for request: CmanJoinRequest,
        _ carrier: CmanRequirement,
        _ message: CmanSent,
        from peer: CmanPeer
    ) {
        let former = settings.nodes[request.nodeName]
        let isFree = !settings.nodes.contains { $0.value.id == id && $0.key != request.nodeName } && id != peer.id
        let due = request.wantedNodeID != 0 ? request.wantedNodeID : former?.id
        require(
            id != 0 && (due.map { $0 == id } ?? isFree),
            carrier,
            request.wantedNodeID == 0 ? .anyID : nil,
            former != nil ? .keptID : nil,
            of: peer,
            in: message,
            on: request.wantedNodeID == 0 ? .complete(since: former?.mark ?? mark(peer, at: message.time)) : .others,
            else: "it gives the joining node the id \(id)" + (due.map { " instead of \($0)" } ?? ", which is not free")
        )
    }

    func checkConfAck(_ message: CmanSent, from peer: CmanPeer) {
        let joining = peer.life.joining
        peer.life.joining.confirmations += 1
        peer.life.joining.hastyMaster = nil
        guard let request = joining.request, request.mark.run == peer.run, message.hasOneClock else { return }
        if let master = joining.hastyMaster, joining.confirmations == 0 {
            let complaint = "it sends ENDTRANS before the joining node's CONFACK"
            let place = (master.frame, master.mark.time)
            verdicts.charge(master.peer, [master.requirement], on: .complete(since: master.mark), at: place, complaint)
        }
        // A node may answer a retransmitted list.
        require(
            joining.confirmations < joining.lists,
            .confAck,
            of: peer,
            in: message,
            on: .complete(since: request.mark),
            else: joining.lists == 0 ? "CONFACK comes before the last JOINCONF" : "it sends CONFACK twice"
        )
        guard let master = peers.first(where: { $0.life.role.admission?.joiner === peer }),
            master.life.announced.count <= 1,
            !hasAliases, master.life.role.configuration != nil, !isGroup(message.destination.address)
        else { return }
        require(
            message.destination.address == master.address,
            .confAck,
            of: peer,
            in: message,
            on: .complete(since: request.mark),
            else: "CONFACK goes to \(message.destination.address) instead of the sender of JOINCONF"
        )
    }

    /// `message` is one that only a member sends.
    func checkHasID(_ message: CmanSent, from peer: CmanPeer) {
        guard let given = peer.life.joining.assigned, peer.id == 0,
            message.kind == .barrier
                || peer.life.barrier.hasTakenPart && message.time - given.mark.time > CmanTiming.farewell
        else { return }
        require(
            false,
            .adoptedID,
            of: peer,
            in: message,
            on: .complete(since: given.mark),
            else: "\(message.name) has the source id 0, but ENDTRANS gave it \(given.id)"
        )
    }

    func check(_ change: CmanReconfig, _ message: CmanSent, from peer: CmanPeer) {
        let now = mark(peer, at: message.time)
        (settings.changes, settings.changesAt) = (settings.changes + 1, message.time)
        guard let parameter = CmanParameter(rawValue: change.parameter) else {
            let complaint = "RECONFIG has the parameter \(change.parameter)"
            return require(false, .expectedVotes, .nodeVotes, .configVersion, of: peer, in: message, else: complaint)
        }
        var isPossible = true
        switch parameter {
        case .expectedVotes:
            isPossible = (1...Self.mostVotes).contains(change.value)
            settings.expectedVotes = (change.value, now)
        case .nodeVotes:
            isPossible = change.value <= UInt8.max
            for (name, node) in settings.nodes where node.id == message.sourceID {
                settings.nodes[name]?.votes = UInt8(truncatingIfNeeded: change.value)
                settings.nodes[name]?.mark = now
                settings.nodes[name]?.hasNewVotes = true
            }
        case .configVersion:
            // Any number will do, but not the next one in the wrong byte order.
            isPossible =
                change.value < 1 << 24 || settings.version.map { change.value.byteSwapped != $0.value &+ 1 } ?? true
            settings.version = (change.value, now)
        }
        require(
            isPossible,
            parameter.requirement,
            of: peer,
            in: message,
            else: "RECONFIG has the value \(change.value)"
        )
    }
}
