import Reporting

/// What the services need of an old node, as Scripts/old_survey.py prints it. It has names, but no file's content.
struct SystemSurvey: Codable, Sendable {
    /// A file, a link, or a directory with all that it holds.
    struct Tree: Codable, Sendable, Hashable {
        var path: String
        var version: String
        /// Nil if it has no log.
        var versionWithoutLogs: String?
        /// Whether the service writes more than logs to it.
        var isState: Bool

        /// Equal on two nodes that differ only in their logs.
        var edition: String { versionWithoutLogs ?? version }
        /// In bytes.
        var size: Int { min(Int(version.prefix { $0 != "-" }) ?? 0, 1 << 50) }
    }

    /// A directory or a file that is needed without its content.
    struct Place: Codable, Sendable {
        var path: String
        var isFile: Bool
        var mode: UInt16
        var user: String
        var group: String
    }

    struct User: Codable, Sendable {
        var name: String
        var id: UInt32
        var group: String
        var home: String
        var shell: String
        var isLocal: Bool
        /// One on the shared storage that has the id.
        var sharedFile: String?
    }

    struct Group: Codable, Sendable {
        var name: String
        var id: UInt32
        var members: [String]
        var isLocal: Bool
        /// Whether a member needs it for a shared file.
        var givesAccess: Bool
        var sharedFile: String?
    }

    /// Something that no sound system can lack. Scripts/new_survey.py looks for it.
    struct Requirement: Codable, Sendable {
        enum Kind: String, Codable, Sendable {
            case user, group, members, file, input, host, passwords, secret, storage, agent, firewall, login, site
            /// A file that is left to the administrator: the site's own, or one of which each system has a version.
            case added, edited
        }

        var kind: Kind
        var subject: String
        /// The file that names the subject.
        var source: String?
        /// Whether that is on the shared storage, and so names it on every system.
        var isSourceShared: Bool?
        var names: [String]?
        var id: UInt32?
        var digest: String?
        /// Seconds since 1970.
        var modified: Int?
        /// `modified`, once two surveys have seen different contents.
        var changed: Int?

        /// prepare.sh neither undoes an edit, nor touches an account that every system has.
        var remedy: String {
            if [.user, .group].contains(kind), names?.contains(where: NodeNeeds.isStandard) == true {
                return "give these files another owner on the old side, if the service needs them"
            }
            if kind == .firewall { return "enable firewalld or ufw, and run prepare.sh again" }
            if [.login, .site].contains(kind) { return "copy the node's directory again, and run its prepare.sh" }
            return [.secret, .storage].contains(kind)
                ? "compare it with the record's files.tar" : "run a fresh copy of prepare.sh, or fix that by hand"
        }
    }

    struct Service: Codable, Sendable {
        var trees: [Tree] = []
        var places: [Place] = []
        var users: [User] = []
        var groups: [Group] = []
        /// By name, whether the package has a daemon of the service.
        var packages: [String: Bool] = [:]
        /// The paths of the packaged programs that its files name, and the names of those that ran.
        var programs: [String] = []
        var servers: [String] = []
        var locales: [String] = []
        var requirements: [Requirement] = []
        /// The site's files that concern it, and are not restored. Nil in a record of release 0.5.0.
        var leftBehind: [String]?
        /// For each limit at which its survey has stopped, what may be missing. Nil in a record of version 1.0.0.
        var cuts: [String]?
        /// Whether its trees have more than settings and programs. These three are nil in a record of version 1.1.0.
        var hasData: Bool?
        /// The files that it has open for writing, and the absent ones that its files name.
        var written: [String]?
        var expected: [String]?
        /// The data in /tmp that it has open for writing, or that its files name. Nil in a record of version 1.1.0.
        var temporary: [String]?
        /// What only the running service shows. The next survey of the node gets these back.
        var processFacts: [String] = []
        var ownerFacts: [String] = []
    }

    /// As Scripts/old_firewall.py prints it.
    struct Firewall: Codable, Sendable {
        /// The lines of `iptables-save` and `ip route`; nil if they are unknown, or not needed.
        struct Family: Codable, Sendable {
            var rules: [String]?
            var routes: [String]?
        }

