import Applications
import Reporting

/// Checks a CIB against the table of releases, without a running cluster.
package struct TargetChecks {
    /// How the CIB gets to the new systems.
    package enum Route {
        /// It is the result of converting a cluster.conf.
        case converted
        /// It is taken along from cman, beside a converted corosync.conf.
        case downtime
        /// The same from corosync 1 or Heartbeat, whose files are not converted.
        case newCluster
        /// The nodes are upgraded one at a time, with a converted corosync.conf.
        case rolling
        /// The same with their corosync.conf as it is.
        case unconverted

        fileprivate var isRolling: Bool { self == .rolling || self == .unconverted }
    }

    package static let missingCIB = Finding.warn(
        "not checked: the CIB",
        remedy: "pass the output of `cibadmin --query` with --cib",
        about: PacemakerUpgrade.Subject.cib.rawValue
    ).omitting(.unchecked("Pacemaker"))
    package static let subject = "release"
    package static let unknownRelease = Finding.Omission.unchecked("the new release")
    /// The subject of the failures that an administrator can overcome with other packages.
    package static let agentsSubject = PacemakerUpgrade.Subject.agents.rawValue
    private static let laterRelease = "choose a later --release"
    private static let drbdAgent = "ocf:linbit:drbd"

    private let cib: PacemakerCIB
    private let primitives: [Resource]
    /// The ids of the resources that mount XFS, whatever their `fstype` says.
    package var xfsMounts: Set<String> = []
    /// Whether a service's file system is on a logical volume, which need not be a resource.
    package var hasVolumes = false
    private let route: Route

    package init(_ cib: PacemakerCIB, route: Route) {
        self.cib = cib
        self.route = route
        primitives = cib.resourcesWithHostAgents
    }

    /// `name` is the value of `--release`.
    package func findings(for name: String?) -> [Finding] {
        let release = name.flatMap(SystemRelease.init(named:))
        let own: [Finding] = route == .converted ? [] : syntax(for: release)
        guard let name, let release else { return own + survey(insteadOf: name) }
        let found = fitness(for: release) + (route.isRolling ? replicas(on: name) : [])
        let needsPreparation = !route.isRolling && !found.contains { $0.severity == .critical }
        return own + found + (needsPreparation ? preparations(on: release) : [])
    }

    /// What `PacemakerUpgrade` does not say about `--release`.
    package func findings(aboutName name: String) -> [Finding] {
        guard let release = SystemRelease(named: name) else { return survey(insteadOf: name) }
        return (oldCorosync(in: release).map { [$0] } ?? []) + replicas(on: name)
    }

    /// Whether the release `name` can run the converted corosync.conf.
    package static func findings(withoutCIBAbout name: String) -> [Finding] {
        guard let release = SystemRelease(named: name) else { return [unlisted(name)] }
        return release.corosync < 3 ? [lackOfCorosync3(in: release)] : []
    }

    package static func unlisted(_ name: String) -> Finding {
        let summary = "not checked: \(name) is not in the table of releases"
        return Finding(.notice, about: subject, summary, remedy: "check that it has corosync 3")
            .omitting(unknownRelease)
    }

    private func replicas(on name: String) -> [Finding] {
        cib.replicatedServices.filter { [.pgsqlms, .pgsql].contains($0.kind) }.flatMap {
            SystemRelease.findings(forPostgreSQL: $0.resource, from: cib.runningRelease ?? "", to: name)
                + SystemRelease.collationFindings(forPostgreSQL: $0.resource, from: cib.runningRelease ?? "", to: name)
        }.map { $0.about(Self.subject) }
    }

    private func syntax(for release: SystemRelease?) -> [Finding] {
        var target = PacemakerTarget(version: release.flatMap { PacemakerVersion($0.pacemaker) })
        target.release = release
        let upgrade = PacemakerUpgrade(cib: cib, members: [], clusterName: nil, target: target)
        var findings = upgrade.schema + upgrade.compatibility(isSimulated: false)
        if route.isRolling, release != nil { findings += upgrade.versions }
        return findings.filter { $0.severity != .passed }.map { $0.about("cib") }
    }

    private func survey(insteadOf name: String?) -> [Finding] {
        var seen: Set<String> = []
        let releases = SystemRelease.table.filter { $0.corosync >= 3 && seen.insert($0.name).inserted }
        let unfit = releases.map { (name: $0.name, obstacles: obstacles(on: $0)) }.filter { !$0.obstacles.isEmpty }
        let cause = name.map { "\($0) is not in the table of releases" } ?? "the new systems' release is not given"
        let verdict = "this CIB would not work on \(Phrase.list(unfit.map(\.name), conjunction: "or"))"
        let finding = Finding(
            unfit.isEmpty ? .notice : .warning,
            about: Self.subject,
            unfit.isEmpty ? "not checked: \(cause)" : "\(cause), and \(verdict)",
            remedy: name == nil ? "pass --release" : "check that it has corosync 3, and the agents of your resources",
            details: unfit.flatMap(\.obstacles).map(\.summary)
        ).omitting(Self.unknownRelease)
        // A site's own agents are in no release, so the one with the longest list can speak for all.
        let richest = releases.max { $0.agents?.names.count ?? 0 < $1.agents?.names.count ?? 0 }
        let own = richest.map(agents)?.filter { $0.remedy == SystemRelease.saveAgents } ?? []
        return [finding] + own.map { $0.about(Self.agentsSubject) }
    }

    private func obstacles(on release: SystemRelease) -> [Finding] {
        fitness(for: release).filter { $0.severity == .critical }
    }

    private func oldCorosync(in release: SystemRelease) -> Finding? {
        guard release.corosync < 3, route != .newCluster, route != .unconverted else { return nil }
        return Self.lackOfCorosync3(in: release)
    }

    private static func lackOfCorosync3(in release: SystemRelease) -> Finding {
        let summary = "\(release.name) has corosync \(release.corosync), and the converted files need corosync 3"
        return Finding.fail(summary, remedy: Self.laterRelease, about: Self.subject)
    }

    private func fitness(for release: SystemRelease) -> [Finding] {
        var findings = oldCorosync(in: release).map { [$0] } ?? []
        findings += agents(on: release).map { $0.about(Self.agentsSubject) }
        let xfs = primitives.filter { $0.fileSystem == "xfs" || xfsMounts.contains($0.id) }
        if !route.isRolling, !xfs.isEmpty, let remedy = release.dropped[.oldXFS] {
            let summary = "\(release.name) does not support \(Phrase.shortList(xfs.map(\.label)))"
            findings.append(.fail(summary, remedy: remedy, about: Self.agentsSubject))
        }
        if route == .converted, release.precedesPacemaker21,
            let drbd = primitives.first(where: { $0.agent == Self.drbdAgent })
        {
            let summary = "\(release.name) has Pacemaker \(release.pacemaker), and \(drbd.id) needs 2.1"
            findings.append(.fail(summary, remedy: Self.laterRelease, about: Self.subject))
        }
        return findings
    }

    private func agents(on release: SystemRelease) -> [Finding] {
        guard route == .converted else { return release.findings(forAgentsOf: primitives) }
        // The conversion brings its own agents, and has its own tasks for init scripts and DRBD.
        let needed = primitives.filter { resource in
            if resource.standard == "service" { return !release.runsInitScripts }
            let covered: [String] = ["stonith:fence_confirm", Self.drbdAgent]
            return !resource.agent.hasPrefix("ocf:rgmanager:") && !covered.contains(resource.agent)
        }
        var findings = release.findings(forAgentsOf: needed)
        if release.findings(forAgentsOf: needed.filter(\.isFenceDevice))[0].severity == .critical {
            findings[0].remedy = "change the CIB, or name the new fence devices with --fencing"
        }
        return findings
    }

    /// What a default installation lacks.
    private func preparations(on release: SystemRelease) -> [Finding] {
        func has(_ types: Substring...) -> Bool { primitives.contains { types.contains($0.type) } }
        var findings: [Finding] = []
        func add(_ trait: SystemRelease.Trait, if applies: Bool, _ fact: String, remedy: String) {
            guard applies, release.traits.contains(trait) else { return }
            findings.append(.warn("\(release.name) \(fact)", remedy: remedy, about: Self.subject))
        }
        let hasScripts = has("wrapper") || primitives.contains { $0.standard == "service" || $0.standard == "lsb" }
        add(
            .lacksDRBD,
            if: has("drbd"),
            "does not ship DRBD",
            remedy: "get its kernel module and tools from LINBIT or ELRepo before you begin"
        )
        add(
            .devicesFile,
            if: hasVolumes || has("LVM-activate", "LVM"),
            "hides from LVM each disk that was absent during the installation",
            remedy: "run `lvmdevices --adddev DISK` for each shared physical volume on each new system"
        )
        add(
            .enforcesSELinux,
            if: has("Filesystem") && (hasScripts || has("apache", "mysql", "pgsql", "VirtualDomain")),
            "enforces SELinux, which keeps a server from data without the right labels",
            remedy: "add context= to the shared data's mount options, or defcontext= if NFS exports it, "
                + "unless the old nodes enforce SELinux too"
        )
        add(
            .lacksInitScripts,
            if: hasScripts,
            "has neither /etc/init.d nor its file `functions` by default",
            remedy: "install chkconfig and initscripts before you copy a script there"
        )
        return findings
    }
}
