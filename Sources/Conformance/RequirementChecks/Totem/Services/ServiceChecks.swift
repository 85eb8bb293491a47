import TotemWire
import WireFormat

/// What the services of one ring have said.
struct RingServices {
    /// The capture has every message from the ring's first up to the current one.
    var isWhole = false
    /// How many tokens since the last message have said that all members have all messages.
    var quietTokens = 0
    /// The latest message that may call for an answer, until the answers have been judged.
    var unanswered: Int64?
    /// The ring has been idle for so long that its synchronisation is over, and whether that has succeeded.
    var isSettled = false
    var isSynchronised = true
    /// The sequence number of the latest nodeinfo.
    var lastReport: UInt32 = 0
    var hasQuorumDevice = false
    var hasReconfigured = false
    var barrierNames: Set<[UInt8]> = []
}

/// What the services of one member have said on its ring.
struct ServiceState {
    var sync = SyncState()
    var groups = GroupState()
    var votes = VoteState()
    var cman = CmanOnTotemState()
}

/// A message of the services, in the order of the ring.
struct Delivery {
    var member: Member
    var item: MessageStream.Item

    var frame: Int { item.frame }
    var generation: TotemGeneration { item.generation }
}

/// Judges the headers of a message (docs/protocol/totem-services.md), and passes it to the checks of its service.
struct ServiceChecks {
    let cluster: Cluster
    let ring: Ring

    /// A daemon answers within a few visits of the token.
    private static let quietRotations = 20
    private static let quietTime = Nanoseconds.second / 2

    /// `bytes` may be only the beginning of a message of `length` bytes.
    func judge(_ bytes: UnsafeRawBufferPointer, length: Int, _ item: MessageStream.Item, from member: Member) {
        let delivery = Delivery(member: member, item: item)
        guard item.generation != .totem2005 else { return judge(bytes, length: length, in: .cman, delivery) }
        guard let header = try? GroupHeader(reading: bytes, byteOrder: item.byteOrder), let name = header.names.first,
            !name.isEmpty
        else {
            let other = try? GroupHeader(reading: bytes, byteOrder: item.byteOrder == .little ? .big : .little)
            let isSwapped = other?.names.first?.withUnsafeBytes { ServiceGroup(name: $0) } != nil
            return reject(
                isSwapped ? .byteOrder : .groupNames,
                delivery,
                "its message does not begin with the names of its groups"
            )
        }
        cluster.ledger.pass(.groupNames)
        guard let group = name.withUnsafeBytes({ ServiceGroup(name: $0) }) else {
            // The rest of a name, or the beginning of the message, has been counted wrongly.
            let rest = bytes[header.message.range]
            let isMiscounted = ["sync", "CMAN"].contains { known in
                (name + rest.prefix(4)).starts(with: known.utf8)
                    && (name.count < 4 || name.last.map { $0 < 32 } == true)
            }
            if isMiscounted || name.count > 1 && name[0] == UInt8(ascii: "a") && name.contains(0) {
                reject(.groupNames, delivery, "the length of its group's name is wrong")
            }
            return
        }
        let content = UnsafeRawBufferPointer(rebasing: bytes[header.message.range])
        judge(content, length: length - header.message.start, in: group, delivery)
    }

    func noteToken(isQuiet: Bool) {
        guard isQuiet, ring.isOrdered else { return }
        ring.services.quietTokens += 1
        let isDue = ring.services.unanswered.map { cluster.now.time &- $0 > Self.quietTime } ?? !ring.services.isSettled
        guard isDue, ring.services.quietTokens > Self.quietRotations * ring.members.count else { return }
        let isFirst = !ring.services.isSettled
        (ring.services.unanswered, ring.services.isSettled) = (nil, true)
        guard !ring.isDisturbed else { return }
        let cman = CmanOnTotemChecks(cluster: cluster, ring: ring)
        cman.judgeAnswers()
        guard isFirst else { return }
        cman.judgeTransitions()
        guard ring.services.isWhole else { return }
        SyncChecks(cluster: cluster, ring: ring).judgeCompletion()
        guard ring.services.isSynchronised else { return }
        GroupChecks(cluster: cluster, ring: ring).judgeLists()
        VoteChecks(cluster: cluster, ring: ring).judgeCompletion()
    }

    /// The capture lacks a message, which may have said anything.
    func forget() {
        ring.services.isWhole = false
        for member in ring.members {
            member.services.groups = GroupState()
            member.services.cman.forget()
        }
    }

