import CmanWire
import WireFormat

/// A node's ports and service groups.
struct CmanServiceState {
    /// A LISTENREQ, JOIN_REQ or LEAVE_REQ.
    struct Request {
        var kind: CmanMessageKind?
        /// The tag and the port, or the event number.
        var token: UInt32
        var sequence: UInt16
        /// Whether the capture has the message before it.
        var isOriginal: Bool
    }

    struct Debt {
        var requester: CmanPeer
        var request: Request
        var mark: CmanMark
    }

    /// Its own latest requests.
    var requests: [Request] = []
    /// The requests of others that it has acknowledged, but not answered.
    var debts: [Debt] = []
    /// Whether the latest LISTENREQ to it came from a member.
    var knowsRequester = false
    /// The ports from which it has sent since it last closed them.
    var bound: [UInt8: CmanMark] = [:]
    var latestPort: (port: UInt8, run: Int)?
    /// The last step of each of its leaves from a group, by event number.
    var leaves: [UInt16: (kind: CmanMessageKind, run: Int)] = [:]
    /// The first of its messages to a blocked port since an inquorate HELLO.
    var blocked: (frame: Int, port: UInt8, mark: CmanMark, changes: Int)?
    /// The acknowledgement in its latest reply.
    var repliedTo: UInt16 = 0
    var closedAt = -Double.infinity
    var usesServiceManager = false
}

/// Applications' ports and the service manager (docs/protocol/cman-services.md).
extension CmanCluster {
    private static let mostRequests = 64
    private static let longestGroupName = 33
    private static let highestLevel = 3
    private static let groupdLength = 88

    func checkData(_ message: CmanSent, from peer: CmanPeer) {
        let header = message.header
        let length = message.bytes.count - CmanHeader.size
        if header.targetPort == CmanPort.serviceManager, length != Self.groupdLength {
            let type = CmanMessageKind(port: CmanPort.serviceManager, command: message.byte(0) ?? 0)
            let isManaged = peers.contains { $0.life.services.usesServiceManager }
            // Where no service manager runs, an application may have the port.
            guard isManaged || type != nil && header.sourcePort == CmanPort.serviceManager else { return }
            peer.run += 1
            let further: CmanRequirement? =
                type == .joinRequest ? .groupName : type == .joinStopRequest ? .groupCount : nil
            let complaint = "a message of \(length) bytes does not fit the header of the service manager"
            return require(false, .serviceHeader, further, of: peer, in: message, else: complaint)
        }
        if peer.life.services.latestPort?.port != header.sourcePort || peer.life.services.latestPort?.run != peer.run
            || peer.life.services.bound.isEmpty
        {
            peer.life.services.latestPort = (header.sourcePort, peer.run)
            peer.life.services.bound[header.sourcePort] = mark(peer, at: message.time)
        }
        guard header.targetPort > CmanPort.highestProtected, let beat = peer.life.heartbeat.beat, !beat.isQuorate,
            peer.life.services.blocked == nil, beat.mark.run == peer.run
        else { return }
        peer.life.services.blocked = (message.frame, header.targetPort, beat.mark, settings.changes)
    }

    /// `message` is a HELLO. A node that is inquorate before and after a message was inquorate when it sent it.
    func checkBlockedData(isQuorate: Bool, _ message: CmanSent, from peer: CmanPeer) {
        guard let blocked = peer.life.services.blocked else {
            if !isQuorate { verdicts.ledger.pass(.blockedPorts) }
            return
        }
        peer.life.services.blocked = nil
        guard !isQuorate, isCalm(peer, since: blocked.mark), blocked.changes == settings.changes,
            ending?.mark.time ?? -.infinity < blocked.mark.time, blocked.mark.time - troubledAt > CmanTiming.hello
        else { return }
        let complaint = "it sends to port \(blocked.port) without quorum"
        verdicts.charge(
            peer,
            [.blockedPorts],
            on: .complete(since: blocked.mark),
            at: (blocked.frame, message.time),
            complaint
        )
    }

    // MARK: Requests and their replies

    private func note(_ token: UInt32, _ message: CmanSent, from peer: CmanPeer) {
        if peer.life.services.requests.count >= Self.mostRequests { peer.life.services.requests.removeFirst() }
        peer.life.services.requests.append(
            .init(kind: message.kind, token: token, sequence: message.header.sequence, isOriginal: message.isOriginal)
        )
    }

