import CmanTools

/// Publishes cluster.conf again if the old nodes differ in their versions. Unlike every other step, it needs neither
/// quorum nor all nodes, because the difference may be what keeps one out.
struct Republication {
    /// The highest version that anything may have.
    let latestVersion: Int
    private let members: [UpgradePlan.Node]
    private let others: [UpgradePlan.Node]
    private let way: Publication.Way
    private let bridgeHosts: [String]
    /// The version with which the bridge's proxies try to join, if cman rejects them for it.
    private let rejectedVersion: Int?
    /// A handover whose services stay in the file, because rgmanager has started one again. It restarts by stopping
    /// them.
    private let restartedHandover: Int?

    /// Nil if nothing differs, or if a gate has to report something else first.
    init?(_ sides: CmanSnapshot) {
        let state = sides.state
        let survey = sides.survey
        let holders = state.holdersOfClusterConf.filter { survey.cman[$0.name]?.hasCmanTool == true }
        let reports = holders.compactMap { survey.cman[$0.name] }
        members = holders.filter { survey.cman[$0.name]?.membership?.members[$0.name] != nil }
        others = holders.filter { survey.cman[$0.name]?.membership?.members[$0.name] == nil }
        let running = members.compactMap { survey.cman[$0.name] }
        let listed = Set(running.flatMap { $0.membership.map { Array($0.members.keys) } ?? [] })
        // A member that misses a publication would spread its old copy, or stop its services.
        let isComplete = listed.isSubset(
            of: holders.map(\.name) + (state.hasProxies ? state.progress.changedSystems : [])
        )
        // A crash can cut the file short while ccsd rewrites it. Any other edit is the administrator's.
        let isOurs = reports.allSatisfy { $0.file?.isAsPlanned ?? state.journal.isPublishing }
        guard isComplete, isOurs, !reports.contains(where: \.isBusy) else { return nil }

        let kernels = running.compactMap(\.membership?.version)
        let versions = Set(reports.compactMap(\.file?.version) + running.compactMap(\.ccsd.version) + kernels)
        let bridged = sides.activeBridges.values.first?.configVersion
        let lacksProxies = listed.isDisjoint(with: state.progress.changedSystems)
        rejectedVersion = state.hasProxies && lacksProxies && kernels.contains { $0 != bridged } ? bridged : nil
        let lacksCCSD = running.contains { $0.ccsd == .silent }
        let lacksFile = reports.contains { $0.file.map(state.lacksServices) ?? true }
        guard versions.count > 1 || lacksCCSD || lacksFile || rejectedVersion != nil || state.journal.isRepublishing
        else { return nil }

        latestVersion = versions.union([state.revision.version, bridged ?? 0]).max() ?? 0
        let canUpdate = !state.hasProxies && !lacksCCSD && running.allSatisfy { $0.membership?.isQuorate == true }
        way = !state.cman.generation.hasCCSD ? .reload : canUpdate ? .update : .restart
        restartedHandover = state.journal.unfinishedRemoval.flatMap { index in
            state.services(of: [index]).contains { sides.holds(.isEnabled($0.name)) } ? index : nil
        }
        bridgeHosts = state.bridgeHosts.map(\.name).filter { survey.failures[$0] == nil }
    }

    /// The journal must have `latestVersion` by now.
    func step(in state: CmanState) -> Step {
        var step = Step(.republish, completedBy: [])
        step.stage = restartedHandover
        // The bridge learns a new version only while its proxies are members.
        if let rejectedVersion {
            step.actions += Action.shell(.activate(.announce(version: rejectedVersion)), on: members)
            step.actions.append(.wait(GateDefinition(.publish, [.proxiesAdmitted])))
        }
        let publication = Publication(
            revision: state.revision(after: step),
            generation: state.cman.generation,
            way: way,
            members: members,
            others: others,
            bridgeHosts: bridgeHosts
        )
        // rgmanager must have loaded this version before ccsd stops for the next.
        publication.add(
            to: &step,
            verification: GateDefinition(
                .publish,
                [.oneVersion],
                subject: .members(members + others),
                duration: .settle
            )
        )
        return step
    }
}

extension CmanState {
    /// The old nodes, and the visited one while its file is the cluster's.
    fileprivate var holdersOfClusterConf: [UpgradePlan.Node] {
        guard let visited, !journal.fencedNodes.contains(visited.name) else { return oldNodes }
        let isListed = !journal.stoppedNodes.contains(visited.name) || progress.visit?.hasDone(.addNode) == true
        return oldNodes + (isListed ? [visited] : [])
    }
}
