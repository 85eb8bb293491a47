import CmanTools
import Reporting
import UpgradeModel

/// The checks of cluster.conf on the old nodes.
extension CmanSnapshot {
    /// For how many seconds a node may have another version, or a file that ccsd is rewriting.
    private static let versionLag = 30.0

    /// Changes that the driver would overwrite.
    func foreignEdits() -> [DriverFinding] {
        let old = findings(on: state.oldNodes) { report in
            guard let file = report.file else {
                let text = "\(NodePaths.clusterConf) cannot be read: copy it from another old node"
                return [DriverFinding(.filesChanged, text).lasting(Self.versionLag)]
            }
            let text = "\(NodePaths.clusterConf) was edited outside the plan: undo the edit, but keep config_version"
            return file.isAsPlanned ? [] : [DriverFinding(.filesChanged, text).final]
        }
        let planned = Set(
            (state.cman.rings.joined() + state.cman.weightedRings + [state.cman.finalRing].compactMap(\.self)).map(
                \.digest
            )
        )
        let edited = state.newNodes.filter {
            survey[$0.name].map { $0.digests[UpgradePlan.configurationPath].map(planned.contains) != true } == true
        }
        let text = "\(UpgradePlan.configurationPath) is missing, or was edited outside the plan: restore it"
        return old + edited.map { DriverFinding(.filesChanged, node: $0.name, text).final }
    }

    /// Why the disk of one of `nodes`, its ccsd or its cman may not have the journal's cluster.conf.
    func staleVersions(on nodes: [UpgradePlan.Node], asksCman: Bool = true) -> [DriverFinding] {
        let wanted = state.revision.version
        let services = Set(state.oldServices.map(\.name))
        func stale(_ holder: String, _ version: Int?, instead expected: Int) -> [DriverFinding] {
            let text =
                "\(holder) has \(version.map { "version \($0)" } ?? "no version") of cluster.conf, not \(expected): "
                + "repeat the command, which publishes it again"
            return [DriverFinding(.filesChanged, text).lasting(Self.versionLag)]
        }
        return findings(on: nodes) { report in
            guard let file = report.file, file.version >= wanted, file.services == services else {
                return stale("its disk", report.file?.version, instead: wanted)
            }
            guard let membership = report.membership else { return [] }
            guard report.ccsd != .silent else {
                return [DriverFinding(Problem(.unknown, "ccsd does not answer `ccs_test`: read its log"))]
            }
            if let served = report.ccsd.version, served != file.version {
                return stale("ccsd", served, instead: file.version)
            }
            return asksCman && membership.version != file.version
                ? stale("cman", membership.version, instead: file.version) : []
        }
    }

    /// Also whether rgmanager has loaded the file. Only its list of services shows that.
    func unpublished() -> [DriverFinding] {
        let stale = staleVersions(on: state.oldNodes)
        guard stale.isEmpty else { return stale }
        let removed = state.revision.removedServices.sorted()
        let kept = state.oldServices.map(\.name)
        return findings(on: state.oldNodes) { report in
            // It gives no list once it has no service.
            let isUnknown = report.services == nil && (!kept.isEmpty || report.clustatFailure != nil)
            if isUnknown, report.membership?.isQuorate == true, !removed.isEmpty {
                return [Self.noList(in: report)]
            }
            return removed.filter { report.services?[$0] != nil }.map {
                DriverFinding(.cman, "rgmanager still lists \($0): read its log")
            }
        }
    }

    /// fenced begins only with quorum, and with an answer from ccsd.
    func pendingFencing(on nodes: [UpgradePlan.Node]) -> [DriverFinding] {
        findings(on: nodes) { report in
            guard report.membership?.isQuorate == true, report.ccsd != .silent else { return [] }
            switch report.hasVictim {
            case .no: return []
            case .yes: return [DriverFinding(.cman, "fenced has a node to fence: wait for it, or read its log")]
            case .unknown(let cause):
                let text = "fenced does not say whether it has a node to fence (\(cause)): read its log"
                return [DriverFinding(Problem(.unknown, text))]
            }
        }
    }

    func rejectedProxies() -> [DriverFinding] {
        let members = state.oldNodes.filter { survey.cman[$0.name]?.membership?.members[$0.name] != nil }
        guard !members.isEmpty else { return membership(of: state.oldNodes) }
        return findings(on: members) { report in
            let missing = state.newNodes.map(\.name).filter { report.membership?.members[$0] == nil }
            guard !missing.isEmpty || report.membership?.isSettled != true else { return [] }
            let text = "the proxies have not all joined cman: read `journalctl -u \(NodePaths.bridgeUnit)`"
            return [DriverFinding(.bridge, text)]
        }
    }
}