    func noteRequestReceived(_ ack: CmanSent, by peer: CmanPeer, from requester: CmanPeer) {
        guard let request = requester.life.services.requests.last, request.sequence == ack.header.acknowledgement,
            peer.life.services.debts.count < Self.mostRequests, isMember(peer, beside: requester),
            // The reply can come before the ACK, and this can be the ACK of a duplicate.
            peer.life.latestKind?.isReply != true || ack.time - peer.numberedAt > CmanTiming.farewell,
            requester.life.current?.expectsReply == false, requester.life.current?.copies == 1,
            peer.life.heartbeat.beat?.mark.run == peer.run, peer.life.services.repliedTo != request.sequence,
            request.kind == .listenReq || peer.life.services.usesServiceManager
                || requester.life.services.usesServiceManager
        else { return }
        peer.life.services.debts.append(.init(requester: requester, request: request, mark: mark(peer, at: ack.time)))
    }

    private static func requirement(of request: CmanMessageKind?) -> CmanRequirement {
        request == .listenReq ? .listenQuery : request == .joinRequest ? .groupJoinReply : .groupLeave
    }

    /// `message` must echo `token` from a request of its target.
    private func checkEcho(_ token: UInt32, of kind: CmanMessageKind, _ message: CmanSent, from peer: CmanPeer) {
        let run = peer.run
        // The capture may have missed the replies to the others.
        peer.life.services.debts.removeAll { $0.mark.run != run }
        if let index = peer.life.services.debts.firstIndex(where: {
            $0.request.kind == kind && $0.requester.id == message.targetID
        }) {
            peer.life.services.debts.remove(at: index)
        }
        peer.life.services.repliedTo = message.header.acknowledgement
        guard let requester = self.peer(withID: message.targetID), message.hasOneClock else { return }
        let requests = requester.life.services.requests.filter { $0.kind == kind }
        // The header tells which request it had received last, so an older one may precede the capture.
        guard let latest = requests.last(where: { $0.sequence == message.header.acknowledgement }),
            requests.count < Self.mostRequests,
            let beat = requester.life.heartbeat.beat?.mark
        else { return }
        require(
            requests.contains { $0.token == token },
            Self.requirement(of: kind),
            of: peer,
            in: message,
            on: latest.isOriginal && requests.count == 1 ? .others : .complete(since: beat),
            else: "\(message.name) echoes no request of node \(message.targetID)"
        )
    }

    /// `message` is a HELLO.
    func checkRequestsAreAnswered(_ message: CmanSent, from peer: CmanPeer) {
        guard !peer.life.services.debts.isEmpty else { return }
        let isIdle =
            peer.life.current.map { isAnswered($0, peer) && message.time - $0.lastTime > CmanTiming.race } ?? true
        let (overdue, rest) = (
            peer.life.services.debts.filter { isIdle && message.time - $0.mark.time > CmanTiming.farewell },
            peer.life.services.debts.filter { !isIdle || message.time - $0.mark.time <= CmanTiming.farewell }
        )
        peer.life.services.debts = rest
        for debt in overdue where isCalm(peer, since: debt.mark) {
            let complaint =
                "it has acknowledged message \(debt.request.sequence) of \(debt.requester.sender), but sent no reply"
            require(false, Self.requirement(of: debt.request.kind), of: peer, in: message, on: .others, else: complaint)
        }
    }

    func noteListenRequest(_ query: CmanListenQuery, _ message: CmanSent, from peer: CmanPeer) {
        note(UInt32(query.port) << 16 | UInt32(query.tag), message, from: peer)
        guard let target = self.peer(withID: message.targetID) else { return }
        target.life.services.knowsRequester =
            isMember(peer, beside: target) && message.time - troubledAt > CmanTiming.longestDelay
    }

