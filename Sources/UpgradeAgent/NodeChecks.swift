import Configuration
import FoundationEssentials
import Glibc
import LinuxRuntime
import PacemakerPreflight
import Reporting
import UpgradeEngine
import UpgradePreparation
import UpgradeSurvey

/// The preflight checks, with a node's own tools, resolver and network.
enum NodeChecks {
    /// What `ringbridge check --network` finds in the plan's files. They exist on the node only meanwhile.
    static func check(
        old: Rollout.File,
        new: Rollout.File,
        key: Rollout.File?,
        contents: [String: [UInt8]],
        pacemaker version: String?
    ) throws -> [Finding] {
        var template = Array("/run/ringbridge-check.XXXXXX".utf8CString)
        guard let directory = mkdtemp(&template).map({ String(cString: $0) }) else {
            throw SystemCallError("create a directory in /run", code: errno)
        }
        defer { try? FileManager.default.removeItem(atPath: directory) }
        // Of two sections with one name corosync makes one, and the lines before keep their numbers.
        let keyFile = key == nil ? [] : Array("totem {\nkeyfile: \(directory)/key\n}\n".utf8)
        if let key { try SmallFile.replace("\(directory)/key", with: contents[key.name] ?? []) }
        try SmallFile.replace("\(directory)/\(old.name)", with: contents[old.name] ?? [])
        try SmallFile.replace("\(directory)/\(new.name)", with: (contents[new.name] ?? []) + keyFile)
        var findings: [Finding]
        do throws(ConfigurationError) {
            let cib = try PacemakerCIB.named(nil)
            var plan = try UpgradePlan(old: "\(directory)/\(old.name)", new: "\(directory)/\(new.name)", pacemaker: cib)
            if let cib {
                plan.pacemakerTarget = try PacemakerTarget(version: version.flatMap { .init($0) }, oldRoot: nil, newRoot: nil, for: cib)
            }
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

    /// What this node's Pacemaker makes of `text`, or else of the live CIB.
    static func examine(_ text: String?) throws -> [Finding] {
        let cib = try PacemakerCIB(text: try text ?? CIBTools.query(), file: "live CIB")
        let target = try PacemakerTarget(version: nil, oldRoot: nil, newRoot: "/", for: cib)
        let members = cib.nodes.map { PacemakerUpgrade.Member(id: $0.id, name: $0.name, place: $0.place) }
        return PacemakerUpgrade(cib: cib, members: members, clusterName: nil, target: target).findings()
    }
}
