/// A release of a distribution, and what it ships.
package struct SystemRelease: Sendable, Equatable {
    package enum Family: String, Sendable {
        case rhel = "RHEL"
        case sles = "SLES"
        case debian = "Debian"
        case ubuntu = "Ubuntu"

        /// From `ID` of os-release.
        init?(id: Substring) {
            switch id {
            case "rhel", "centos", "almalinux", "rocky", "ol": self = .rhel
            case "sles", "sles_sap": self = .sles
            case "debian": self = .debian
            case "ubuntu": self = .ubuntu
            default: return nil
            }
        }
    }

    /// Something that a resource can depend on.
    enum Feature: Hashable {
        case agent(String)
        case standard(Substring)
        case fileSystem(String)
        /// Its fence agents are `stonith:external/*`, and plug-ins such as `stonith:ssh`.
        case clusterGlue
        /// The only format of XFS that the kernels of cman's time can mount.
        case oldXFS
    }

    /// What sets a default installation apart, for a cluster that comes from cman.
    enum Trait {
        case optionalFSID, enforcesSELinux, devicesFile, lacksInitScripts, lacksDRBD
    }

    /// glibc 2.28 changed the sort order of most locales.
    private static let firstWithNewCollation = [2, 28]

    package let family: Family
    let version: [Int]
    /// The minor release of RHEL or SLES, if its name had one.
    private(set) var minor: Int?
    package let codename: String?
    /// The major version.
    package let corosync: Int
    /// The series.
    package let pacemaker: String
    let glibc: [Int]
    /// The default major version; nil where there is none.
    let postgreSQL: String?
    /// The agents that it ships; nil if no list could be confirmed.
    let agents: AgentList?
    /// Outside that list, the agents that it is known to lack.
    let droppedAgents: Set<String>
    /// The features that the release lacks, each with its remedy.
    let dropped: [Feature: String]
    let traits: Set<Trait>

    init(
        _ family: Family,
        _ version: [Int],
        _ codename: String? = nil,
        corosync: Int,
        pacemaker: String,
        glibc: [Int],
        postgreSQL: String? = nil,
        agents: AgentList? = nil,
        droppedAgents: Set<String> = [],
        dropped: [Feature: String] = [:],
        traits: Set<Trait> = []
    ) {
        self.family = family
        self.version = version
        self.codename = codename
        self.corosync = corosync
        self.pacemaker = pacemaker
        self.glibc = glibc
        self.postgreSQL = postgreSQL
        self.agents = agents
        self.droppedAgents = droppedAgents
        self.dropped = dropped
        self.traits = traits
    }

    /// The row for `ID-VERSION_ID`. Without a minor version, that of the latest one.
    package init?(named text: String) {
        guard let name = ReleaseName(text), let family = Family(id: name.id) else { return nil }
        let rows = Self.table.filter { $0.family == family && $0.version.first == name.version.first }
        let row = rows.last { row in
            // Ubuntu's interim releases are not in the table.
            let isIncluded = family == .ubuntu ? name.version == row.version : !name.version.precedes(row.version)
            return name.version.count == 1 || isIncluded
        }
        guard let row else { return nil }
        self = row
        if family == .rhel || family == .sles { minor = name.version.dropFirst().first }
    }

    package var name: String { "\(family.rawValue) \(version[0])\(family == .ubuntu ? ".04" : "")" }

    package var runsInitScripts: Bool { dropped[.standard("service")] == nil }
    package var hasOptionalFSID: Bool { traits.contains(.optionalFSID) }
    /// Version 2.1 has added non-critical resources, and the role Promoted.
    package var precedesPacemaker21: Bool { ["1.1", "2.0"].contains(pacemaker) }

    package static func hasOldCollation(glibc: [Int]) -> Bool {
        !glibc.isEmpty && glibc.precedes(firstWithNewCollation)
    }

    /// Whether it is known to sort text differently from a system with that version.
    package func sortsDifferently(fromGlibc other: [Int]) -> Bool {
        !other.isEmpty && Self.hasOldCollation(glibc: other) != Self.hasOldCollation(glibc: glibc)
    }

    /// The major version of corosync that every release with this Pacemaker has; nil if they differ.
    package static func corosync(withPacemaker version: PacemakerVersion) -> Int? {
        let majors = Set(table.filter { PacemakerVersion($0.pacemaker)?.major == version.major }.map(\.corosync))
        return majors.count == 1 ? majors.first : nil
    }
}

/// `ID-VERSION_ID` of os-release, as `--release` takes it.
package struct ReleaseName {
    package let id: Substring
    let version: [Int]

    package init?(_ text: String) {
        guard let dash = text.lastIndex(of: "-") else { return nil }
        let parts = text[dash...].dropFirst().split(separator: ".", omittingEmptySubsequences: false)
        id = text[..<dash]
        version = parts.compactMap { $0.allSatisfy(\.isNumber) ? Int($0) : nil }
        let isID = id.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber || "._-".contains($0)) }
        guard isID, id.first?.isLetter == true, version.count == parts.count else { return nil }
    }

    /// Why no system can have this release; nil if one can.
    package static func error(in text: String) -> String? {
        // Debian testing has no VERSION_ID.
        guard text != "debian" else { return nil }
        let form = "write ID-VERSION_ID of the new /etc/os-release"
        guard let name = ReleaseName(text) else {
            let row = SystemRelease.table.first { $0.codename.map(text.lowercased().hasSuffix) == true }
            let example = row.map { $0.name.lowercased().replacing(" ", with: "-") } ?? "rhel-9 or sles-15.7"
            return "\(form), such as \(example)"
        }
        return name.id == "debian" && name.version.count > 1 ? "\(form), which is debian-\(name.version[0])" : nil
    }
}

extension [Int] {
    fileprivate func precedes(_ other: [Int]) -> Bool { lexicographicallyPrecedes(other) }
}
