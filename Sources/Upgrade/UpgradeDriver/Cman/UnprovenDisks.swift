import CmanTools
import Reporting

/// The disks of which the content cannot tell an original from a snapshot. Their WWIDs must then show it, or the
/// administrator. A read-only file system has no writes to lose, and DRBD has its own states.
extension DiskComparison {
    /// After the stop, and after every change that the handover makes to the disks.
    func unproven(by verdicts: DiskVerdicts) -> [Obstacle] {
        unnamed.filter { verdicts.unchanged.contains($0.subject) && !isProven($0, by: verdicts.proven) }.map(doubt)
    }

    /// The disks of `services`, whose stop will change nothing because they do not run.
    func unproven(forStopped services: [CmanPlan.Service]) -> [Obstacle] {
        let names = services.map(\.name)
        let unknown = services.flatMap { service in
            disks.state.unidentifiedMounts(of: service).map { mount in
                Obstacle(
                    .resource,
                    "the disk of \(mount) is unknown, because \(service.name) has not been seen running"
                )
                .final.offering(.devicesKnown, of: mount, ": start it, or compare the disks yourself and pass")
            }
        }
        let idle = unnamed.filter { !$0.services.isEmpty && $0.services.allSatisfy(names.contains) }
        return unknown + idle.map(doubt)
    }

    /// For a node that joins while the services keep running. A clone of another node has copies of all its disks.
    func unproven(on node: String) -> [Obstacle] {
        guard case let paths = unnamed.map({ $0.paths[0] }), !paths.isEmpty else { return [] }
        let text = "no WWID shows that it has the services' own disks, and no snapshots, on \(Phrase.list(paths))"
        let waiver = Waiver(.devicesKnown, saying: "same disks", on: node)
        return [Obstacle(.resource, node: node, text).final.offering(waiver, ": check which disks it has, and pass")]
    }

    private func doubt(about disk: DiskChecks.Disk) -> Obstacle {
        let text = "neither a recent write nor a WWID shows that \(disk.subject) is the same disk on all nodes"
        let waiver = Waiver(.devicesKnown, saying: "same disk \(disk.subject.replacing("the ", with: ""))")
        return Obstacle(.resource, text).final.offering(waiver, ": check that none has a copy, and pass")
    }

    /// The writable disks that lack a WWID on some node, as a receiver sees them. A logical volume's disks stand for it.
    private var unnamed: [DiskChecks.Disk] {
        disks.views.compactMap { subject, byNode in
            let readers = readers(in: byNode)
            let nodes = readers + givers.filter { byNode[$0] != nil }
            guard let reader = readers.first, let disk = byNode[reader], nodes.count > 1,
                !isReplicated(subject, byNode), !disks.hasWWID(subject, on: nodes),
                disks.reports[reader]?.volumes.contains(where: { $0.mayHave(disk.paths[0]) }) != true
            else { return nil }
            let users = fileSystems(on: disk)
            return !users.isEmpty && users.allSatisfy { $0.isReadOnly == true } ? nil : disk
        }
    }

    /// A group without tags keeps its metadata. If it has a single disk, a change to any file system on it will do.
    private func isProven(_ disk: DiskChecks.Disk, by proven: Set<String>) -> Bool {
        guard let group = disk.group else { return false }
        let members = disks.views.filter { $0.byNode.values.contains { $0.group == group } }
        return members.count == 1 && fileSystems(on: disk).map(DiskChecks.subject).contains(where: proven.contains)
    }

    private func fileSystems(on disk: DiskChecks.Disk) -> [ServiceFacts.FileSystem] {
        disks.state.services(of: [disks.index]).flatMap(disks.state.fileSystems).filter { fileSystem in
            DiskChecks.subject(of: fileSystem) == disk.subject
                || disk.group != nil && fileSystem.volumeGroup == disk.group
        }
    }
}
