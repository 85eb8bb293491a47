import CmanWire
import WireFormat

/// How a kind of message is sent (docs/protocol/cman.md#destinations and #flags).
private struct Form {
    enum Addressee {
        case all, member
        /// A node without an id.
        case newcomer
    }

    var addressee: Addressee
    /// Nil if it can be either.
    var isReliable: Bool?
    var requirement: CmanRequirement
    var further: CmanRequirement?

    init(_ addressee: Addressee, reliable: Bool?, _ requirement: CmanRequirement, _ further: CmanRequirement? = nil) {
        (self.addressee, isReliable, self.requirement, self.further) = (addressee, reliable, requirement, further)
    }

    /// Nil for the commands that are never sent.
    init?(_ kind: CmanMessageKind, _ message: CmanSent) {
        let detail = message.byte(1) ?? 0
        switch kind {
        case .ack: self.init(.newcomer, reliable: false, .ack)
        case .listenReq, .listenResp: self.init(.member, reliable: true, .listenQuery)
        case .portClosed: self.init(.all, reliable: true, .portClosed)
        case .barrier: self.init(.all, reliable: true, .barrier)
        case .joinConf: self.init(.newcomer, reliable: false, .joinConf)
        case .joinReq: self.init(.newcomer, reliable: false, .joinRequest)
        case .leave: self.init(.member, reliable: false, .leave)
        case .hello where detail & CmanHello.masterFlag != 0: self.init(.member, reliable: true, .probe)
        case .hello where message.targetID != 0 && !message.header.flags.contains(.multicast):
            self.init(.member, reliable: true, .probe)
        case .hello: self.init(.all, reliable: false, .hello, .heartbeat)
        case .kill where message.targetID == 0: self.init(.newcomer, reliable: false, .kill, .partition)
        case .kill: self.init(.member, reliable: nil, .kill)
        case .joinAck: self.init(.newcomer, reliable: false, CmanJoinAnswer(rawValue: detail)?.requirement ?? .accept)
        case .endTrans: self.init(.all, reliable: true, .endTrans)
        case .reconfig: self.init(.all, reliable: true, CmanParameter(rawValue: detail)?.requirement ?? .expectedVotes)
        case .masterView: self.init(.all, reliable: true, .masterView)
        case .startTrans:
            self.init(.all, reliable: true, CmanTransitionReason(rawValue: detail)?.requirement ?? .laterJoin)
        case .viewAck: self.init(.member, reliable: true, detail == 1 ? .agreement : .dissent)
        case .startAck: self.init(.member, reliable: true, .startAck)
        case .newCluster: self.init(.all, reliable: false, .newCluster)
        case .confAck: self.init(.newcomer, reliable: false, .confAck)
        case .nominate: self.init(.member, reliable: true, .nominate)
        case .nodeDown: self.init(.all, reliable: true, .nodeDown)
        case .joinRequest: self.init(.all, reliable: true, .serviceHeader, .groupName)
        case .joinReply: self.init(.member, reliable: true, .groupJoinReply)
        case .joinStopRequest, .joinStopReply, .joinStartCommand, .recover:
            self.init(.member, reliable: true, .serviceHeader)
        case .leaveRequest, .leaveReply, .leaveStopRequest, .leaveStopReply, .leaveStartCommand, .leaveStartDone:
            self.init(.member, reliable: true, .groupLeave)
        case .joinRej, .transition: return nil
        }
    }
}

/// The header, the addresses and the length of each datagram.
extension CmanCluster {
    /// docs/protocol/cman.md#sizes
    private static let longestDatagram = 1500
    private static let mostGroups = 16

