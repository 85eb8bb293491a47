import Applications
import PacemakerPreflight
import Reporting
import UpgradeDriver

/// Derives the method and Pacemaker's version from the new systems' release.
extension Planner {
    private var currentSystem: NodeReport.System? { survey[plan.nodes[0].name]?.system }

    var targetRelease: SystemRelease? { request.system?.release.flatMap(SystemRelease.init(named:)) }

    var target: UpgradeTarget {
        var target = UpgradeTarget()
        target.release = plan.system?.release
        let keepsRelease = plan.system == nil || plan.isPatchRun
        target.pacemaker = newPacemaker ?? (keepsRelease ? currentSystem?.pacemaker : targetRelease?.pacemaker)
        return target
    }

    /// The version that the administrator, the package manager or the table of releases announces, if it may be new.
    var newPacemaker: String? {
        if let version = request.pacemaker { return version }
        guard plan.isPatchRun else { return changesRelease ? targetRelease?.pacemaker : nil }
        let installed = currentSystem?.pacemaker.flatMap { PacemakerVersion($0) }
        // Debian adds the architecture to some names, and a version may begin with an epoch.
        let offered = updates.values.joined().filter { $0.name.prefix { $0 != ":" && $0 != "." } == "pacemaker" }
            .compactMap { $0.to?.split(separator: ":").last.flatMap { PacemakerVersion(String($0)) } }
        return offered.max().flatMap { $0 == installed ? nil : $0.description }
    }

    var changesRelease: Bool {
        guard let release = request.system?.release else { return false }
        return plan.clusterNodes.contains { survey[$0.name]?.system.isRelease(release) == false }
    }

    var keepsMajorRelease: Bool {
        guard let name = targetRelease?.name else { return false }
        return plan.clusterNodes.allSatisfy {
            SystemRelease(named: survey[$0.name]?.system.release ?? "")?.name == name
        }
    }

    /// Nil if that is for the administrator to decide.
    func defaultMethod() -> UpgradePlan.Method? {
        if request.changesConfiguration { return .reload }
        guard plan.usesUDP, request.system?.patchReboot == nil else { return .rolling }
        guard currentSystem?.corosyncMajor == 2, request.system != nil else { return .relay }
        let byPacemaker = request.pacemaker.flatMap { PacemakerVersion($0) }.flatMap(SystemRelease.corosync)
        guard let corosync = targetRelease?.corosync ?? byPacemaker else {
            let remedy = "pass --patch, a known --release, or --method: relay for corosync 3, and otherwise rolling"
            fail("method", "the nodes have corosync 2, and it is unknown what the new systems have", remedy: remedy)
            return nil
        }
        return corosync >= 3 ? .relay : .rolling
    }

    /// Compares `--release` with the nodes and with the method.
    func checkRelease() {
        guard let release = plan.system?.release, let current = currentSystem else { return }
        if let id = ReleaseName(release)?.id, let own = ReleaseName(current.release)?.id, id != own {
            let summary = "the nodes' ID in /etc/os-release is \(own), and --release has \(id)"
            let remedy = "unless you change the distribution, pass --release \(own)\(release.dropFirst(id.count))"
            findings.append(.warn(summary, remedy: remedy, about: "release"))
        }
        if changesRelease {
            for service in plan.replicated where [.pgsqlms, .pgsql].contains(service.kind) {
                findings += SystemRelease.findings(forPostgreSQL: service.resource, from: current.release, to: release)
                    .map { $0.about("release") }
            }
        }
        guard let target = targetRelease else {
            let remedy = "pass --pacemaker, and check that it has the agents of your resources"
            return note("release", "not checked: \(release) is not in the table of releases", remedy: remedy)
        }
        let summary = "\(release) has corosync \(target.corosync)"
        if plan.method == .relay, target.corosync < 3 {
            fail("method", "\(summary), and the relay needs corosync 3", remedy: "plan with --method rolling")
        } else if plan.method == .rolling, changesRelease, target.corosync != current.corosyncMajor {
            let ring = "which cannot share a ring with \(current.corosync ?? "the nodes'")"
            let remedy = target.corosync >= 3 ? "plan with --method relay" : "schedule downtime"
            fail("method", "\(summary), \(ring)", remedy: remedy)
        } else {
            findings.append(.ok("\(summary) and Pacemaker \(target.pacemaker)", about: "release"))
        }
    }

    /// Records what a reinstalled node must have again.
    func recordHostSetups() {
        guard plan.system != nil else { return }
        var setups: [String: HostSetup] = [:]
        for answer in site.ask(.readHostSetup, on: plan.clusterNodes.map(\.name), for: \.asHostSetup) {
            let name = answer.node
            switch answer.result {
            case .failure where plan.accepted.contains(.firewall): continue
            case .failure(let finding):
                fail("firewall", finding.sentence, remedy: "repair firewalld there, or pass --accept firewall")
            case .success(var setup):
                if survey[name]?[.quorumDevice].isActive != true { setup.certificates = nil }
                if survey[name]?[.sbd].isEnabled != true { setup.watchdog = nil }
                setups[name] = setup
                findings += Self.findings(of: setup, on: name, mayBeReinstalled: !plan.isPatchRun)
            }
        }
        plan.setups = setups
    }

    static func findings(of setup: HostSetup, on node: String, mayBeReinstalled: Bool) -> [Finding] {
        var findings: [Finding] = []
        if !setup.unsaved.isEmpty {
            let summary = "a reboot of \(node) would close \(setup.unsaved.joined(separator: ", ")) in firewalld"
            findings.append(
                .warn(summary, remedy: "run `firewall-cmd --runtime-to-permanent` there", about: "firewall")
            )
        }
        if setup.certificates == .oldFormat, mayBeReinstalled {
            let summary = "the quorum device's certificates on \(node) are in cert8.db, which RHEL 9 cannot read"
            findings.append(.warn(summary, remedy: HostSetup.conversion, about: "certificates"))
        }
        return findings
    }
}
