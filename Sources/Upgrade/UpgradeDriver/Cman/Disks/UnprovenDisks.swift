import CmanTools
import Reporting

/// The disks that need a proof. A read-only file system has no writes to lose, and DRBD has its own states.
extension DiskChecks {
    /// A logical volume is active on one node at most, so its physical volumes stand for it.
    var writableViews: [(subject: String, byNode: [String: Disk])] {
        views.filter { subject, byNode in
            guard let disk = byNode.values.first, !isReplicated(subject, byNode),
                !byNode.contains(where: { node, disk in isOnVolume(disk, on: node) })
            else { return false }
            let own = fileSystems(on: disk)
            return own.isEmpty || !own.allSatisfy { $0.isReadOnly == true }
        }
    }

    /// The names of the services and clones that need `disk`, on any node or on one.
    func users(of disk: Disk, on node: String? = nil) -> [String] {
        let isShared = disk.services.isEmpty || state.storage(of: index).volumeGroups.contains(disk.group ?? "")
        return state.resources(of: [index]).filter { resource in
            (isShared || disk.services.contains(resource.name)) && node.map(resource.nodes.contains) != false
        }.map(\.name)
    }

    func isReplicated(_ subject: String, _ byNode: [String: Disk]) -> Bool {
        let stored = fileSystems.filter { $0.device.hasPrefix(Self.replica) }.map(Self.subject)
        return byNode.values.contains(where: \.isReplica) || stored.contains(subject)
            || tables.contains { $0.device.hasPrefix(Self.replica) && Self.subject(of: $0) == subject }
    }

    func fileSystems(on disk: Disk) -> [ServiceFacts.FileSystem] {
        fileSystems.filter { Self.subject(of: $0) == disk.subject || disk.group != nil && $0.volumeGroup == disk.group }
    }

    private func isOnVolume(_ disk: Disk, on node: String) -> Bool {
        reports[node]?.volumes.contains { $0.mayHave(disk.paths[0]) } == true
    }
}

/// The disks for which neither this move nor an earlier proof tells the original from a snapshot.
extension DiskComparison {
    /// After the stop, and after every change that the move makes to the disks.
    func unproven(by verdicts: DiskVerdicts) -> [DriverFinding] {
        var doubts: [DriverFinding] = []
        for (subject, byNode) in disks.writableViews where !verdicts.refused.contains(subject) {
            let isChanged = verdicts.proven.contains(subject) || isProven(subject, byNode, by: verdicts.proven)
            // The other nodes of the giver's side may be the receivers of a later move.
            let witnesses = verdicts.witnesses[subject] ?? (isChanged ? readers(in: byNode) : [])
            verdicts.proofs += witnesses.compactMap { proof(.proved, of: byNode[$0], on: $0) }
            guard !isChanged else { continue }
            let open = unproven(subject, byNode)
            guard open.isEmpty else {
                doubts.append(doubt(about: subject))
                // These count only if the gate opens.
                verdicts.proofs += open.compactMap { proof(.waived, of: byNode[$0], on: $0) }
                continue
            }
            guard case let readers = readers(in: byNode), !readers.isEmpty else { continue }
            let byWWID = readers.filter { disks.state.journal.disks[subject, on: $0]?.suffices != true }
            verdicts.proofs += byWWID.compactMap { proof(.proved, of: byNode[$0], on: $0) }
            verdicts.notCompared.removeAll { $0.hasPrefix("not compared: \(subject),") }
            verdicts.confirmed.append("an earlier proof or the WWID shows \(subject) on \(Phrase.list(readers))")
        }
        return doubts + unseen.map(doubt)
    }

    /// The disks of `services`, whose stop will change nothing because they do not run.
    func unproven(forStopped services: [CmanPlan.Service]) -> [DriverFinding] {
        let names = services.map(\.name)
        let unknown = services.flatMap { service in
            disks.state.unidentifiedMounts(of: service).map { mount in
                DriverFinding(
                    .resource,
                    "the disk of \(mount) is unknown, because \(service.name) has not been seen running"
                )
                .final.offering(.devicesKnown, of: mount, ": start it, or compare the disks yourself and pass")
            }
        }
        let idle = disks.writableViews.filter { subject, byNode in
            byNode.values.allSatisfy { !$0.services.isEmpty && $0.services.allSatisfy(names.contains) }
                && !unproven(subject, byNode).isEmpty
        }
        return unknown + idle.map { doubt(about: $0.subject) }
    }

