import CmanWire
import WireFormat

/// A node list whose last part has not been sent yet.
struct CmanOpenList {
    var kind: CmanMessageKind?
    var entries: [CmanNodeEntry]
    var mark: CmanMark
    /// Whether its latest part was too long for another entry.
    var isFull: Bool
}

/// JOINCONF and MASTERVIEW (docs/protocol/cman-messages.md#node-lists).
extension CmanCluster {
    /// No entry is so long that it would not fit behind a shorter part. Kernels are sent parts of at most 730 bytes.
    private static let shortestFullPart = 300
    private static let member: UInt8 = 2
    private static let dead: UInt8 = 3

    static func members(in entries: [CmanNodeEntry]) -> [CmanNodeEntry] { entries.filter { $0.state == member } }

    func check(_ list: CmanNodeList, _ message: CmanSent, from peer: CmanPeer) {
        let isFirst = list.sequenceFlags & CmanNodeList.firstFlag != 0
        let isLast = list.sequenceFlags & CmanNodeList.lastFlag != 0
        let isFull = message.bytes.count >= Self.shortestFullPart
        let begun = peer.life.role.list.flatMap { $0.kind == message.kind && $0.mark.run == peer.run ? $0 : nil }
        let followsPart = peer.life.latestKind == message.kind
        let requirement: CmanRequirement = isFull || begun != nil || followsPart && !isFirst ? .splitList : .singleList
        peer.life.role.list = nil
        let transition = peer.life.role.lead?.mark ?? peer.life.role.admission?.mark
        if begun != nil || transition?.run == peer.run {
            require(
                isFirst == (begun == nil),
                requirement,
                begun == nil && !followsPart && isLast ? .singleList : nil,
                of: peer,
                in: message,
                else: "\(message.name) is \(isFirst ? "" : "not ")marked as the first part of a list"
            )
        }
        require(
            isLast || isFull,
            requirement,
            of: peer,
            in: message,
            else: "a short \(message.name) is not marked as last"
        )
        if message.kind == .masterView, isFirst, followsPart, let lead = peer.life.role.lead, isOrderly(lead, peer) {
            let complaint = "a second MASTERVIEW of one transition is marked as first"
            require(lead.viewSequence == nil, .splitList, of: peer, in: message, else: complaint)
        }
        require(!list.entries.isEmpty, .nodeList, of: peer, in: message, else: "\(message.name) has no entry")
        for entry in list.entries { checkEntry(entry, message, from: peer) }
        guard isFirst || begun != nil else { return }
        let entries = ((isFirst ? [] : begun?.entries ?? []) + list.entries).suffix(CmanSettings.mostNodes)
        let now = mark(peer, at: message.time)
        if isFirst { checkTurn(of: message, from: peer) }
        guard isLast else {
            peer.life.role.list = CmanOpenList(kind: message.kind, entries: Array(entries), mark: now, isFull: isFull)
            return
        }
        checkWhole(Array(entries), isSplit: isFull, message, from: peer)
        peer.life.role.view = (Array(entries), now)
        if message.kind == .joinConf {
            self.peer(at: message.destination.address)?.life.joining.lists += 1
        } else {
            peer.life.role.lead?.viewSequence = message.header.sequence
        }
    }

    /// A master does not go on before its list is complete.
    func checkListIsEnded(_ message: CmanSent, from peer: CmanPeer) {
        guard message.kind == .endTrans || message.kind == .joinConf, let begun = peer.life.role.list,
            begun.kind != message.kind
        else { return }
        peer.life.role.list = nil
        guard isCalm(peer, since: begun.mark) else { return }
        let complaint = "it goes on, although no part of its node list was marked as last"
        require(false, begun.isFull ? .splitList : .singleList, .singleList, of: peer, in: message, else: complaint)
    }

    private func checkEntry(_ entry: CmanNodeEntry, _ message: CmanSent, from peer: CmanPeer) {
        let isSound =
            !entry.name.isEmpty && !entry.name.contains(0) && (entry.state == Self.member || entry.state == Self.dead)
            && (1...CmanJoinRequest.maximumAddresses).contains(entry.addresses.count)
            && (1...2 * Self.highestID).contains(entry.nodeID) && entry.expectedVotes <= Self.mostVotes
        require(
            isSound,
            .nodeList,
            of: peer,
            in: message,
            else: "an entry has the id \(entry.nodeID), the state \(entry.state), \(entry.addresses.count) addresses, "
                + "\(entry.expectedVotes) expected votes and a name of \(entry.name.count) bytes"
        )
        checkSocketAddresses(entry.addresses, .nodeList, message, from: peer)
    }

