import Reporting

/// What is known about one node's view of one disk.
struct DiskProof: Codable, Sendable, Equatable {
    enum Verdict: String, Codable, Sendable {
        case proved
        /// The node has just missed a write of the disk's user.
        case copy
        /// It has missed one before, and nothing has shown since that it has the original.
        case formerCopy = "former-copy"
        /// Nothing could be shown when the node joined.
        case unproved
        /// Nothing could be shown either, but the node has not been reinstalled, or joined with an earlier release.
        case unknown
        /// The administrator has vouched for it.
        case waived
    }

    var node: String
    var subject: String
    var path: String
    /// The services and clones that need the disk on that node.
    var users: [String]
    var verdict: Verdict

    /// Whether a move may rely on it if the stop shows nothing.
    var suffices: Bool { verdict == .proved || verdict == .waived }
    var keepsServicesAway: Bool { [.copy, .formerCopy, .unproved].contains(verdict) }

    /// A script that always vouches for a node must not override what the node has shown.
    var waiver: Waiver { Waiver(.devicesKnown, saying: verdict == .unproved ? "same disks" : "copy removed", on: node) }

    /// Nil unless it keeps the services away.
    var finding: DriverFinding? {
        let lack = "\(subject), so its \(path)"
        switch verdict {
        case .proved, .unknown, .waived: return nil
        case .copy:
            let text = "does not see what was just written to \(lack) is a copy or a snapshot: map the original to it"
            return DriverFinding(.resource, node: node, text).final.found(by: .sameDisk)
        case .formerCopy:
            let text = "has missed a write to \(lack) was a copy, and nothing shows that this has changed"
            return DriverFinding(.resource, node: node, text).final.offering(
                waiver,
                ": map the original to it, and pass"
            )
        case .unproved:
            let text = "has not yet seen a write to \(lack) may be a copy"
            return DriverFinding(.resource, node: node, text).final.offering(
                waiver,
                ": check which disk it is, and pass"
            )
        }
    }
}

/// What the journal says about the disks that each node sees.
struct DiskLedger: Sendable {
    private var byNode: [String: [String: DiskProof]] = [:]
    /// By disk, the content that the only node of its service saw after the service had stopped.
    private(set) var resting: [String: DiskMark] = [:]
    /// The constraints that may be in the CIB.
    private(set) var bans: [CIBSetting] = []
    /// Whether a file system may still have the file of a proof.
    private(set) var hasOpenProof = false

    var proofs: [DiskProof] { byNode.values.flatMap(\.values).sorted { ($0.node, $0.subject) < ($1.node, $1.subject) } }

    subscript(subject: String, on node: String) -> DiskProof? { byNode[node]?[subject] }

    mutating func add(_ entry: JournalEntry) {
        // Another system may have been given other disks.
        if let node = entry.node, entry.step == .upgradeSystem || entry.step == .restoreSystem { byNode[node] = nil }
        if entry.step == .loadCIB { bans = [] }
        for proof in entry.proofs ?? [] { byNode[proof.node, default: [:]][proof.subject] = proof }
        resting.merge(entry.restingDisks ?? [:]) { _, new in new }
        bans = entry.bans ?? bans
        hasOpenProof = entry.hasOpenProof ?? hasOpenProof
    }
}

extension CmanState {
    /// Why `nodes` must not get the services or clones with these names.
    func doubts(about users: [String], on nodes: [String]) -> [DiskProof] {
        journal.disks.proofs.filter {
            $0.keepsServicesAway && nodes.contains($0.node) && $0.users.contains(where: users.contains)
        }
    }

    /// The upgraded nodes, and one that is joining them.
    var nodesOfRing: [String] {
        let joining = progress.visit?.purpose == .upgrade && progress.visit?.hasDone(.stage) == true ? visited : nil
        return (upgradedNodes + [joining].compactMap(\.self)).map(\.name)
    }

    /// The proofs that Pacemaker's services lack on its nodes.
    var doubtsOfRing: [DiskProof] { doubts(about: resources(of: journal.released).map(\.name), on: nodesOfRing) }

    var dueBans: [CIBSetting] {
        let doubts = doubtsOfRing
        return journal.released.sorted().flatMap { index in
            let clones = storage(of: index).clones.map { (name: $0.name, id: $0.name) }
            return (clones + services(of: [index]).map { (name: $0.name, id: $0.group) }).flatMap { user in
                Set(doubts.filter { $0.users.contains(user.name) }.map(\.node)).sorted().map {
                    CIBSetting.unprovedDisk(resource: user.id, node: $0)
                }
            }
        }
    }

    /// For `status`. Each names the one command that lets Pacemaker use the node.
    func problemsOfBans(owners: [String: String]) -> [DriverFinding] {
        Dictionary(grouping: doubtsOfRing, by: \.node).sorted { $0.key < $1.key }.map { node, doubts in
            let users = Set(doubts.flatMap(\.users)).sorted()
            let isCopy = doubts.contains { $0.verdict != .unproved }
            let paths = Phrase.list(doubts.map(\.path))
            let fault = isCopy ? "had a copy of a disk on \(paths)" : "has not proved its disks on \(paths)"
            let options = Set(doubts.map(\.waiver.option)).sorted().joined(separator: " ")
            let isDown = enabledServices.intersection(users).contains { owners[$0] == nil }
            let remedy =
                isDown || !isCopy
                ? "once you know that it has the originals, run `ringbridge upgrade apply \(options)`"
                : "map the original to it, and run `ringbridge upgrade apply`"
            let text = "\(fault), so a constraint keeps \(Phrase.shortList(users)) off it: \(remedy)"
            return DriverFinding(.ban, node: node, text)
        }
    }

    /// A sentence for each upgraded node that runs services on disks which no write has proved.
    var tasksAfterWaivedDisks: [String] {
        let open = journal.disks.proofs.filter { $0.verdict != .proved && nodesOfRing.contains($0.node) }
        return Dictionary(grouping: open, by: \.node).sorted { $0.key < $1.key }.map { node, proofs in
            "Nothing has shown that \(node) has the services' own disks on \(Phrase.list(proofs.map(\.path))). "
                + "Make sure that it has no copy or snapshot."
        }
    }
}
