import ClusterServices
import Configuration
import PacemakerPreflight
import PreflightKit
import RelayConfiguration
import Reporting
import TotemWire
import UpgradeModel

/// The checks of an upgrade that keeps corosync.conf, as the method `rolling` does. They need that file,
/// the CIB, or both.
package struct RollingCheck: Sendable {
    private static let subject = RelayFiles.Subject.oldRing.rawValue

    private let ring: OldRing
    private let cib: PacemakerCIB?
    private let first: String?
    /// corosync.conf as the nodes' own daemon reads it; nil without that file.
    private let conf: CorosyncConf?
    /// The Pacemaker of upgraded nodes, as far as it is known.
    package var target = PacemakerTarget()
    /// The value of `--release`.
    package var release: String?
    /// False if the administrator says that the cluster has none.
    package var hasPacemaker = true

    /// `first` is the node that is to be upgraded first, by default the one with the highest id.
    package init(_ ring: OldRing, cib: PacemakerCIB?, first: String? = nil) throws(ConfigurationError) {
        self.ring = ring
        self.cib = cib
        self.first = first
        if let text = ring.text, let file = ring.conf?.file.file {
            conf = try CorosyncConf(
                tolerating: text,
                file: file,
                generation: ring.isReadByCorosync3 ? .corosync3 : .corosync2,
                knownIDs: cib?.idsByName ?? [:]
            )
        } else {
            conf = nil
        }
        if let first, let place = conf?.file ?? cib?.place, !nodes.contains(where: { $0.name == first }) {
            let remedy = "pass --first with a name that `crm_node -l` shows"
            throw ConfigurationError(place, "has no node named \(first)", remedy: remedy)
        }
    }

    package func check() -> UpgradeReport {
        if let refusal = Corosync1.refusal(of: ring.conf, cib: cib) {
            return Corosync1.report(of: refusal, cib: cib, release: release)
        }
        let quorum = schedule
        let own = (ring.finding.map { [$0] } ?? []) + files + (crossing.map { [$0] } ?? [])
        return UpgradeReport(results: own + pacemakerFindings(quorum) + (quorum?.findings ?? []))
    }

    /// Whether `text`, the file for upgraded nodes, leaves the ring as it is.
    func finding(onNewFile text: String, path: String) -> Finding {
        let new = try? CorosyncConf(tolerating: text, file: path, generation: .corosync3, knownIDs: [:])
        let subject = RelayFiles.Subject.newRing.rawValue
        guard let new, new.ringSettings == conf?.ringSettings else {
            return Finding.fail(
                ConfigurationPlace(file: path),
                "changes the ring's settings, so a node with this file might not rejoin",
                remedy: "the cluster uses knet, so keep the old file on upgraded nodes"
            ).about(subject)
        }
        return .ok("has the settings of the old file", about: subject)
    }

    /// corosync.conf, if it has all nodes and their votes.
    private var completeConf: CorosyncConf? {
        // No engine of ours joins this ring, so their limits do not matter.
        conf.flatMap { $0.unreadMembership.isEmpty && !$0.nodes.isEmpty ? $0 : nil }
    }

    /// By id.
    private var nodes: [PacemakerUpgrade.Member] {
        let listed = completeConf?.nodes(namedBy: cib).map {
            PacemakerUpgrade.Member(id: $0.id, name: $0.pacemakerName, place: $0.place)
        }
        let known = cib?.nodes.map { PacemakerUpgrade.Member(id: $0.id, name: $0.name, place: $0.place) }
        return (listed ?? known ?? []).sorted { $0.id < $1.id }
    }

    private var schedule: UpgradeSchedule? {
        completeConf.map { UpgradeSchedule(of: $0.nodes(namedBy: cib), old: $0, new: nil, cib: cib, first: first) }
    }

    private var files: [Finding] {
        let refusals = ConfigurationError(ring.isReadByCorosync3 ? conf?.refusals ?? [] : ring.refusals)?.all ?? []
        guard !refusals.isEmpty else { return [file] }
        return refusals.map { $0.finding.about(Self.subject) } + (completeConf == nil ? [file] : [])
    }

    private var file: Finding {
        let unchecked = "not checked: the transport, the quorum settings and the nodelist"
        guard let conf else {
            return Finding(.notice, about: Self.subject, unchecked, remedy: "pass corosync.conf with --old")
                .omitting(.unchecked("corosync.conf"))
        }
        guard completeConf != nil else {
            let errors = conf.unreadMembership
            return Finding(
                .warning,
                about: Self.subject,
                at: conf.file,
                "\(unchecked), because \(errors.isEmpty ? "it lists no nodes" : "it cannot be read completely")",
                remedy: "run `ringbridge upgrade plan`, which asks the nodes",
                details: errors.map(\.finding.sentence)
            ).omitting(.unchecked("the quorum"))
        }
        // corosync 2 puts up with some of these, such as an unknown transport, but then does something else.
        if conf.generation < .corosync3, !conf.faults.isEmpty {
            let summary = "corosync may not start again with this file"
            let details = conf.faults.map(\.finding.sentence)
            return Finding(.warning, about: Self.subject, at: conf.file, summary, remedy: "fix it", details: details)
                .omitting(.unchecked("whether corosync starts"))
        }
        if let doubt = conf.doubtAboutCipher { return doubt.about(Self.subject) }
        if ring.usesKnet {
            return .ok("uses knet, so it needs neither a conversion nor the relay", about: Self.subject)
        }
        let summary =
            "the ring stays on \(conf.transport.rawValue), so the new systems need the same major version of corosync, "
            + "built with that transport"
        let remedy = "to change to knet, run `ringbridge convert`, and pass its result with --new"
        return Finding(.notice, about: Self.subject, summary, remedy: conf.transport == .knet ? nil : remedy)
    }

    /// Whether old and upgraded nodes can share a ring; nil if another finding says that this is unknown.
    private var crossing: Finding? {
        let subject = TargetChecks.subject
        guard let release else {
            return Finding(.notice, about: subject, "not checked: the new systems' release", remedy: "pass --release")
                .omitting(TargetChecks.unknownRelease)
        }
        guard let system = SystemRelease(named: release) else {
            return cib == nil ? TargetChecks.unlisted(release) : nil
        }
        guard let major = ring.major?.rawValue else { return nil }
        let summary = "\(release) has corosync \(system.corosync)"
        if system.corosync == major {
            return .ok(summary + (cib == nil ? "" : " and Pacemaker \(system.pacemaker)"), about: subject)
        }
        guard system.corosync > major else {
            let remedy = "choose a later --release, or schedule downtime"
            return .fail("\(summary), which cannot share a ring with corosync \(major)", remedy: remedy, about: subject)
        }
        return Finding.warn(
            "\(summary), so the upgrade needs the relay, whose files were not checked",
            remedy: "run `ringbridge convert`, and pass both files with --old and --new",
            about: subject
        ).omitting(.unchecked("the relay's files"))
    }

    private func pacemakerFindings(_ schedule: UpgradeSchedule?) -> [Finding] {
        guard let cib else { return [hasPacemaker ? PacemakerUpgrade.missingCIB : PacemakerUpgrade.absence] }
        let nodes = nodes
        let unplanned = nodes.filter { $0.name == first } + nodes.reversed().filter { $0.name != first }
        let order = schedule?.steps.map { nodes[$0.node] } ?? unplanned
        var upgrade = PacemakerUpgrade(cib: cib, members: order, clusterName: conf?.clusterName, target: target)
        upgrade.isTwoNode = conf?.quorumOptions.twoNode == true
        // Without a nodelist, the names would be compared with themselves.
        var findings = upgrade.findings().filter { schedule != nil || $0.section != .names }
        if nodes.isEmpty {
            let summary = "the CIB has no cluster nodes with numeric ids, so most of it was not checked"
            let remedy = "pass the output of `cibadmin --query` from the running cluster"
            findings.append(
                Finding.fail(cib.place, summary, remedy: remedy).about(PacemakerUpgrade.Subject.cib.rawValue)
            )
        }
        return findings + (release.map { TargetChecks(cib, route: .unconverted).findings(aboutName: $0) } ?? [])
    }
}

extension CorosyncConf {
    var doubtAboutCipher: Finding? {
        counterCipher.map {
            Finding.warn(
                $0.place,
                "not checked: whether corosync starts with \($0.line), which it refuses before 3.2",
                remedy: "run `corosync -t` with this file on an old and a new system"
            ).omitting(.unchecked("the cipher"))
        }
    }

    /// The lines that decide whether two nodes form one ring, whatever their order.
    fileprivate var ringSettings: [String] {
        func lines(of section: CorosyncSection) -> [String] {
            let effective = Dictionary(section.entries.map { ($0.key, $0.line) }) { _, last in last }
            return (effective.values + section.sections.map { "\($0.name) \(lines(of: $0))" }).sorted()
        }
        return root.sections.filter { ["totem", "nodelist", "quorum"].contains($0.name) }
            .flatMap { section in lines(of: section).map { "\(section.name).\($0)" } }.sorted()
    }
}