    /// Gives each member what is known of it from its old ring.
    func inherit() {
        for member in ring.members {
            guard let entry = member.entry else { continue }
            let start = ring.members.count > 1 ? member.node.startSequence.take() : nil
            member.services.votes.isFirstRing =
                start.map { entry.ring.representative == member.id && entry.ring.sequence <= $0 &+ 4 } ?? false
            // A daemon that has started again has received nothing.
            guard let old = cluster.ring(entry.ring), old !== ring, let former = old.member(member.id), entry.aru != 0
            else {
                continue
            }
            member.farewell = former.farewell
            member.services.votes.former =
                entry.highDelivered.precedes(old.services.lastReport) ? nil : Self.reports(of: old)
            if old.services.isSettled, old.services.isSynchronised, old.isOrdered {
                member.services.groups.formerMembers = old.members.map(\.id)
            }
            guard entry.hasReceivedAll, old.stream.next == entry.aru &+ 1, !old.isDisturbed else { continue }
            member.services.groups.inherit(former.services.groups)
        }
    }

    private static func reports(of ring: Ring) -> [UInt32: VoteQuorumNodeInfo]? {
        let reports = ring.members.compactMap { member in member.services.votes.report.map { (member.id, $0) } }
        guard reports.count == ring.members.count, !ring.services.hasReconfigured else { return nil }
        return Dictionary(reports) { first, _ in first }
    }

    // MARK: Headers

    private func judge(_ bytes: UnsafeRawBufferPointer, length: Int, in group: ServiceGroup, _ delivery: Delivery) {
        guard group != .ykd else {
            // The services synchronise only in a primary partition.
            ring.services.isWhole = false
            return
        }
        var delivery = delivery
        let order = delivery.item.byteOrder
        // openais 0.80 and corosync 1 look the same, and the later one has all messages of the earlier.
        let generation = group == .syncv2 ? .corosync1 : delivery.generation
        var blank = try? ServiceMessage(matching: bytes, in: group, of: generation, byteOrder: order)
        if blank?.kind == nil, generation == .openais080 {
            delivery.item.generation = .corosync1
            blank = try? ServiceMessage(matching: bytes, in: group, of: .corosync1, byteOrder: order)
        }
        guard var message = blank else {
            return reject(
                group == .cman ? .cmanHeader : .requestHeader,
                delivery,
                "its message has only \(length) bytes"
            )
        }
        if group != .cman, !judgeHeader(bytes, length: length, in: group, message.kind, delivery) { return }
        guard bytes.count == length else {
            if message.kind == .cpgJoinList { forget() }
            return
        }
        do throws(WireError) {
            var reader = WireReader(bytes, byteOrder: order)
            try message.visit(&reader)
        } catch {
            guard var requirement = Self.requirement(of: message.kind, in: group) else { return }
            if requirement == .barriers, cluster.layout >= .corosync2 { requirement = .serviceBuild }
            return reject(requirement, delivery, "its \(message.kind?.name ?? "message") is malformed: \(error)")
        }
        dispatch(message, in: group, delivery)
    }

    private func judgeHeader(
        _ bytes: UnsafeRawBufferPointer,
        length: Int,
        in group: ServiceGroup,
        _ kind: ServiceMessageKind?,
        _ delivery: Delivery
    ) -> Bool {
        guard
            let header = try? ServiceHeader(reading: bytes, of: delivery.generation, byteOrder: delivery.item.byteOrder)
        else { return false }
        func isKnown(_ id: UInt32) -> Bool {
            var other = header
            other.id = id
            return ServiceMessageKind(other, in: group) != nil
        }
        let size = Int(header.size)
        if size != length, Int(header.size.byteSwapped) == length || kind == nil && isKnown(header.id.byteSwapped) {
            reject(.byteOrder, delivery, "its request header is in the other byte order")
        } else if size != length, Int(header.id) == length && isKnown(header.size) {
            reject(.requestHeader, delivery, "its request header has the size and the id in the wrong order")
        } else if size != length, Self.requirement(of: kind, in: group) != nil {
            reject(
                .requestHeader,
                delivery,
                "its \(kind?.name ?? "message") has \(length) bytes, but its header says \(size)"
            )
        } else if kind == nil, group == .services, header.service >= 64 || isKnown(header.id << 16 | header.id >> 16) {
            reject(
                .serviceID,
                delivery,
                "its message has the id 0x\(String(header.id, radix: 16)), which is no service and function"
            )
        } else {
            cluster.ledger.pass(.requestHeader)
            cluster.ledger.pass(.serviceID)
            return true
        }
        return false
    }

