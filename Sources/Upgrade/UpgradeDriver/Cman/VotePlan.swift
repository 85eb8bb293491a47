/// How the side with the services gets a majority of its own beside the bridge
/// (docs/internals/migration-design.md#votes).
package struct VotePlan: Codable, Sendable {
    /// The corosync.conf of a node while it has other votes than its configured ones.
    package struct Ring: Codable, Sendable {
        var position: Int
        var votes: Int
        var file: UpgradePlan.File
    }

    /// In the order of the upgrade.
    let configured: [Int]
    /// The majority changes sides after this many nodes and their handovers.
    let turn: Int
    private(set) var rings: [Ring] = []

    /// `positions` are those of the handovers. Nil without any.
    package init?(votes: [Int], positions: [Int]) {
        let middle = (votes.count + 1) / 2
        guard let nearest = positions.sorted().min(by: { abs($0 - middle) < abs($1 - middle) }) else { return nil }
        configured = votes
        turn = min(nearest, votes.count - 1)
    }

    package var quorum: Int { configured.reduce(0, +) / 2 + 1 }

    /// `file` makes the corosync.conf for a node's position and votes.
    package mutating func addRings(_ file: (Int, Int) throws -> UpgradePlan.File) rethrows {
        let all = configured.indices.flatMap { [votes(whileUpgrading: $0), favouringOld(from: $0 + 1, ring: $0)] }
        for position in configured.indices.dropLast() {
            for votes in Set(all.map { $0[position] }).sorted() where votes != configured[position] {
                rings.append(Ring(position: position, votes: votes, file: try file(position, votes)))
            }
        }
    }

    /// The nodes during whose upgrade the side of a handover at `position` needs the bridge all the same.
    package func exposure(ofHandoverAt position: Int) -> [Int] {
        configured.indices.filter { index in
            let votes = votes(whileUpgrading: index)
            return lacksQuorum(index < position ? votes[(index + 1)...] : votes[..<index])
        }
    }

    /// The same for the holds after these nodes.
    package func exposureInHolds(ofHandoverAt position: Int) -> [Int] {
        configured.indices.dropLast().filter { index in
            let count = index + 1
            let later = count < turn ? favouringOld(from: count, ring: count) : favouringNew(ring: count)
            let earlier = count == turn ? favouringOld(from: count, ring: count) : later
            return count == position && lacksQuorum(earlier[count...])
                || lacksQuorum(count < position ? later[count...] : later[..<count])
        }
    }

    /// The votes while a node leaves cman, and while it is away or its handovers are pending.
    package var shifts: [(position: Int, votes: [Int])] {
        (0..<turn).flatMap { position in
            [position, position + 1].map { (position, favouringOld(from: position + 1, ring: $0)) }
        }.filter { $0.votes != configured }
    }

    private func lacksQuorum(_ side: ArraySlice<Int>) -> Bool { !side.isEmpty && side.reduce(0, +) < quorum }

    /// The last node gets what the nodes from `first` on lack. The first `ring` nodes give up enough that the quorum
    /// stays a majority of all votes.
    func favouringOld(from first: Int, ring: Int) -> [Int] {
        guard first <= turn else { return configured }
        var votes = configured
        votes[votes.count - 1] += max(0, quorum - configured[first...].reduce(0, +))
        for index in (0..<ring).reversed() {
            votes[index] -= min(votes[index], max(0, votes.reduce(0, +) - (2 * quorum - 1)))
        }
        return votes
    }

    /// This only breaks a tie, because a reboot would return any vote that an old node had given up.
    func favouringNew(ring: Int) -> [Int] {
        var votes = configured
        if 2 * configured[..<ring].reduce(0, +) == configured.reduce(0, +) { votes[ring - 1] += 1 }
        return votes
    }

    private func votes(whileUpgrading index: Int) -> [Int] {
        index < turn ? favouringOld(from: index + 1, ring: index + 1) : favouringNew(ring: index)
    }
}

extension CmanState {
    /// The votes that the nodes should have now, or for `step`, in the order of the upgrade. The journal speaks for the
    /// nodes unless `sides` does.
    func dueVotes(seen sides: CmanSnapshot? = nil, for step: Step? = nil) -> [Int]? {
        guard let votes = cman.votes, let settled = settledVotes else { return nil }
        var due = plannedVotes(votes, seen: sides, for: step)
        // A fenced node boots with the votes of its corosync.conf, so nobody else may get its extra ones.
        for (position, node) in plan.nodes.enumerated()
        where journal.fencedNodes.contains(node.name) && progress.upgraded.contains(node.name) {
            let stored = max(settled[position], journal.pendingVotes?[position] ?? 0)
            guard stored > max(due[position], votes.configured[position]), let last = due.indices.last else { continue }
            due[position] = stored
            let excess = max(0, due.reduce(0, +) - (2 * votes.quorum - 1))
            due[last] = max(due[last] - excess, min(due[last], settled[last]))
        }
        return due
    }

    private func plannedVotes(_ votes: VotePlan, seen sides: CmanSnapshot?, for step: Step?) -> [Int] {
        let upgraded = upgradedNodes.count
        let returning = step?.id == .handBack ? step?.stage : journal.handover?.index
        let awaitsHandover = cman.handovers.enumerated().contains { index, handover in
            handover.position <= votes.turn && (!journal.released.contains(index) || returning == index)
        }
        guard upgraded < votes.turn || awaitsHandover else { return votes.favouringNew(ring: upgraded) }
        guard oldNodes.last == plan.nodes.last else { return votes.configured }
        let resting = votes.favouringOld(from: upgraded, ring: upgraded)
        guard let visit = progress.visit else { return resting }
        let isUpgrade = visit.purpose == .upgrade
        let hasLeftCman =
            isUpgrade
            ? visit.hasDone(.stop) || journal.fencedNodes.contains(visit.node)
            : progress.changedSystems.contains(visit.node) && !visit.hasDone(.addNode)
        guard !hasLeftCman else { return votes.favouringOld(from: upgraded + 1, ring: upgraded + 1) }
        let runsCman =
            sides?.isInCman(visit.node) ?? (!journal.stoppedNodes.contains(visit.node) || visit.hasDone(.startCman))
        // Without that node, either shift would pass through a moment without quorum.
        let isNeeded = runsCman ? isUpgrade && step?.id == .stop : settledVotes != resting
        return isNeeded ? votes.favouringOld(from: upgraded + 1, ring: upgraded) : resting
    }

    /// Those that the last complete shift has left.
    var settledVotes: [Int]? { journal.votes ?? cman.votes?.configured }

    /// The old node that has more than its configured votes, so that the bridge does not fence it.
    var heavyOldNode: UpgradePlan.Node? { settledVotes?.last == cman.votes?.configured.last ? nil : plan.nodes.last }

    /// corosync.conf and the key for the node at `position`.
    func ringFiles(at position: Int, votes: [Int]? = nil) -> [UpgradePlan.File] {
        let due = (votes ?? dueVotes())?[position]
        let ring = cman.votes?.rings.first { $0.position == position && $0.votes == due }
        return ring.map { [$0.file] + cman.rings[position].dropFirst() } ?? cman.rings[position]
    }
}