    /// The file systems that no receiver finds now, although one is to mount them. DRBD hides those above it.
    private var unseen: [String] {
        guard disks.state.storage(of: disks.index).replicas.isEmpty else { return [] }
        let views = Dictionary(uniqueKeysWithValues: disks.views)
        let enabled = disks.state.enabledServices
        let due = disks.services.filter { enabled.contains($0.name) && $0.nodes.contains(where: receivers.contains) }
        let writable = due.flatMap(disks.state.fileSystems).filter { $0.isReadOnly != true }.map(DiskChecks.subject)
        return directSubjects.filter { subject in
            let byNode = views[subject] ?? [:]
            return writable.contains(subject) && readers(in: byNode).isEmpty && !disks.isReplicated(subject, byNode)
        }
    }

    /// The receivers that have no stored proof, and no WWID in common with a giver.
    private func unproven(_ subject: String, _ byNode: [String: DiskChecks.Disk]) -> [String] {
        readers(in: byNode).filter { node in
            disks.state.journal.disks[subject, on: node]?.suffices != true
                && !givers.contains { disks.haveSameWWID(byNode, on: $0, and: node) }
        }
    }

    private func proof(_ verdict: DiskProof.Verdict, of disk: DiskChecks.Disk?, on node: String) -> DiskProof? {
        guard let disk, case let users = disks.users(of: disk, on: node), !users.isEmpty else { return nil }
        let all = Set(users + (disks.state.journal.disks[disk.subject, on: node]?.users ?? [])).sorted()
        return DiskProof(node: node, subject: disk.subject, path: disk.paths[0], users: all, verdict: verdict)
    }

    private func doubt(about subject: String) -> DriverFinding {
        let text = "neither a write nor a WWID has shown that \(subject) is the same disk on all nodes"
        let waiver = Waiver(.devicesKnown, saying: "same disk \(subject.replacing("the ", with: ""))")
        return DriverFinding(.resource, text).final.offering(waiver, ": check that none has a copy, and pass")
    }

    /// A group without tags keeps its metadata. If it has a single disk, a change to any file system on it will do.
    private func isProven(_ subject: String, _ byNode: [String: DiskChecks.Disk], by proven: Set<String>) -> Bool {
        guard let disk = byNode.values.first, let group = disk.group else { return false }
        let members = disks.views.filter { $0.byNode.values.contains { $0.group == group } }
        return members.count == 1
            && disks.fileSystems(on: disk).map(DiskChecks.subject).contains(where: proven.contains)
    }
}

extension DiskChecks {
    /// The resources of DRBD below the services that no `<drbd>` names, and the devices of which no node knows one.
    func unmanagedReplicas(for receivers: [String]) -> (replicas: [CmanPlan.Replica], unknown: [String]) {
        let managed = state.storage(of: index).replicas.map(\.resource)
        var users: [String: Set<String>] = [:]
        for service in services {
            let groups = state.volumeGroups(of: service)
            let below = reports.values.flatMap(\.volumes).filter { groups.contains($0.group) }.map(\.path)
            for path in state.fileSystems(of: service).map(\.device) + below where path.hasPrefix(Self.replica) {
                users[path, default: []].formUnion(service.nodes.filter(receivers.contains))
            }
        }
        var result: (replicas: [CmanPlan.Replica], unknown: [String]) = ([], [])
        for (path, nodes) in users.sorted(by: { $0.key < $1.key }) where !nodes.isEmpty {
            let resources = Set(reports.values.compactMap { $0.replicas[path] })
            if resources.isEmpty, managed.isEmpty { result.unknown.append(path) }
            result.replicas += resources.subtracting(managed).sorted().map {
                .init($0, clone: "", nodes: nodes.sorted())
            }
        }
        return result
    }
}