    private func reject(_ requirement: TotemRequirement, _ delivery: Delivery, _ complaint: String) {
        if !ring.isDisturbed { cluster.fail(requirement, of: delivery.member.id, in: delivery.frame, complaint) }
        forget()
    }

    /// Nil for the messages about which the requirements say nothing.
    private static func requirement(of kind: ServiceMessageKind?, in group: ServiceGroup) -> TotemRequirement? {
        switch kind {
        case .syncServiceBuild: .serviceBuild
        case .syncBarrier, .syncv2Barrier, .syncv2ServiceBuild: .barriers
        case .syncv2MembershipDetermine: .memberDetermine
        case .cpgProcessJoin, .cpgProcessLeave: .groupMembership
        case .cpgMulticast, .cpgPartialMulticast: .groupMessage
        case .cpgDownList, .cpgDownListOld: .downList
        case .cpgJoinList: .joinList
        case .voteQuorumNodeInfo: .nodeInfo
        case .cfgKillNode: .killRequest
        case .cmapMulticast: .configurationVersion
        case .clmNodeJoin: .nodeJoin
        case .evsMulticast: .evsMessage
        case .cman(let kind): kind.requirement
        default: group == .cman ? .cmanHeader : nil
        }
    }

    private func dispatch(_ message: ServiceMessage, in group: ServiceGroup, _ delivery: Delivery) {
        let sync = SyncChecks(cluster: cluster, ring: ring)
        let groups = GroupChecks(cluster: cluster, ring: ring)
        let votes = VoteChecks(cluster: cluster, ring: ring)
        let (member, frame) = (delivery.member, delivery.frame)
        switch message.body {
        case .cpgMulticast(let mcast):
            let isExact = Int(mcast.msglen) == mcast.message.count
            return groups.judgeMessage(mcast.groupName, pid: mcast.pid, mcast.source, isExact: isExact, delivery)
        case .cpgPartialMulticast(let part):
            let isExact = Int(part.fraglen) == part.message.count
            return groups.judgeMessage(part.groupName, pid: part.pid, part.source, isExact: isExact, delivery)
        case .evsMulticast(let mcast):
            let isExact = mcast.msgLength == UInt64(mcast.message.count) && !mcast.groups.isEmpty
            cluster.require(
                isExact,
                .evsMessage,
                of: member.id,
                in: frame,
                "its EVS message has no group, or a wrong length"
            )
            return
        case .cman(let cman): return CmanOnTotemChecks(cluster: cluster, ring: ring).judge(cman, delivery)
        case .syncBarrier(let barrier): sync.judge(barrier, of: message.kind, delivery)
        case .syncServiceBuild(let build): sync.judge(build, delivery)
        case .clmNodeJoin(let join): sync.judge(join, delivery)
        case .evtChannelCommand: member.services.sync.eventCommands += 1
        case .cpgProcessJoin(let join): groups.judge(join: join.change, delivery)
        case .cpgProcessLeave(let leave): groups.judge(leave: leave.change, delivery)
        case .cpgJoinList(let list): groups.judge(list, delivery)
        case .cpgDownList(let list): groups.judgeDownList(list.nodeids, count: list.leftNodes, delivery)
        case .cpgDownListOld(let list): groups.judgeDownList(list.nodeids, count: list.leftNodes, delivery)
        case .voteQuorumNodeInfo(let info): votes.judge(info, delivery)
        case .corosync1NodeInfo(let info):
            let version = info.majorVersion
            cluster.require(
                version == 7,
                .voteQuorumVersion,
                of: member.id,
                in: frame,
                "its nodeinfo has version \(version)"
            )
        case .voteQuorumReconfigure, .cfgReload: ring.services.hasReconfigured = true
        case .voteQuorumQdeviceRegistration: ring.services.hasQuorumDevice = true
        case .cmapMulticast(let mcast): votes.judge(mcast, delivery)
        case .cfgKillNode(let kill):
            ring.member(kill.nodeid)?.expectEnd(
                .killRequest,
                "was named in the kill request of frame \(frame)",
                delivery,
                in: cluster
            )
        default: break
        }
        ring.services.unanswered = delivery.item.time
    }
}

extension Member {
    /// Its daemon must exit because of `delivery`. A daemon that is killed exits at once.
    func expectEnd(_ requirement: TotemRequirement, _ reason: String, _ delivery: Delivery, in cluster: Cluster) {
        cluster.ledger.pass(requirement)
        let grace =
            requirement == .killRequest || requirement == .cmanKill ? Nanoseconds.second : 3 * Nanoseconds.second
        if farewell == nil {
            farewell = Farewell(requirement: requirement, time: delivery.item.time, grace: grace, reason: reason)
        }
    }
}