    func checkListenReply(_ reply: CmanListenQuery, _ message: CmanSent, from peer: CmanPeer) {
        peer.life.services.knowsRequester = false
        // Without a target, it answers a non-member or nobody.
        guard message.targetID != 0 else { return }
        checkEcho(UInt32(reply.port) << 16 | UInt32(reply.tag), of: .listenReq, message, from: peer)
        require(
            reply.listening <= 1,
            .listening,
            .listenQuery,
            of: peer,
            in: message,
            else: "LISTENRESP has the value \(reply.listening)"
        )
        guard let bound = peer.life.services.bound[reply.port], bound.run == peer.run,
            reply.port > CmanPort.serviceManager
        else { return }
        // The reply may have waited in the queue, or have overtaken the PORTCLOSED there.
        let time = message.time
        let isClosing = { [unowned peer] in abs(peer.life.services.closedAt - time) < CmanTiming.farewell }
        guard message.time - bound.time > CmanTiming.race else { return }
        require(
            reply.listening != 0,
            .listening,
            .portClosed,
            of: peer,
            in: message,
            on: .unless(isClosing, since: mark(peer, at: message.time)),
            else: "LISTENRESP denies a listener on port \(reply.port), which it has used and not closed"
        )
    }

    func notePortClosed(_ port: UInt8, _ message: CmanSent, from peer: CmanPeer) {
        (peer.life.services.bound[port], peer.life.services.latestPort) = (nil, nil)
        peer.life.services.closedAt = message.time
    }

    // MARK: The service manager

    func check(_ service: CmanServiceManagerMessage, _ message: CmanSent, from peer: CmanPeer) {
        peer.life.services.usesServiceManager = true
        verdicts.ledger.pass(.serviceHeader)
        let event = UInt32(service.eventID)
        let hasStatus = CmanServiceStatus(rawValue: service.status) != nil
        let status = "\(message.name) has the status \(service.status)"
        switch service.kind {
        case .joinRequest:
            note(event, message, from: peer)
            require(
                (1...Self.longestGroupName).contains(service.data.count) && service.data.first != 0
                    && service.level <= Self.highestLevel,
                .groupName,
                service.level > Self.highestLevel ? .serviceHeader : nil,
                of: peer,
                in: message,
                else: "JOIN_REQ has the level \(service.level) and a name of \(service.data.count) bytes"
            )
        case .joinReply:
            require(hasStatus, .groupJoinReply, of: peer, in: message, else: status)
            checkEcho(event, of: .joinRequest, message, from: peer)
        case .joinStopRequest:
            let most = (peer.life.heartbeat.latest?.members).flatMap { starts == 0 || isSure(peer) ? $0 : nil }
            require(
                service.memberCount.map { (2...max(2, most ?? Int(Self.highestID))).contains(Int($0)) } ?? false,
                .groupCount,
                of: peer,
                in: message,
                on: service.memberCount ?? .max > Self.highestID
                    ? .own : .complete(since: mark(peer, at: message.time)),
                else: "JSTOP_REQ has " + (service.memberCount.map { "the member count \($0)" } ?? "no member count")
            )
        case .leaveReply:
            require(hasStatus, .groupLeave, of: peer, in: message, else: status)
            checkEcho(event, of: .leaveRequest, message, from: peer)
        case .leaveStopReply: require(hasStatus, .groupLeave, of: peer, in: message, else: status)
        case .leaveRequest:
            note(event, message, from: peer)
            checkLeaveStep(service, after: nil, message, from: peer)
        case .leaveStopRequest: checkLeaveStep(service, after: .leaveRequest, message, from: peer)
        case .leaveStartCommand: checkLeaveStep(service, after: .leaveStopRequest, message, from: peer)
        default: break
        }
    }

    private func checkLeaveStep(
        _ service: CmanServiceManagerMessage,
        after due: CmanMessageKind?,
        _ message: CmanSent,
        from peer: CmanPeer
    ) {
        guard let kind = service.kind else { return }
        let earlier = peer.life.services.leaves[service.eventID]
        guard earlier != nil || peer.life.services.leaves.count < Self.mostRequests else { return }
        peer.life.services.leaves[service.eventID] = (kind, peer.run)
        // No leave is under way for long, so its first step cannot precede the capture.
        let isAnchored =
            peer.life.role.settled.map {
                isCalm(peer, since: $0.mark) && message.time - $0.mark.time > CmanTiming.heardAgain
            } == true
        guard let due, earlier.map({ $0.run == peer.run }) ?? isAnchored else { return }
        require(
            earlier?.kind == due || earlier?.kind == kind,
            .groupLeave,
            of: peer,
            in: message,
            else: "\(message.name) follows no \(due.name.description.uppercased())"
        )
    }
}