    /// Returns whether the rest of the datagram can be trusted to mean what it seems to.
    func checkHeader(_ message: CmanSent, from peer: CmanPeer) -> Bool {
        let header = message.header
        let (from, to) = (message.source.port, message.destination.port)
        // An answer goes to the port from which the question came.
        let isAnswer = from == port && to != port && verdicts.hasCulprit(besides: peer)
        require(
            from == port && to == port || isAnswer,
            .port,
            message.kind == .ack && from == port ? .ackDestination : nil,
            of: peer,
            in: message,
            else: "it sends from port \(from) to port \(to), but the cluster uses \(port)"
        )
        let hasIDs = message.sourceID <= Self.highestID && message.targetID <= Self.highestID
        // Members assign ids above the limit if they must.
        let isSound = hasIDs || max(message.sourceID, message.targetID) <= Self.highestID + UInt32(peers.count)
        require(
            isSound,
            .header,
            message.sourceID > Self.highestID && peer.life.isJoining ? .noIDYet : nil,
            message.targetID > Self.highestID && message.sourceID <= Self.highestID
                ? (message.kind == .ack ? .ack : isGroup(message.destination.address) ? .toMember : .toNewcomer) : nil,
            of: peer,
            in: message,
            else: "the header has the source id \(header.sourceID) and the target id \(header.targetID)"
        )
        // A joining node shows by the name in its JOINREQ which of two numbers is right.
        if header.cluster != settings.number ?? number, message.kind != .joinReq {
            require(
                false,
                .clusterNumber,
                header.cluster == number.byteSwapped || !isSound ? .header : nil,
                of: peer,
                in: message,
                else: "the header has the cluster number \(header.cluster) instead of \(settings.number ?? number)"
            )
        }
        if !isSound { peer.run += 1 }
        return isSound
    }

    /// Follows the sender's id, and notices when the node has started again.
    func checkIdentity(_ message: CmanSent, from peer: CmanPeer) {
        let claimed = message.sourceID
        let isOfJoin = message.kind == .joinReq || message.kind == .confAck
        if isOfJoin || message.kind == .newCluster && claimed == 0 {
            if !peer.life.isJoining {
                peer.restart()
                peer.life.isJoining = true
            }
            return require(
                claimed == 0,
                .noIDYet,
                of: peer,
                in: message,
                else: "\(message.name) has the source id \(claimed)"
            )
        }
        if message.source.address != peer.address, !peer.life.announced.isEmpty {
            require(
                peer.life.announced.contains(message.source.address),
                .announcedAddress,
                of: peer,
                in: message,
                else: "it sends from \(message.source.address), which its JOINREQ did not list"
            )
        }
        guard claimed != peer.id else { return }
        if peer.id == 0 {
            if let given = peer.life.joining.assigned {
                require(
                    claimed == given.id,
                    .adoptedID,
                    of: peer,
                    in: message,
                    on: .complete(since: given.mark),
                    else: "it uses the id \(claimed), but ENDTRANS gave it \(given.id)"
                )
                if claimed != given.id, given.mark.gaps == verdicts.gaps { return }
            }
            return peer.adopt(id: claimed)
        }
        // A kernel may still acknowledge without its id just after it has joined.
        let isNew = peer.life.heartbeat.beat == nil || message.time - peer.life.joining.admittedAt < CmanTiming.farewell
        if message.kind == .ack, claimed == 0, isNew, !peer.life.isGoing { return }
        if isSteady(peer, at: message.time) {
            require(
                false,
                .header,
                peer.life.joining.assigned == nil ? nil : .adoptedID,
                of: peer,
                in: message,
                on: .complete(since: mark(peer, at: message.time)),
                else: "\(message.name) has the source id \(claimed) instead of \(peer.id)"
            )
        } else if claimed != 0 || message.kind != .portClosed {
            restartUnseen(peer)
            if claimed != 0 { peer.adopt(id: claimed) }
        }
    }

    /// Whether nothing suggests that the node has started again.
    func isSteady(_ peer: CmanPeer, at time: Double) -> Bool {
        peer.id != 0 && !peer.life.isGoing && time - peer.heardAt < CmanTiming.heardAgain
    }

    func restartUnseen(_ peer: CmanPeer) {
        peer.restart()
        verdicts.gaps += 1
    }

    func isGroup(_ address: IPAddress) -> Bool {
        address.isMulticast || groups.contains(address) && !isNode(address)
    }

    /// A probe without an id may use the group address as its source.
    private func isNode(_ address: IPAddress) -> Bool { peer(at: address).map { $0.knownID != 0 } ?? false }

