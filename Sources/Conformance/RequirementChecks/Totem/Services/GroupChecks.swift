import TotemWire
import WireFormat

/// What is known of a member's processes in CPG groups.
struct GroupState {
    struct Process: Hashable {
        var group: CPGName
        var pid: UInt32
    }

    var present: Set<Process> = []
    /// With the ring's count of tokens when they left.
    var departed: [Process: Int] = [:]
    /// Whether `present` has all of the member's processes.
    var isComplete = false
    /// The processes that it had on its old ring, and those of its joinlist.
    var inherited: Set<Process> = []
    var listed: Set<Process>?
    var downList: (nodes: Set<UInt32>, frame: Int)?
    /// The members of its old ring, if that ring was synchronised.
    var formerMembers: [UInt32]?

    static let limit = 256

    mutating func inherit(_ former: GroupState) {
        (present, inherited) = (former.present, former.present)
        departed = former.departed.mapValues { _ in 0 }
    }
}

/// Judges the messages of CPG (docs/protocol/cpg.md).
struct GroupChecks {
    let cluster: Cluster
    let ring: Ring

    private typealias Process = GroupState.Process

    func judge(join change: CPGProcessChange, _ delivery: Delivery) {
        let isSound = change.reason == 1 && Int(change.groupName.length) <= CPGName.capacity
        require(
            isSound,
            .groupMembership,
            delivery,
            "its procjoin has the reason \(change.reason), or a name that is too long"
        )
        add(Process(group: change.groupName, pid: change.pid), to: delivery.member)
    }

    func judge(leave change: CPGProcessChange, _ delivery: Delivery) {
        let member = delivery.member
        let process = Process(group: change.groupName, pid: change.pid)
        require(
            change.reason == 2 || change.reason == 5,
            .leaveReason,
            delivery,
            "its procleave has the reason \(change.reason)"
        )
        let wasKnown =
            member.services.groups.present.remove(process) != nil || member.services.groups.departed[process] != nil
        if member.services.groups.isComplete {
            require(
                wasKnown,
                .groupMembership,
                delivery,
                "its process \(change.pid) leaves a group that it has not joined"
            )
        }
        member.services.groups.inherited.remove(process)
        if member.services.groups.departed.count >= GroupState.limit { member.services.groups.departed = [:] }
        member.services.groups.departed[process] = ring.services.isSettled ? ring.tokens : 0
    }

    func judgeMessage(
        _ group: CPGName,
        pid: UInt32,
        _ source: ServiceMessageSource,
        isExact: Bool,
        _ delivery: Delivery
    ) {
        let member = delivery.member
        require(
            isExact && Int(group.length) <= CPGName.capacity,
            .groupMessage,
            delivery,
            "a length in its CPG message is wrong"
        )
        require(
            source.nodeid == member.id,
            .groupMessage,
            delivery,
            "its CPG message names node \(source.nodeid) as the source"
        )
        // Until the ring has settled, messages that were queued on the old ring can follow a later procleave.
        guard ring.services.isSettled else { return }
        let process = Process(group: group, pid: pid)
        if member.services.groups.present.contains(process) { return cluster.ledger.pass(.groupMembership) }
        if let left = member.services.groups.departed[process] {
            // A process may send until it has received its own procleave.
            guard ring.tokens > left + 4 * ring.members.count else { return }
            require(false, .groupMembership, delivery, "its process \(pid) sends to a group that it has left")
        } else if member.services.groups.isComplete {
            require(false, .groupMembership, delivery, "its process \(pid) sends to a group that it has not joined")
        } else {
            add(process, to: member)
        }
    }

    func judge(_ list: CPGJoinList, _ delivery: Delivery) {
        let listed = Set(list.entries.map { Process(group: $0.groupName, pid: $0.pid) })
        let member = delivery.member
        member.services.groups.listed = listed
        for process in listed where member.services.groups.departed[process] == nil { add(process, to: member) }
    }

    func judgeDownList(_ nodes: [UInt32], count: UInt32, _ delivery: Delivery) {
        let left = Set(nodes.prefix(Int(count)))
        let isSound = Int(count) <= CPGDownList.capacity && !left.contains(delivery.member.id)
        require(isSound, .downList, delivery, "its downlist has \(count) entries, or names its own sender")
        delivery.member.services.groups.downList = (left, delivery.frame)
    }

    /// Call it when the ring has synchronised, and the capture has all its messages.
    func judgeLists() {
        guard ring.hasEntries else { return }
        for member in ring.members {
            let companions = Set(ring.members.filter { $0.entry?.ring == member.entry?.ring }.map(\.id))
            let hasCPG =
                cluster.layout == .openais080
                ? member.services.sync.barriers > 0 : member.services.sync.services?.contains(2) == true
            guard hasCPG else { continue }
            judgeDownList(of: member, companions: companions)
            guard companions.count < ring.members.count else { continue }
            let state = member.services.groups
            let omitted = state.inherited.subtracting(state.listed ?? []).map(\.pid).min()
            let complaint = "it does not list its process \(omitted ?? 0) for the new members of ring \(ring.id)"
            if !state.inherited.isEmpty { cluster.require(omitted == nil, .joinList, of: member.id, complaint) }
            member.services.groups.isComplete = omitted == nil && state.present.count < GroupState.limit
        }
    }

    private func judgeDownList(of member: Member, companions: Set<UInt32>) {
        // Before corosync 2, a member may leave its list to the others.
        let isOptional = cluster.layout == .openais080
        guard let (nodes, frame) = member.services.groups.downList else {
            if !isOptional { cluster.fail(.downList, of: member.id, "it sends no downlist on ring \(ring.id)") }
            return
        }
        guard let former = member.services.groups.formerMembers, !isOptional || !nodes.isEmpty else { return }
        let departed = Set(former).subtracting(companions)
        let gone = departed.subtracting(ring.members.map(\.id))
        cluster.require(
            nodes.isSubset(of: departed) && nodes.isSuperset(of: gone),
            .downList,
            of: member.id,
            in: frame,
            "its downlist names the nodes \(nodes.sorted()), but \(departed.sorted()) have departed"
        )
    }

    private func add(_ process: Process, to member: Member) {
        member.services.groups.departed[process] = nil
        if member.services.groups.present.count < GroupState.limit {
            member.services.groups.present.insert(process)
        } else {
            member.services.groups.isComplete = false
        }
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
