import Configuration
import FoundationEssentials
import Glibc
import LinuxRuntime
import PacemakerPreflight
import Preflight
import PreflightKit
import RelayConfiguration
import Reporting
import UpgradeDriver
import UpgradeModel

/// The preflight checks, with a node's own tools, resolver and network.
enum NodeChecks {
    /// Runs `ringbridge check --network` on the plan's files, which exist on the node only during the check.
    static func check(
        old: UpgradePlan.File,
        new: UpgradePlan.File,
        key: UpgradePlan.File?,
        contents: [String: [UInt8]],
        target: UpgradeTarget,
        order: [UInt32]
    ) throws -> [Finding] {
        let directory = try NodeFiles.privateDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        // Of two sections with one name corosync makes one, and the lines before keep their numbers.
        let keyFile = key == nil ? [] : Array("totem {\nkeyfile: \(directory)/key\n}\n".utf8)
        if let key { try SmallFile.replace("\(directory)/key", with: contents[key.name] ?? []) }
        try SmallFile.replace("\(directory)/\(old.name)", with: contents[old.name] ?? [])
        try SmallFile.replace("\(directory)/\(new.name)", with: (contents[new.name] ?? []) + keyFile)
        var findings: [Finding]
        do throws(ConfigurationError) {
            let cib = try PacemakerCIB.named(nil)
            var plan = try PreflightInput(
                old: "\(directory)/\(old.name)",
                new: "\(directory)/\(new.name)",
                pacemaker: cib,
                first: nil,
                isRehearsal: false,
                // The planner has asked the daemons, and has written the old file for corosync 2's defaults.
                corosync: .two
            )
            if let cib {
                plan.pacemakerTarget = try PacemakerTarget(
                    version: target.pacemaker.flatMap { .init($0) },
                    release: target.release.flatMap(SystemRelease.init(named:)),
                    oldRoot: nil,
                    newRoot: nil,
                    for: cib
                )
            }
            plan.order = order
            findings = plan.check().results + (plan.relay.map(NetworkSurvey.run) ?? [])
        } catch {
            findings = error.all.map { $0.finding.about("files") }
        }
        return findings.map { finding in
            func tidy(_ text: String) -> String {
                text.replacing("\(directory)/key", with: key?.path ?? "").replacing("\(directory)/", with: "")
            }
            let place = finding.place.map { ConfigurationPlace(file: tidy($0.file), line: $0.line) }
            return Finding(
                finding.severity,
                about: finding.subject,
                at: place,
                tidy(finding.summary),
                remedy: finding.remedy.map(tidy),
                details: finding.details
            )
        }
    }

    /// Checks `text`, or else the live CIB, with this node's Pacemaker.
    static func examine(_ text: String?, as node: String, uninstalled: [String]) throws -> [Check: Verdict] {
        let cib = try PacemakerCIB(text: try text ?? CIBTools.query(), file: "live CIB")
        let target = try PacemakerTarget(version: nil, oldRoot: nil, newRoot: "/", for: cib)
        let members = cib.nodes.map { PacemakerUpgrade.Member(id: $0.id, name: $0.name, place: $0.place) }
        var upgrade = PacemakerUpgrade(cib: cib, members: members, clusterName: nil, target: target)
        upgrade.examinedNode = node
        // A node with the live CIB has joined, and its scripts were compared with those of its old system then.
        upgrade.uninstalledResources = Set(uninstalled + (text == nil ? cib.alerts.map(\.id) : []))
        return verdicts(from: upgrade.sections())
    }

    static func verdicts(from sections: [PacemakerUpgrade.Subject: [Finding]]) -> [Check: Verdict] {
        let subjects: [Check: PacemakerUpgrade.Subject] = [
            .pacemakerVersion: .pacemaker, .schema: .schema, .resources: .resources, .agents: .agents,
            .scheduler: .scheduler,
        ]
        func texts(_ findings: [Finding]) -> [String] { findings.flatMap { [$0.sentence] + $0.details } }
        return subjects.mapValues { subject in
            guard let findings = sections[subject] else { return .unknown(["the CIB lists no cluster node"]) }
            let failures = findings.filter { $0.severity == .critical }
            guard failures.isEmpty else { return .failed(texts(failures)) }
            // This section lists only what is unsupported. The others say when they have passed.
            let hasPassed = subject == .resources || findings.contains { $0.severity == .passed }
            return hasPassed ? .passed : .unknown(texts(findings))
        }
    }

    static func storage(withCIB: Bool) throws -> NodeStorage {
        var free: [String: UInt64] = [:]
        // corosync exits if it cannot store its ring id. A build from source keeps that elsewhere.
        let state: [String] = ["/var/lib/corosync"].filter(FileManager.default.fileExists)
        for directory in ["/etc/corosync"] + state + (withCIB ? [NodePaths.cibDirectory] : []) {
            var status = statvfs()
            guard statvfs(directory, &status) == 0 else { throw SystemCallError("examine \(directory)", code: errno) }
            let isReadOnly = status.f_flag & UInt(ST_RDONLY) != 0
            let lacksInodes = status.f_files > 0 && status.f_favail == 0
            free[directory] = isReadOnly || lacksInodes ? 0 : UInt64(status.f_bavail &* status.f_frsize) >> 20
        }
        guard withCIB else { return NodeStorage(freeMiB: free, hasCurrentCIB: false) }
        let live = try CIBTools.query()
        let stored = NodeFiles.text(of: NodePaths.cib)
        return NodeStorage(
            freeMiB: free,
            hasCurrentCIB: stored.map { CIBTools.isCurrent($0, comparedTo: live) } == true
        )
    }
}