    /// The length, the flags and the destination that the kind of message demands.
    func checkLayout(_ message: CmanSent, from peer: CmanPeer) {
        let header = message.header
        guard let kind = message.kind, let form = Form(kind, message) else {
            if header.targetPort > CmanPort.membership { return checkDataHeader(message, from: peer) }
            let command = message.byte(0).map { "the unknown command \($0)" } ?? "no command"
            peer.run += 1
            return require(false, .header, of: peer, in: message, else: "port \(header.targetPort) gets \(command)")
        }
        if message.failure != nil || message.surplus > 0 { reportLength(message, form, from: peer) }
        // The daemon sends LEAVE from port 0.
        require(
            header.sourcePort == header.targetPort || header.sourcePort == 0,
            .header,
            of: peer,
            in: message,
            else: "\(message.name) goes from port \(header.sourcePort) to port \(header.targetPort)"
        )
        require(
            form.isReliable != !message.isReliable,
            form.requirement,
            form.further,
            message.isReliable && kind == .ack ? .ackOfAck : .noAck,
            of: peer,
            in: message,
            else: "\(message.name) \(message.isReliable ? "lacks" : "has") the flag NOACK"
        )
        let destination = message.destination.address
        let isMulticast = header.flags.contains(.multicast)
        switch form.addressee {
        case .all:
            require(
                header.targetID == 0 && isMulticast,
                form.requirement,
                form.further,
                header.targetID == 0 || isMulticast ? .multicastFlag : nil,
                of: peer,
                in: message,
                else: "\(message.name) is for all, but has "
                    + (header.targetID == 0 ? "no flag MULTICAST" : "the target id \(header.targetID)")
            )
            checkGroup(message, header.targetID == 0 ? form.requirement : .toMember, from: peer)
        case .member:
            // A daemon answers a non-member in this way (docs/protocol/cman-membership.md#b12).
            if kind == .listenResp, header.targetID == 0, !peer.life.services.knowsRequester { return }
            // A retransmission goes to the group even then.
            let isDirect = !isGroup(destination) || !message.isOriginal
            if header.targetID == 0, !isMulticast, isDirect, mayHaveDropped(destination, peer) { return }
            require(
                header.targetID != 0 && message.targetID != message.sourceID && !isMulticast,
                form.requirement,
                .toMember,
                isMulticast ? .multicastFlag : nil,
                of: peer,
                in: message,
                else: "\(message.name) is for one other member, but has "
                    + (isMulticast ? "the flag MULTICAST" : "the target id \(header.targetID)")
            )
            checkGroup(message, .toMember, from: peer)
        case .newcomer:
            let isToGroup = isGroup(destination)
            // A daemon does this to a node whose address it knows (docs/protocol/cman-membership.md#b8).
            if isToGroup || isMulticast, kind == .joinAck, mayAnswerFormerMember(message) { return }
            require(
                header.targetID == 0 && !isToGroup && !isMulticast,
                form.requirement,
                kind != .ack ? .toNewcomer : header.targetID == 0 && !isMulticast ? .ackDestination : nil,
                form.further,
                of: peer,
                in: message,
                else: "\(message.name) is for one address, but "
                    + (isToGroup
                        ? "goes to the group" : isMulticast ? "has MULTICAST" : "has the target id \(header.targetID)")
            )
        }
    }

    /// A node that `peer` has declared dead has no id any more, and is answered at its address.
    private func mayHaveDropped(_ address: IPAddress, _ peer: CmanPeer) -> Bool {
        guard let settled = peer.life.role.settled else { return true }
        return !settled.isSure || troubles > 0 || settled.mark.gaps != verdicts.gaps
            || !isGroup(address) && peer.life.role.roster?.contains(self.peer(at: address)?.id ?? 0) != true
    }

    private func mayAnswerFormerMember(_ message: CmanSent) -> Bool {
        guard troubles == 0, verdicts.gaps == 0, settings.isFromFounding else { return true }
        let askers = peers.filter { message.time - $0.heardAt < CmanTiming.beforeRetransmission }
        // The clients of a join know the newcomer's address from STARTTRANS.
        return message.byte(1) == CmanJoinAnswer.wait.rawValue
            || !askers.contains { $0.life.isJoining && settings.isNewName(of: $0) }
    }

    private func reportLength(_ message: CmanSent, _ form: Form, from peer: CmanPeer) {
        var requirements = [form.requirement]
        if message.kind == .joinConf || message.kind == .masterView {
            requirements.append(.nodeList)
            if message.byte(1) != CmanNodeList.firstFlag | CmanNodeList.lastFlag { requirements.append(.splitList) }
        }
        let field = message.failure?.field ?? ""
        if field.hasSuffix("family") { requirements.append(.socketAddress) }
        // A JOINREQ that ends within an address has left too little room for that.
        if field == "addr_len" || message.kind == .joinReq && field.hasSuffix("ip") {
            requirements += addressLengthRequirements(message)
        }
        // The command means something else on this port.
        if message.header.sourcePort != message.header.targetPort { requirements.append(.header) }
        let complaint =
            message.failure.map { "\(message.name) cannot be read: \($0)" }
            ?? "\(message.name) has \(message.surplus) bytes behind its last field"
        verdicts.charge(peer, requirements, on: .own, at: (message.frame, message.time), complaint)
    }

