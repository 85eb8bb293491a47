import CmanTools
import Reporting
import UpgradeModel

/// The file systems that both sides have had mounted at once. `status` finds them too, but may not write the journal.
struct DoubleMounts: PlanRecord {
    static let fileName = "double-mounts.json"

    /// By file system, when that was first seen.
    var times: [String: Double] = [:]
}

/// Asks the kernels which side has the storage. A manager or an agent only knows about its own mount point.
struct DeviceChecks {
    /// How much of the storage a side must have given up.
    enum Extent: Sendable {
        /// What stops with the services.
        case services
        /// GFS2 too. While a volume group belongs to neither side, any boot activates it.
        case mounts
        case everything

        func includes(_ use: StorageUse) -> Bool {
            switch self {
            case .services: use.service != nil
            case .mounts: use.kind != .clusteredVolume
            case .everything: true
            }
        }
    }

    private typealias Reports = [NodeAnswer<DeviceReport>]

    let snapshot: CmanSnapshot
    let site: any UpgradeSite

    private var state: CmanState { snapshot.state }

    /// Why `side` may still use the storage of a handover.
    func remains(of index: Int, on side: ClusterSide, _ extent: Extent) -> [DriverFinding] {
        let givers = state.nodes(of: side).map(\.name)
        // rgmanager knows nothing of a mount that has outlasted its stop, and could start the service on another node.
        let reports = ask(about: [index], on: givers + (side == .new ? state.oldNodes.map(\.name) : []))
        let found = reports.flatMap { answer in
            [answer].findings { report in
                let isGiver = givers.contains(answer.node)
                let uses = state.uses(of: index, in: report).filter { use in
                    guard isGiver else { return use.kind == .fileSystem && !isEnabledInRgmanager(use.service) }
                    return extent.includes(use)
                }
                return uses.map { DriverFinding(.resource, "still \($0.text): \($0.remedy)") }
            }
        }
        let primaries = StorageChecks(snapshot: snapshot, site: site)
            .primaries(of: state.storage(of: index).singlePrimaries, on: state.nodes(of: side))
        let double = found.isEmpty ? unrepairedFileSystems : intrusions()
        return found.map { $0.lasting(HandoverChecks.lag) } + primaries + double
    }

    /// What a side uses although the other has it. Other checks object to a silent node. The system of `excused` is
    /// about to be replaced.
    func intrusions(besides excused: UpgradePlan.Node? = nil) -> [DriverFinding] {
        let visit = state.progress.visit
        let joining = visit?.purpose == .upgrade && visit?.hasDone(.stage) == true ? state.visited : nil
        let returning = visit?.hasDone(.startCman) == true ? state.visited : nil
        func present(_ side: ClusterSide) -> [String] {
            let all = state.nodes(of: side) + [side == .new ? joining : returning].compactMap(\.self)
            return all.filter { $0 != excused && snapshot.survey.failures[$0.name] == nil }.map(\.name)
        }
        let sides: [ClusterSide: [String]] = [.old: present(.old), .new: present(.new)]
        let handovers = state.handoversWithStorage.filter { index in
            owner(of: index).map { sides[$0.other]?.isEmpty == false } ?? true
        }
        let reports = ask(about: handovers, on: present(.old) + present(.new))
        let found = handovers.flatMap { intrusions(into: $0, of: sides, reports) }
        return reports.findings { _ in [] } + found + unrepairedFileSystems
    }

