import TotemWire
import WireFormat

/// What a member's cman has said on one ring.
struct CmanOnTotemState {
    var transition: (body: CmanOnTotemTransition, frame: Int)?
    /// Whether each port is open, as far as it has said.
    var ports: [UInt8: Bool] = [:]
    /// A PORTENQ or JOINREQ that it has not answered, and the ports that it has changed since.
    var enquiry: Int?
    var changedPorts: Set<UInt8> = []
    var unansweredJoin: Int?
    var mayLeave = false

    mutating func forget() {
        (ports, enquiry, unansweredJoin) = ([:], nil, nil)
        mayLeave = true
    }
}

/// Judges cman on Totem (docs/protocol/cman-on-totem.md).
struct CmanOnTotemChecks {
    let cluster: Cluster
    let ring: Ring

    func judge(_ message: CmanOnTotemMessage, _ delivery: Delivery) {
        let (member, header, frame) = (delivery.member, message.header, delivery.frame)
        member.node.speaksCman = true
        judgeHeader(header, delivery)
        switch message.body {
        case .data:
            guard header.srcport != 0, let isOpen = member.services.cman.ports[header.srcport] else { return }
            return require(isOpen, .ports, delivery, "it sends from port \(header.srcport), which it has closed")
        case .transition(let transition):
            member.services.cman.transition = (transition, frame)
            let version = transition.majorVersion
            require(version == 6, .clusterIdentity, delivery, "its TRANSITION has the protocol version \(version)")
        case .portOpened(let port): judgePort(port.port, isOpen: true, delivery)
        case .portClosed(let port): judgePort(port.port, isOpen: false, delivery)
        case .portEnquiry:
            guard let target = self.member(header.tgtid), target.services.cman.enquiry == nil else { break }
            (target.services.cman.enquiry, target.services.cman.changedPorts) = (frame, [])
        case .portStatus(let status): judge(status, delivery)
        case .leave(let leave):
            require(leave.reason & ~0x10 <= 7, .cmanLeave, delivery, "its LEAVE has the reason \(leave.reason)")
            member.services.cman.mayLeave = true
            member.expectEnd(.cmanLeave, "said LEAVE in frame \(frame)", delivery, in: cluster)
        case .killNode(let kill):
            guard header.tgtid == 0 || header.tgtid == kill.nodeID, let victim = self.member(kill.nodeID) else { break }
            victim.services.cman.mayLeave = true
            victim.expectEnd(.cmanKill, "was named in the KILLNODE of frame \(frame)", delivery, in: cluster)
        case .reconfigure(let change):
            ring.services.hasReconfigured = true
            let parameter = CmanOnTotemReconfigure.Parameter(rawValue: change.param)
            let isSound = parameter != nil && (parameter != .expectedVotes || change.value > 0)
            require(
                isSound,
                .cmanReconfigure,
                delivery,
                "its RECONFIGURE sets parameter \(change.param) to \(change.value)"
            )
        case .barrier(let barrier): judge(barrier, delivery)
        case .joinRequest(let request): judge(request, delivery)
        case .joinConfirmation(let confirmation): judge(confirmation, delivery)
        case .ack, .fenceStatus, .unknown, .none: break
        }
        if let kind = message.kind, kind.isForAll {
            require(header.tgtid == 0, kind.requirement, delivery, "it sends \(kind.name) only to node \(header.tgtid)")
        }
        ring.services.unanswered = delivery.item.time
    }

    /// `member` has sent Totem's LEAVE.
    func judgeDeparture(of member: Member) {
        // Only its own last token shows that the capture has all its messages.
        guard member.services.cman.transition != nil, let last = member.lastPass,
            ring.stream.next == last.sequence &+ 1,
            ring.last?.sequence == last.sequence, ring.services.isWhole, cluster.now.isInOrder
        else { return }
        guard !member.services.cman.mayLeave else { return cluster.fulfil(.sayLeave, .cmanLeave, by: member.id) }
        // The capture would have to lack both the LEAVE and the token after it.
        cluster.miss(.sayLeave, .cmanLeave, of: member.id, packets: 2, "it leaves the ring without cman's LEAVE")
    }

    // MARK: Verdicts on an idle ring

    func judgeAnswers() {
        for member in ring.members {
            if let frame = member.services.cman.enquiry.take(), member.node.speaksCman {
                cluster.fail(.portEnquiry, of: member.id, "it does not answer the PORTENQ of frame \(frame)")
            }
            if let frame = member.services.cman.unansweredJoin.take() {
                cluster.fail(.admission, of: member.id, "it does not answer the JOINREQ of frame \(frame)")
            }
        }
    }

    func judgeTransitions() {
        let reports = ring.members.compactMap { member in
            member.services.cman.transition.map { (id: member.id, report: $0) }
        }
        guard let expected = reports.map(\.report.body.expectedVotes).max() else { return }
        // A node that is missing from the configuration must stay silent. The expected votes have no room for it.
        for member in ring.members
        where ring.services.isWhole && (member.node.speaksCman || ring.members.count <= expected) {
            let complaint = "it sends no TRANSITION on ring \(ring.id)"
            cluster.require(member.services.cman.transition != nil, .transition, of: member.id, complaint)
        }
        for (id, report) in reports {
            let others = reports.filter { $0.id != id }.map(\.report.body)
            guard others.count > 1, let other = others.first else { continue }
            func differs(_ value: (CmanOnTotemTransition) -> some Equatable) -> Bool {
                others.allSatisfy { value($0) == value(other) } && value(report.body) != value(other)
            }
            // A higher version makes the others read their cluster.conf again.
            let isOutdated = differs(\.configVersion) && report.body.configVersion < other.configVersion
            let field: String? =
                differs(\.clusterID)
                ? "cluster id"
                : differs { Self.text($0.clusterName) }
                    ? "cluster name" : isOutdated && !ring.services.hasReconfigured ? "configuration version" : nil
            let complaint = "its TRANSITION does not have the \(field ?? "") of the other members"
            cluster.require(field == nil, .clusterIdentity, of: id, in: report.frame, complaint)
        }
    }

