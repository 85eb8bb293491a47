/// What one new system needs for one service: the record of its own old system, and that of the service's last owner,
/// which alone shows what the service has open.
struct NodeNeeds {
    /// A tree, and the node whose archive has it.
    struct Copy {
        var tree: SystemSurvey.Tree
        var source: String
    }

    /// Every system has these, with ids of its own.
    private static let standardAccounts = Set(
        """
        root bin daemon sys adm lp sync shutdown halt mail news uucp operator games gopher man nobody nogroup \
        nfsnobody tty disk mem kmem wheel sudo lock utmp shadow sshd dbus messagebus staff backup list proxy
        """.split(separator: " ").map(String.init)
    )

    let service: RecordedService
    /// The owner's comes first. Empty if no node has a record.
    let surveys: [SystemSurvey.Service]
    /// The old nodes that have run the service, the latest first.
    let owners: [String]
    private(set) var copies: [Copy] = []
    /// The trees of which the node keeps a version that no owner has had.
    private(set) var deviations: [String] = []
    /// The queues, which a second node would work off again. They move with the service.
    private(set) var queues: [Copy] = []

    init(of service: RecordedService, on node: String, records: [String: SystemRecord]) {
        self.service = service
        let known = ([node] + service.nodes).filter { records[$0]?.survey.services[service.name] != nil }
        func lastRun(on node: String) -> Double { records[node]?.ranAt[service.name] ?? 0 }
        let owner = known.max { lastRun(on: $0) < lastRun(on: $1) } ?? node
        let own = records[node]?.survey.services[service.name]
        let latest = owner == node ? nil : records[owner]?.survey.services[service.name]
        surveys = [latest, own].compactMap(\.self)
        owners = service.nodes.filter { lastRun(on: $0) > 0 }.sorted { lastRun(on: $0) > lastRun(on: $1) }

        var chosen: [String: Copy] = [:]
        for tree in own?.trees ?? [] { chosen[tree.path] = Copy(tree: tree, source: node) }
        for tree in latest?.trees ?? [] {
            let versions = [tree.edition] + records.values.flatMap { $0.history[tree.path] ?? [] }
            // A node that has run the service is among the owners, but may have settings that are only its own.
            let isOwn = chosen[tree.path].map { copy in
                versions.count { $0 == copy.tree.edition }
                    <= (records[node]?.history[tree.path]?.contains(copy.tree.edition) == true ? 1 : 0)
            }
            if isOwn == true, !tree.isState, !service.isQueue(tree.path) {
                deviations.append(tree.path)
            } else {
                chosen[tree.path] = Copy(tree: tree, source: owner)
            }
        }
        for (path, copy) in chosen.sorted(by: { $0.key < $1.key }) {
            guard !Self.parents(of: path).contains(where: { chosen[$0] != nil }) else { continue }
            if service.isQueue(path) {
                queues.append(copy)
            } else {
                copies.append(copy)
            }
        }
    }

    /// Without the owners of the shared files, any of the service's ids may be among them.
    var hasUnknownOwners: Bool { !service.mounts.isEmpty && surveys.allSatisfy(\.ownerFacts.isEmpty) }

    /// The local users that the script creates.
    var accounts: Set<String> {
        Set(
            surveys.flatMap(\.users).filter { $0.isLocal && $0.id != 0 && !Self.isStandard(account: $0.name) }.map(
                \.name
            )
        )
    }

    var requirements: [SystemSurvey.Requirement] {
        var all = service.fenceAgents.map { SystemSurvey.Requirement(kind: .agent, subject: $0) }
        guard let survey = surveys.first else { return all }
        for user in survey.users {
            guard let file = user.sharedFile else { continue }
            all.append(.init(kind: .user, subject: file, names: PackageNames.accounts(for: user.name), id: user.id))
        }
        for group in survey.groups where group.givesAccess {
            guard let file = group.sharedFile else { continue }
            all.append(.init(kind: .group, subject: file, names: PackageNames.accounts(for: group.name), id: group.id))
            all.append(.init(kind: .members, subject: group.name, names: group.members))
        }
        return all + survey.requirements.filter { !service.isQueue($0.subject) }
    }

    static func isStandard(account: String) -> Bool { standardAccounts.contains(account) }

    static func parents(of path: String) -> [String] {
        path.indices.dropFirst().filter { path[$0] == "/" }.map { String(path[..<$0]) }
    }
}