    /// Shows before anything stops that the probe sees each file system where it is mounted, and nowhere else.
    func blindSpots(of handovers: [Int]) -> [DriverFinding] {
        var measured = state
        for index in handovers { measured.progress.add(measurement(of: index)) }
        let enabled = state.enabledServices
        let owners = snapshot.owners
        let services = state.services(of: handovers).filter { enabled.contains($0.name) || owners[$0.name] != nil }
        var faults = services.flatMap { service in
            measured.unidentifiedMounts(of: service).map {
                Self.blindSpot("no UUID is known for \($0) of \(service.name)", at: $0)
            }
        }
        let idle = handovers.filter { owner(of: $0) != nil }
        let reports = ask(measured.diskQuery(for: idle), on: (state.oldNodes + state.newNodes).map(\.name))
        for answer in reports {
            faults += [answer].findings { report in
                let local = services.filter { owners[$0.name] == answer.node }
                let unseen = local.flatMap(measured.fileSystems).filter { own in
                    own.identity != nil && !report.fileSystems.contains { $0.isBusy && $0.name == own.identity }
                }
                let uses = idle.flatMap { measured.uses(of: $0, in: report) }.filter { $0.service != nil }
                let expected = uses.filter { use in local.contains { $0.name == use.service } }.map(\.device)
                return unseen.map {
                    Self.blindSpot("its kernel does not show \($0.device) as in use by \($0.mount)", at: $0.mount)
                }
                    + uses.filter { !expected.contains($0.device) }.map {
                        DriverFinding(.resource, "\($0.text) without its service: \($0.remedy)").lasting(
                            HandoverChecks.lag
                        )
                        .found(by: .oneOwner)
                    }
            }
        }
        guard !faults.contains(where: \.isMissingAnswer) else { return faults }
        return faults
            + idle.flatMap { index in
                let disks = DiskChecks(state: measured, index: index, reports: reports.byNode)
                // At `plan`, the receivers are still old nodes.
                let early = Array(state.plan.order.prefix(state.cman.handovers[index].position))
                let receivers = state.nodes(of: owner(of: index) == .old ? .new : .old).map(\.name)
                let needsTools = !state.storage(of: index).lockTables.isEmpty
                let tools = needsTools ? StorageChecks(snapshot: snapshot, site: site).missingTableTools() : []
                let first = receivers.isEmpty ? early : receivers
                let givers = reports.map(\.node).filter { !first.contains($0) }
                let comparison = DiskComparison(disks: disks, givers: givers, receivers: first)
                var contents = comparison.differences(with: owners) {
                    ask(measured.diskQuery(for: idle), on: reports.map(\.node)).byNode
                }
                if owner(of: index) == .old, !receivers.isEmpty {
                    let stopped = state.services(of: [index]).filter { owners[$0.name] == nil }
                    contents += comparison.unproven(forStopped: stopped)
                }
                contents += lagOfUnmanagedReplicas(disks, on: first, isReturning: owner(of: index) == .new)
                let unread = owner(of: index) == .old ? disks.unreadable(on: givers) : []
                return Array([disks.copies, disks.otherDisks, contents, unread, disks.gaps(on: first), tools].joined())
            }
    }

    /// For nodes that can get the storage while no other node has to answer. Those that do show which disks are meant.
    func unfitDisks(of handovers: [Int], on nodes: [UpgradePlan.Node]) -> [DriverFinding] {
        let names = nodes.map(\.name)
        let others = (state.oldNodes + state.newNodes).map(\.name).filter {
            !names.contains($0) && snapshot.survey.failures[$0] == nil
        }
        let all = ask(state.diskQuery(for: handovers), on: names + others)
        let reports = all.filter { names.contains($0.node) }
        return reports.findings { _ in [] }
            + handovers.flatMap { index in
                let disks = DiskChecks(state: state, index: index, reports: reports.byNode)
                return disks.copies + disks.gaps(on: names)
                    + DiskChecks(state: state, index: index, reports: all.byNode).otherDisks
            }
    }

    /// The file systems of the running services, which may have changed or been stopped at `plan`.
    func measurement(of index: Int) -> JournalEntry {
        var entry = JournalEntry(time: site.now, step: .remember, state: .done)
        entry.stage = index
        var measured: [String: [ServiceFacts.FileSystem]] = [:]
        let checks = SystemChecks(snapshot: snapshot, site: site, accepted: [])
        for service in state.services(of: [index]) {
            guard let owner = snapshot.owners[service.name], let facts = try? checks.facts(of: service, on: owner)
            else { continue }
            var mounts: Set<String> = []
            let bestFirst =
                facts.fileSystems.filter { $0.uuid != nil } + state.fileSystems(of: service) + facts.fileSystems
            measured[service.name] = bestFirst.filter { mounts.insert($0.mount).inserted }
        }
        entry.fileSystems = measured
        return entry
    }

    // MARK: Two owners

    /// Nil from the stop of the services until the end of their handover, whose own gates decide.
    private func owner(of index: Int) -> ClusterSide? {
        if let current = state.journal.handover, current.index == index,
            !current.started.isDisjoint(with: [.disableService, .handBack])
        {
            return current.started.contains(.startService) && !current.isReturning ? .new : nil
        }
        return state.journal.released.contains(index) ? .new : .old
    }

    private func isEnabledInRgmanager(_ service: String?) -> Bool {
        service.map { snapshot.holds(.isEnabled($0)) } == true
    }

