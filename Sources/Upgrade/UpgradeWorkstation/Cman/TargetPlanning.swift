import CmanConversion
import CmanTools
import DaemonQueries
import PacemakerPreflight
import Reporting
import UpgradeAgent
import UpgradeDriver

extension ConversionTarget {
    /// `name` is the value of `--release`.
    package init(release name: String?) {
        self.init()
        guard let release = name.flatMap(SystemRelease.init(named:)) else { return }
        runsInitScripts = release.runsInitScripts
        hasOptionalFSID = release.hasOptionalFSID
        hasNonCriticalResources = !release.precedesPacemaker21
    }
}

extension CmanPlanner {
    /// Whether the new systems can run the planned CIB, on the storage that was measured.
    func checkTarget() throws {
        guard let file = cman.cib else { return }
        let text = String(decoding: try planner.directory.content(of: file), as: UTF8.self)
        var checks = TargetChecks(try PacemakerCIB(text: text, file: file.name), route: .converted)
        let fileSystems = cman.services.flatMap { $0.facts?.fileSystems ?? [] }
        let xfs = Set(fileSystems.filter { $0.type == "xfs" }.map(\.mount))
        let resources = ConfiguredResource.all(in: try CIBElement(text), on: "")
        checks.xfsMounts = Set(resources.filter { $0.mount.map(xfs.contains) == true }.map(\.id))
        noteMissingTestStarts(in: try CIBElement(text))
        checks.hasVolumes = fileSystems.contains { LogicalVolume(device: $0.device) != nil }
        for var finding in checks.findings(for: plan.system?.release) {
            if finding.subject == TargetChecks.agentsSubject, request.accepted.contains(.agents) {
                finding.severity = max(finding.severity, .warning)
            }
            planner.findings.append(finding)
        }
    }

    private func noteMissingTestStarts(in cib: CIBElement) {
        for service in cman.services {
            var group = TestStart.Group(service.group)
            group.mounts = ConfiguredResource.all(in: cib, on: "").compactMap(\.unwrapped.mount)
            let cause = service.wasRunning ? Sandbox.obstruction(to: group, in: cib) : "it does not run"
            guard let cause else { continue }
            let remedy = "try it on a copy of the cluster"
            planner.note("test start", "\(service.name) will get none, because \(cause)", remedy: remedy)
        }
    }
}