    func checkSocketAddresses(
        _ addresses: [CmanSocketAddress],
        _ carrier: CmanRequirement,
        _ message: CmanSent,
        from peer: CmanPeer
    ) {
        for address in addresses {
            let isOfFamily = address.endpoint.address.family == message.source.address.family
            require(
                isOfFamily && address.port == port,
                .socketAddress,
                carrier,
                isOfFamily ? nil : .sameAddressLength,
                of: peer,
                in: message,
                on: .others,
                else: "\(message.name) lists the address \(address.endpoint)"
            )
        }
    }

    private func checkWhole(_ entries: [CmanNodeEntry], isSplit: Bool, _ message: CmanSent, from peer: CmanPeer) {
        let carrier: CmanRequirement = message.kind == .joinConf ? .joinConf : .masterView
        let members = Set(Self.members(in: entries).map(\.nodeID))
        let split: CmanRequirement? = isSplit ? .splitList : nil
        let isUnique =
            Set(entries.map(\.name)).count == entries.count && members.count == Self.members(in: entries).count
        require(isUnique, .nodeList, carrier, of: peer, in: message, else: "\(message.name) lists a node twice")
        if peer.id != 0 {
            let own = entries.first { $0.nodeID == peer.id && $0.state == Self.member }
            require(
                own != nil,
                .nodeList,
                carrier,
                split,
                of: peer,
                in: message,
                else: "\(message.name) lacks its sender"
            )
            require(
                own?.addresses.contains { $0.endpoint.address == message.source.address } != false,
                .nodeList,
                .socketAddress,
                of: peer,
                in: message,
                else: "\(message.name) lacks the address of its sender"
            )
        }
        let role = peer.life.role
        let orderly = role.lead.map { isOrderly($0, peer) ? $0.mark : nil } ?? role.admission?.mark
        if let orderly, let due = role.lead == nil ? role.roster : role.lead?.members, isCalm(peer, since: orderly) {
            require(
                members == due,
                .nodeList,
                carrier,
                split,
                of: peer,
                in: message,
                on: .complete(since: role.settled?.mark ?? orderly),
                else: "\(message.name) has the members \(members.sorted()) instead of \(due.sorted())"
            )
        }
        for entry in entries { compare(entry, isChecked: orderly != nil, carrier, message, from: peer) }
    }

    /// Compares an entry with what earlier packets have said about the node.
    private func compare(
        _ entry: CmanNodeEntry,
        isChecked: Bool,
        _ carrier: CmanRequirement,
        _ message: CmanSent,
        from peer: CmanPeer
    ) {
        let addresses = entry.addresses.map(\.endpoint)
        let now = mark(peer, at: message.time)
        if isChecked, let known = settings.nodes[entry.name] {
            require(
                entry.nodeID == known.id && addresses == known.addresses,
                .nodeList,
                entry.nodeID == known.id ? .socketAddress : carrier,
                .keptID,
                of: peer,
                in: message,
                on: .complete(since: known.mark),
                else: "\(message.name) has changed the id or the addresses of node \(known.id)"
            )
            require(
                entry.votes == known.votes || entry.state == Self.dead,
                .nodeList,
                carrier,
                known.hasNewVotes ? .nodeVotes : nil,
                of: peer,
                in: message,
                on: .complete(since: known.mark),
                else: "\(message.name) gives node \(known.id) \(entry.votes) votes instead of \(known.votes)"
            )
        } else if isChecked, let known = settings.nodes.values.first(where: { $0.id == entry.nodeID }) {
            let complaint = "\(message.name) has changed the name of node \(known.id)"
            require(false, .nodeList, carrier, of: peer, in: message, on: .complete(since: known.mark), else: complaint)
        }
        if isChecked, let cap = settings.expectedVotes, entry.state == Self.member, cap.mark.starts + 1 >= starts {
            require(
                entry.expectedVotes <= cap.value,
                .expectedVotes,
                of: peer,
                in: message,
                on: .complete(since: cap.mark),
                else: "node \(entry.nodeID) still expects \(entry.expectedVotes) votes after a RECONFIG to \(cap.value)"
            )
        }
        remember(entry.name, CmanSettings.Node(id: entry.nodeID, votes: entry.votes, addresses: addresses, mark: now))
    }

    func remember(_ name: [UInt8], _ node: CmanSettings.Node) {
        if settings.nodes.count < CmanSettings.mostNodes { settings.nodes[name] = node }
    }
}