    private func intrusions(into index: Int, of sides: [ClusterSide: [String]], _ reports: Reports) -> [DriverFinding] {
        func uses(on side: ClusterSide) -> [(node: String, use: StorageUse)] {
            reports.filter { sides[side, default: []].contains($0.node) }.flatMap { answer in
                state.uses(of: index, in: (try? answer.result.get()) ?? DeviceReport()).map { (answer.node, $0) }
            }
        }
        func mounts(on side: ClusterSide) -> Set<String> {
            Set(uses(on: side).map(\.use).filter(\.isMount).map(\.subject))
        }
        let double = mounts(on: .old).intersection(mounts(on: .new))
        let owner = owner(of: index)
        let intruder = owner?.other ?? (state.journal.handover?.isReturning == true ? .new : .old)
        let wrong = uses(on: intruder).filter { owner != nil || double.contains($0.use.subject) }.map { node, use in
            DriverFinding(.twoOwners, node: node, "\(use.text), although the other side has it: \(use.remedy)").final
        }
        let roles = StorageChecks(snapshot: snapshot, site: site).secondPrimaries(
            of: state.storage(of: index).replicas,
            on: sides[intruder, default: []],
            onlyBeside: owner == nil ? sides[intruder.other] : nil
        )
        return wrong + roles + record(double)
    }

    private func record(_ double: Set<String>) -> [DriverFinding] {
        var record: DoubleMounts = site.load()
        guard !double.isSubset(of: record.times.keys) else { return [] }
        for subject in double where record.times[subject] == nil { record.times[subject] = site.now }
        do { try site.store(record) } catch {
            return [DriverFinding(.twoOwners, "the double mount cannot be recorded (\(error)): run fsck anyway").final]
        }
        return []
    }

    private var unrepairedFileSystems: [DriverFinding] {
        (site.load() as DoubleMounts).times.sorted { $0.key < $1.key }.map { subject, time in
            let text =
                "\(subject) was mounted on both sides at \(site.clock(time)), and may be damaged: stop its users, "
                + "unmount it on every node, run fsck on it, start them again, and pass "
                + Waiver(.fsck, saying: subject).option
            return DriverFinding(.twoOwners, text).final
        }
    }

    // MARK: The same disk

    /// Journals the contents of the disks, while `side` still uses them.
    func marks(of index: Int, on side: ClusterSide) -> JournalEntry {
        var entry = JournalEntry(time: site.now, step: .remember, state: .done)
        entry.stage = index
        let reports = ask(state.diskQuery(for: [index]), on: state.nodes(of: side).map(\.name))
        entry.disks = comparison(of: index, in: reports, from: side).marks(with: snapshot.owners)
        return entry
    }

    /// Why the other side may not have the disks that `side` has given up. With `needsProof`, equal bytes that have not
    /// changed do not suffice.
    func otherContents(of index: Int, givenUpBy side: ClusterSide, needsProof: Bool, into verdicts: DiskVerdicts)
        -> [DriverFinding]
    {
        let reports = ask(state.diskQuery(for: [index]), on: (state.oldNodes + state.newNodes).map(\.name))
        let silence = reports.findings { _ in [] }
        guard silence.isEmpty else { return silence }
        let marks = state.journal.handover?.marks ?? [:]
        let comparison = comparison(of: index, in: reports, from: side)
        return judge(comparison, since: marks, mayLoseDisks: side == .new, needsProof: needsProof, into: verdicts)
    }

    /// Once the services have stopped. `mayLoseDisks` is for a rollback, whose reason may be the giver's disk.
    func judge(
        _ comparison: DiskComparison,
        since marks: [String: DiskMark],
        mayLoseDisks: Bool,
        needsProof: Bool,
        into verdicts: DiskVerdicts
    ) -> [DriverFinding] {
        // A twin that has appeared since the last gate would keep its node out of the comparison.
        let twins = comparison.disks.copies.filter { comparison.receivers.contains($0.node ?? "") }
        let differences = comparison.compare(since: marks, mayLoseDisks: mayLoseDisks, into: verdicts)
        return twins + differences + (needsProof ? comparison.unproven(by: verdicts) : [])
            + lagOfUnmanagedReplicas(comparison.disks, on: comparison.receivers, isReturning: mayLoseDisks)
    }

