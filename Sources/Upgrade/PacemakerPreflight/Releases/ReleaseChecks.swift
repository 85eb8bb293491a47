import Reporting

/// Checks the cluster against the table of releases.
extension PacemakerUpgrade {
    /// A SUSE cluster with an unknown target may be on its way to SLES 16.
    func agentsOfRelease(among primitives: [Resource]) -> [Finding] {
        if let release = target.release { return release.findings(forAgentsOf: primitives) }
        let mayGetPacemaker3 = (target.version?.major ?? 3) >= 3
        guard cib.isBuiltBySUSE, cib.runningVersion?.major == 2, mayGetPacemaker3 else { return [] }
        let findings = SystemRelease.sles16.findings(forAgentsOf: primitives)
        guard var lacking = findings.first(where: { $0.severity == .critical }) else {
            return [.note(nil, "SLES 16 lacks some agents of SLES 15", remedy: "run `crm cluster health sles16`")]
        }
        lacking.severity = .warning
        return [lacking]
    }
}

extension SystemRelease {
    package static let keepPostgreSQL =
        "keep the same major version on all nodes: a physical replica cannot follow another"

    /// The effect of an upgrade from release `old` to `new` on PostgreSQL's physical replicas.
    package static func findings(forPostgreSQL resource: String, from old: String, to new: String) -> [Finding] {
        guard let before = SystemRelease(named: old), let after = SystemRelease(named: new) else {
            let summary = "it is unknown whether \(new) changes PostgreSQL's major version"
            return [
                .warn(
                    nil,
                    "\(summary) under \(resource)",
                    remedy: "compare it; see \(Documentation.path("docs/upgrade/applications.md"))"
                )
            ]
        }
        var findings: [Finding] = []
        if let was = before.postgreSQL, let becomes = after.postgreSQL, was != becomes {
            let summary = "\(after.name) has PostgreSQL \(becomes) by default, and \(before.name) has \(was)"
            findings.append(.warn(nil, "\(summary), which matters for \(resource)", remedy: keepPostgreSQL))
        } else if before.postgreSQL == nil || after.postgreSQL == nil,
            (before.family, before.version) != (after.family, after.version)
        {
            findings.append(.warn(nil, "\(new) may lack the PostgreSQL version of \(resource)", remedy: keepPostgreSQL))
        }
        return findings
    }

    /// For `check`, which asks no database.
    static func collationFindings(forPostgreSQL resource: String, from old: String, to new: String) -> [Finding] {
        guard let before = SystemRelease(named: old),
            SystemRelease(named: new)?.sortsDifferently(fromGlibc: before.glibc) == true
        else { return [] }
        let summary = "\(new) has glibc's new collation, which invalidates the text indexes of \(resource)"
        let remedy =
            "`ringbridge upgrade plan` names the databases that need downtime for a rebuild; "
            + "see \(Documentation.path("docs/upgrade/applications.md#the-sort-order"))"
        return [.warn(nil, summary, remedy: remedy)]
    }
}