    func addressLengthRequirements(_ message: CmanSent) -> [CmanRequirement] {
        [message.source.address.family == .ipv6 ? .ipv6AddressLength : .socketAddress, .sameAddressLength]
    }

    private func checkDataHeader(_ message: CmanSent, from peer: CmanPeer) {
        let header = message.header
        require(
            message.bytes.count <= Self.longestDatagram,
            .dataSize,
            of: peer,
            in: message,
            else: "an application's message has \(message.bytes.count - CmanHeader.size) bytes"
        )
        if header.targetID != 0 { return checkGroup(message, .toMember, from: peer) }
        // An application may answer a non-member.
        let addressee = isGroup(message.destination.address) ? nil : self.peer(at: message.destination.address)
        if !header.flags.contains(.multicast), let addressee, addressee.id == 0 || addressee.life.isGoing { return }
        require(
            header.flags.contains(.multicast),
            .multicastFlag,
            .toMember,
            of: peer,
            in: message,
            else: "\(message.name) has neither a target id nor the flag MULTICAST"
        )
        checkGroup(message, nil, from: peer)
    }

    /// `message` must go to the group address.
    private func checkGroup(_ message: CmanSent, _ requirement: CmanRequirement?, from peer: CmanPeer) {
        let destination = message.destination.address
        let isFromFirstAddress = message.source.address == peer.address
        let known = isFromFirstAddress ? peer.group.flatMap { isGroup($0.address) ? $0.address : nil } : nil
        let isUsual =
            known == destination
            || known == nil && !isNode(destination)
                && (destination.isMulticast || Self.isBroadcast(destination, for: message.source.address))
        let ofGroup: CmanRequirement = destination.family == .ipv6 ? .multicastGroup : .broadcastGroup
        let isToTarget = !isUsual && message.targetID != 0 && (known == nil || isNode(destination))
        require(
            isUsual,
            isToTarget ? .toMember : ofGroup,
            requirement,
            of: peer,
            in: message,
            else: "\(message.name) goes to \(destination), which is not the group address"
        )
        guard isUsual, known == nil, message.header.flags.contains(.multicast) else { return }
        if isFromFirstAddress { peer.group = (destination, message.frame) }
        if groups.count < Self.mostGroups, !groups.contains(destination) { groups.append(destination) }
    }

    /// Whether some subnet of `source` has this broadcast address.
    private static func isBroadcast(_ address: IPAddress, for source: IPAddress) -> Bool {
        guard let number = address.ipv4Number, let own = source.ipv4Number, number != .max else { return false }
        let hostBits = (~number).trailingZeroBitCount
        return hostBits >= 2 && number >> hostBits == own >> hostBits
    }

    /// Names a node whose group address differs from that of all others.
    func checkGroups() {
        let users = peers.filter { $0.group != nil && $0.life.announced.count <= 1 }
        let byGroup = Dictionary(grouping: users) { $0.group?.address }
        guard byGroup.count == 2, users.count > 2, let odd = byGroup.values.first(where: { $0.count == 1 })?.first,
            let group = odd.group, !hasAliases
        else { return }
        let requirement: CmanRequirement = group.address.family == .ipv6 ? .multicastGroup : .broadcastGroup
        let complaint = "it alone uses the group address \(group.address)"
        verdicts.charge(odd, [requirement], on: .own, at: (group.frame, odd.heardAt), complaint)
    }

    /// Names a node that counts itself a member of another cluster, but has a number or a port of its own.
    func checkStray(among clusters: [CmanCluster]) {
        guard peers.count == 1, let own = peers[0].life.heartbeat.latest, own.members > 1 else { return }
        let stray = peers[0]
        for other in clusters where other !== self && other.peer(withID: stray.id) == nil {
            let fellows = other.peers.filter {
                $0.life.heartbeat.latest.map { ($0.members, $0.generation) == (own.members, own.generation) } ?? false
            }
            guard fellows.count == own.members - 1, fellows.count > 1 || other.settings.number != nil,
                other.number == number || other.port == port
            else { continue }
            let requirement: CmanRequirement = other.port == port ? .clusterNumber : .port
            let complaint =
                "it uses cluster \(number) on port \(port), but the others \(other.number) on \(other.port)"
            verdicts.charge(stray, [requirement], on: .own, at: (stray.group?.frame ?? 1, stray.heardAt), complaint)
        }
    }
}