    /// Pacemaker can move its services to `node` as soon as that has joined.
    func otherContents(on node: UpgradePlan.Node) -> [DriverFinding] {
        let handovers = state.journal.released.sorted()
        let users = state.resources(of: handovers).map(\.name)
        let copies = state.doubts(about: users, on: [node.name]).filter { $0.verdict == .copy }
        guard copies.isEmpty else { return copies.compactMap(\.finding) }
        return copiesWithoutWriting(of: handovers, on: [node.name]) { disks in
            let unjudged = disks.writableViews.filter { subject, byNode in
                byNode[node.name].map { !disks.users(of: $0, on: node.name).isEmpty } == true
                    && state.journal.disks[subject, on: node.name] == nil
            }
            return unjudged.map {
                DriverFinding(.resource, node: node.name, "did not show \($0.subject) to its proof: repeat the command")
                    .final
            } + lagOfUnmanagedReplicas(disks, on: [node.name], isReturning: false)
        }
    }

    /// For the hold and the dry run, which change nothing: the latest proofs, and the copies that are older than a
    /// mount.
    var copiesOnUpgradedNodes: [DriverFinding] {
        let nodes = state.newNodes.map(\.name).filter { snapshot.survey.failures[$0] == nil }
        let users = state.resources(of: state.handoversWithStorage).map(\.name)
        let known = state.doubts(about: users, on: nodes).filter { proof in
            proof.verdict != .unproved || state.doubtsOfRing.contains(proof)
        }
        let others = nodes.filter { node in !known.contains { $0.node == node } }
        return known.compactMap(\.finding) + copiesWithoutWriting(of: state.handoversWithStorage, on: others)
    }

    private func copiesWithoutWriting(
        of handovers: [Int],
        on receivers: [String],
        further: (DiskChecks) -> [DriverFinding] = { _ in [] }
    ) -> [DriverFinding] {
        let present = (state.oldNodes + state.newNodes).map(\.name).filter { snapshot.survey.failures[$0] == nil }
        let nodes = Set(present + receivers).sorted()
        let reports = ask(state.diskQuery(for: handovers), on: nodes)
        let silence = reports.filter { receivers.contains($0.node) }.findings { _ in [] }
        return silence
            + handovers.flatMap { index -> [DriverFinding] in
                let disks = DiskChecks(state: state, index: index, reports: reports.byNode)
                let givers = state.nodes(of: owner(of: index) ?? .old).map(\.name).filter(present.contains)
                let comparison = DiskComparison(disks: disks, givers: givers, receivers: receivers)
                return comparison.differences(with: snapshot.owners) {
                    ask(state.diskQuery(for: handovers), on: nodes).byNode
                } + further(disks)
            }
    }

    /// No other check knows a resource of DRBD that no `<drbd>` names.
    private func lagOfUnmanagedReplicas(_ disks: DiskChecks, on receivers: [String], isReturning: Bool)
        -> [DriverFinding]
    {
        let (replicas, unknown) = disks.unmanagedReplicas(for: receivers)
        let checks = StorageChecks(snapshot: snapshot, site: site)
        let nodes = state.plan.nodes.filter { receivers.contains($0.name) }
        let lag = isReturning ? checks.staleCopies(of: replicas, on: nodes) : checks.lag(of: replicas, on: nodes)
        let unasked = unknown.map {
            DriverFinding(.resource, "drbdadm knows no resource with \($0), so its copies may differ: configure it")
        }
        return (lag + unasked).map { $0.lasting(HandoverChecks.lag).found(by: .replication) }
    }

    private func comparison(of index: Int, in reports: Reports, from side: ClusterSide) -> DiskComparison {
        DiskComparison(
            disks: DiskChecks(state: state, index: index, reports: reports.byNode),
            givers: state.nodes(of: side).map(\.name),
            receivers: state.nodes(of: side.other).map(\.name)
        )
    }

    // MARK: Helpers

    private static func blindSpot(_ cause: String, at mount: String) -> DriverFinding {
        DriverFinding(.resource, cause).lasting(HandoverChecks.lag).offering(
            .devicesKnown,
            of: mount,
            ": check yourself that only one node has it mounted, and pass"
        )
    }

    private func ask(about handovers: [Int], on nodes: [String]) -> Reports {
        ask(state.deviceQuery(for: handovers), on: nodes)
    }

    private func ask(_ query: DeviceQuery, on nodes: [String]) -> Reports {
        query.isEmpty ? [] : site.ask(.readDevices(query), on: nodes, for: \.asDevices)
    }
}

extension [NodeAnswer<DeviceReport>] {
    var byNode: [String: DeviceReport] {
        reduce(into: [:]) { $0[$1.node] = try? $1.result.get() }
    }
}