        var ipv4: Family
        var ipv6: Family
        /// Those that the site has fixed, by their variable in /etc/sysconfig/nfs.
        var nfsPorts: [String: UInt16] = [:]
        /// Whether hosts.deny or hosts.allow refuses anybody.
        var hasWrappers = false
    }

    /// Linux limits one argument to 128 KiB.
    private static let stockLimit = 100_000

    var services: [String: Service] = [:]
    /// The version of each.
    var packages: [String: String] = [:]
    /// The saved files that are as their packages have installed them.
    var stock: [String] = []
    /// The lines of /etc/hosts.
    var hosts: [[String]] = []
    var hasBashAsShell = false
    /// Nil in a record of version 1.1.0.
    var firewall: Firewall?
    var etcVersion = ""
    /// The files without which /etc fits.
    var oversized: [String] = []
    /// The site's files that mention no service, and are not restored. Nil in a record of release 0.5.0.
    var otherFiles: [String]?
    /// Those of `leftBehind` that no system has by itself. Nil in a record of version 1.1.0.
    var added: [String]?
    /// By path, the reason.
    var leftOut: [String: String] = [:]
    /// Those of `leftOut` that have only rotated logs. Nil in a record of version 1.1.0.
    var logs: [String]?
    /// Those of `leftOut` that are a service's own. Nil in a record of version 1.1.0.
    var missing: [String]?
    /// When the survey began, by the node's clock. Nil in a record of version 1.1.0.
    var start: Int?

    var trees: Set<Tree> { Set(services.values.flatMap(\.trees)) }
    var leftBehind: [String] { Set(services.values.flatMap { $0.leftBehind ?? [] } + (otherFiles ?? [])).sorted() }
    /// What is left out, and may matter to a service.
    var omissions: [String] { Set(leftOut.keys).subtracting(logs ?? []).sorted() }
    /// Each continues a sentence about the survey.
    var cuts: [String] {
        services.flatMap { name, service in (service.cuts ?? []).map { "has stopped at a limit for \(name): \($0)" } }
            .sorted()
    }
    var stockList: String {
        String(decoding: stock.joined(separator: "\n").utf8.prefix(Self.stockLimit), as: UTF8.self)
    }
}

/// systems/NODE/record.json: the latest survey, with what the earlier ones have shown.
struct SystemRecord: Codable, Sendable {
    static let currentVersion = 1
    private static let historyLimit = 20

    var version = currentVersion
    var survey = SystemSurvey()
    /// By service, when it was last seen to run on the node.
    var ranAt: [String: Double] = [:]
    /// Nil in a record of version 1.1.0.
    var takenAt: Double?
    /// By path, the versions that a tree has had while its service ran here.
    var history: [String: [String]] = [:]

    /// A sentence for each limit at which the survey of any node has stopped.
    static func cuts(in records: [String: SystemRecord]) -> [String] {
        var nodes: [String: [String]] = [:]
        for (node, record) in records {
            for cut in record.survey.cuts { nodes[cut, default: []].append(node) }
        }
        return nodes.map { "the survey of \(Phrase.shortList($1.sorted())) \($0)".visible }.sorted()
    }

    mutating func update(with new: SystemSurvey, running: Set<String>, at time: Double) {
        let former = survey.services.values.flatMap(\.requirements).filter { $0.kind == .passwords }
        let passwords = Dictionary(former.map { ($0.subject, $0) }) { first, _ in first }
        let formerCuts = survey.services.compactMapValues(\.cuts)
        survey = new
        takenAt = time
        for (name, service) in new.services {
            // An idle node keeps what the running service has shown, and so also what was missing from that.
            if !running.contains(name) {
                survey.services[name]?.cuts = Set((service.cuts ?? []) + formerCuts[name, default: []]).sorted()
            }
            survey.services[name]?.requirements = service.requirements.map { requirement in
                guard let old = passwords[requirement.subject] else { return requirement }
                var requirement = requirement
                requirement.changed = old.digest == requirement.digest ? old.changed : requirement.modified
                return requirement
            }
            guard running.contains(name) else { continue }
            ranAt[name] = time
            for tree in service.trees where history[tree.path]?.contains(tree.edition) != true {
                history[tree.path] = history[tree.path, default: []].prefix(Self.historyLimit) + [tree.edition]
            }
        }
    }
}