    // MARK: Single messages

    private func judgeHeader(_ header: CmanOnTotemHeader, _ delivery: Delivery) {
        let node = delivery.member.node
        guard cluster.layout == .totem2005 else {
            let source = UInt32(bitPattern: header.srcid)
            let requirement: TotemRequirement =
                source != node.id && source.byteSwapped == node.id ? .byteOrder : .cmanHeader
            return require(
                source == node.id,
                requirement,
                delivery,
                "its cman header names node \(header.srcid) as the sender"
            )
        }
        if header.srcid > 0 { node.cmanID = UInt32(header.srcid) }
        cluster.ledger.pass(.cmanHeader)
    }

    private func member(_ id: Int32) -> Member? {
        let id = UInt32(bitPattern: id)
        guard cluster.layout == .totem2005 else { return ring.member(id) }
        // Each node has the id 1 until it is admitted.
        let named = ring.members.filter { $0.node.cmanID == id }
        return named.count == 1 ? named.first : nil
    }

    private func judgePort(_ port: UInt8, isOpen: Bool, _ delivery: Delivery) {
        let before = delivery.member.services.cman.ports.updateValue(isOpen, forKey: port)
        delivery.member.services.cman.changedPorts.insert(port)
        let complaint =
            "it \(isOpen ? "opens" : "closes") port \(port), which is \(port == 0 ? "cman's own" : "so already")"
        require(before != isOpen && port != 0, .ports, delivery, complaint)
    }

    private func judge(_ status: CmanOnTotemPortStatus, _ delivery: Delivery) {
        let member = delivery.member
        require(
            status.portBits.bytes[0] & 1 == 1,
            .portEnquiry,
            delivery,
            "its PORTSTATUS lacks the bit that marks it as valid"
        )
        guard member.services.cman.enquiry.take() != nil else { return }
        let open = Set(status.ports)
        let state = member.services.cman
        let wrong = state.ports.filter { $0.value != open.contains($0.key) && !state.changedPorts.contains($0.key) }
            .keys.min()
        require(
            wrong == nil,
            .portEnquiry,
            delivery,
            "its PORTSTATUS contradicts what it has said about port \(wrong ?? 0)"
        )
    }

    private func judge(_ barrier: CmanOnTotemBarrier, _ delivery: Delivery) {
        let operation = CmanOnTotemBarrier.Operation(rawValue: barrier.subcmd)
        let name = Self.text(barrier.name)
        let isSound = (operation == .wait || operation == .complete) && (1...32).contains(name.count)
        require(isSound, .cmanBarrier, delivery, "its BARRIER has the subcommand \(barrier.subcmd), or no valid name")
        if operation == .wait, ring.services.barrierNames.count < 256 {
            ring.services.barrierNames.insert(name)
        } else if operation == .complete, ring.services.isWhole, ring.services.barrierNames.count < 256 {
            let wasAwaited = ring.services.barrierNames.contains(name)
            require(wasAwaited, .cmanBarrier, delivery, "it completes a barrier for which no member has sent WAIT")
        }
    }

    private func judge(_ request: CmanOnTotemJoinRequest, _ delivery: Delivery) {
        require(
            request.majorVersion == 6,
            .admission,
            delivery,
            "its JOINREQ has the protocol version \(request.majorVersion)"
        )
        delivery.member.node.cmanID = nil
        let others = ring.members.filter { $0 !== delivery.member }
        guard ring.isOrdered, others.allSatisfy({ $0.node.cmanID != nil }), request.majorVersion == 6 else { return }
        others.min { $0.node.cmanID ?? 0 < $1.node.cmanID ?? 0 }?.services.cman.unansweredJoin = delivery.frame
    }

    private func judge(_ confirmation: CmanOnTotemJoinConfirmation, _ delivery: Delivery) {
        for member in ring.members { member.services.cman.unansweredJoin = nil }
        let ids = confirmation.nodes.map(\.nodeID)
        let isSound = confirmation.nodeID > 0 && ids.contains(confirmation.nodeID) && Set(ids).count == ids.count
        require(isSound, .admission, delivery, "its JOINCONF assigns the id \(confirmation.nodeID), and lists \(ids)")
    }

    /// Up to the NUL, after which the bytes are not initialised.
    private static func text<let count: Int>(_ field: InlineBytes<count>) -> [UInt8] {
        Array((0..<count).lazy.map { field.bytes[$0] }.prefix { $0 != 0 })
    }

    private func require(
        _ holds: Bool,
        _ requirement: TotemRequirement,
        _ delivery: Delivery,
        _ complaint: @autoclosure () -> String
    ) {
        cluster.require(holds, requirement, of: delivery.member.id, in: delivery.frame, complaint())
    }
}

extension CmanOnTotemKind {
    /// The requirement that describes the message.
    var requirement: TotemRequirement {
        switch self {
        case .transition: .transition
        case .portOpened, .portClosed: .ports
        case .portEnquiry, .portStatus: .portEnquiry
        case .leave: .cmanLeave
        case .killNode: .cmanKill
        case .reconfigure: .cmanReconfigure
        case .barrier: .cmanBarrier
        case .joinRequest, .joinConfirmation: .admission
        case .ack, .fenceStatus, .data: .cmanHeader
        }
    }

    fileprivate var isForAll: Bool {
        switch self {
        case .transition, .portOpened, .portClosed, .portStatus, .leave, .reconfigure, .barrier: true
        default: false
        }
    }
}
