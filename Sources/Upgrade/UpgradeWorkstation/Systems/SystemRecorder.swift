import LinuxRuntime
import Reporting
import UpgradeAgent
import UpgradeDriver

/// Takes the records of the old nodes, writes the scripts from them, and compares the new systems with them.
struct SystemRecorder: SystemRecords {
    /// Both ways to one node.
    struct Access: Sendable {
        var shell: NodeShell
        var stream: NodeStream
    }

    /// For a node's /etc. Only the workstation's free space limits the services' files.
    struct Limits: Sendable {
        var bytes = 256 << 20
        var entries = 50_000

        /// The files may have grown since the survey, and each has headers and padding.
        var archive: Int { 2 * bytes + 2048 * entries }
    }

    struct Comparison: Decodable {
        /// For each requirement.
        var lacks: [[String]]
        /// For each requirement, the commands that meet it; empty if that is left to prepare.sh or to an editor.
        var repairs: [[String]]
        /// The trees that prepare.sh has put there.
        var restored: [String]
    }

    /// For a survey, and for the transfer of a small archive.
    static let seconds = 300
    private static let comparisonSeconds = 30

    let plan: UpgradePlan
    var store: RecordStore
    let services: [RecordedService]
    let access: (_ node: String) -> Access
    var limits = Limits()
    var accepted: Waivers = []

    var mounts: [String] { Set(services.flatMap(\.mounts)).sorted() }

    /// For a transfer of `trees` over a slow line.
    static func seconds(for trees: some Sequence<SystemSurvey.Tree>) -> Int {
        let bytesPerSecond = 1 << 19
        return trees.reduce(seconds) { min($0 + $1.size / bytesPerSecond, Int(Int32.max)) }
    }

    func directory(of node: String) -> String { store.directory(of: node) }

    // MARK: The old systems

    func take(of nodes: [String], owners: [String: String]) throws -> [String: String] {
        var records = try store.records(of: plan.order)
        // The order of the owners must survive a step of the clock.
        let time = max(Double(WallClock.now()) / 1e9, (records.values.flatMap(\.ranAt.values).max() ?? 0) + 1)
        let jobs = nodes.map { job(for: $0, earlier: records[$0] ?? SystemRecord(), owners: owners, at: time) }
        var failures: [String: String] = [:]
        for (node, result) in zip(nodes, Parallel.run(jobs)) {
            do { records[node] = try result.get() } catch {
                failures[node] = (error as? DriverFinding)?.text ?? "\(error)"
            }
            guard failures[node] == nil, let missing = records[node]?.survey.missing, !missing.isEmpty else { continue }
            failures[node] = "\(Phrase.shortList(missing)) cannot be saved under such a name".visible
        }
        var logins = RecordedLogins(in: store)
        for node in plan.nodes {
            let script = PreparationScript(for: node, in: plan, services: services, records: records)
            let own = try logins.of(script.needs, on: node.name).values.compactMap(\.first)
            try store.save(script, of: node.name, records: records, logins: own)
        }
        return failures
    }

    func omissions(of node: String) throws -> [String]? {
        try store.records(of: [node])[node]?.survey.omissions.map(\.visible)
    }

    func filesLeftBehind() throws -> [String] {
        let states = plan.order.compactMap { node in store.finalState(of: node).map { (node: node, state: $0) } }
        let present = Dictionary(states.map { ($0.node, Set($0.state.present)) }) { first, _ in first }
        let sentences = try unrestoredFiles().sentences(in: store, present: present)
        let outdated = states.filter { !$0.state.hasRunSiteScript }.map(\.node)
        guard !outdated.isEmpty else { return sentences }
        let fact = "the latest version of \(store.siteScript.path) has not run on \(Phrase.list(outdated))"
        return sentences + ["\(fact): make its changes there too".visible]
    }

    func unrestoredFiles() throws -> UnrestoredFiles {
        UnrestoredFiles(of: services, order: plan.order, records: try store.records(of: plan.order))
    }

    /// An archive is fetched only if its files have changed.
    private func job(for node: String, earlier: SystemRecord, owners: [String: String], at time: Double)
        -> @Sendable () -> Result<SystemRecord, any Error>
    {
        let running = Set(owners.filter { $0.value == node }.keys)
        let general = ["bytes=\(limits.bytes)", "entries=\(limits.entries)"] + mounts.map { "skip=\($0)" }
        let request = services.filter { $0.nodes.contains(node) }.flatMap {
            $0.arguments(isRunning: running.contains($0.name), earlier: earlier.survey.services[$0.name])
        }
        return { [store, limits, access = access(node)] in
            func fetch(_ name: String, _ arguments: [String], isCurrent: Bool, limit: Int, seconds: Int) throws {
                guard !arguments.isEmpty, !isCurrent || !store.has(name, of: node) else { return }
                let script = RecordProgram.oldFiles.script(general + ["seconds=\(seconds)"] + arguments)
                try store.replaceArchive(name, of: node) {
                    try access.stream.run(script, limit: limit, seconds: seconds, receive: $0)
                }
            }
            return Result {
                let survey: SystemSurvey = try RecordProgram.oldSurvey.ask(
                    general + request,
                    over: access.shell,
                    waiting: Self.seconds,
                    text: "the survey of the services' files"
                )
                let etc = (["/etc"] + survey.leftBehind).map { "tree=\($0)" } + survey.oversized.map { "skip=\($0)" }
                try fetch(
                    RecordStore.etcArchive,
                    etc,
                    isCurrent: survey.etcVersion == earlier.survey.etcVersion,
                    limit: limits.archive,
                    seconds: Self.seconds
                )
                let trees = survey.trees.map { "tree=\($0.path)" }.sorted()
                try fetch(
                    RecordStore.filesArchive,
                    trees.isEmpty ? [] : trees + ["whole=yes"],
                    isCurrent: survey.trees == earlier.survey.trees,
                    limit: .max,
                    seconds: Self.seconds(for: survey.trees)
                )
                var record = earlier
                record.update(with: survey, running: running, at: time)
                try store.save(record, of: node)
                return record
            }
        }
    }

    // MARK: The new systems

    func lacks(of node: String, for names: [String]?) throws -> [SystemLack] {
        let records = try store.records(of: plan.order)
        let all = self.needs(of: node, for: nil, in: records)
        let needs = all.filter { names?.contains($0.service.name) != false }
        var recorded = RecordedLogins(in: store)
        let logins = try recorded.of(all, on: node)
        var questions = needs.flatMap { need in
            let firewall = firewallRequirement(of: need.service, on: node, records[node]?.survey.firewall)
            let fields = need.accounts.sorted().compactMap { name in
                logins[name].map { SystemSurvey.Requirement(kind: .login, subject: name, names: $0.map(\.summary)) }
            }
            return (need.requirements + firewall + fields).map { (service: need.service.name, need: $0) }
        }
        // The remedy is a fresh copy of the node's directory.
        try store.shareSiteScript(with: node)
        questions += try store.siteScript.requirements().map { (service: "all services", need: $0) }
        let unknown = needs.filter(\.surveys.isEmpty).map {
            SystemLack(of: $0.service.name, "no node has a record", remedy: "prepare the system by hand")
        }
        guard !questions.isEmpty else { return unknown }
        let answers = try compare(node, with: questions.map(\.need))
        return unknown
            + zip(questions, zip(answers.lacks, answers.repairs)).flatMap { question, answer in
                answer.0.map { SystemLack(of: question.service, $0, remedy: question.need.remedy, commands: answer.1) }
            }
    }

    func updateFiles(on node: String, for names: [String]?) throws -> FileUpdate {
        let records = try store.records(of: plan.order)
        let needs = needs(of: node, for: names, in: records)
        let restored = needs.allSatisfy(\.copies.isEmpty) ? [] : Set(try compare(node, with: []).restored)
        let copies = needs.flatMap(\.copies).filter { restored.contains($0.tree.path) }
        // No service runs on a node that joins.
        let files = names == nil ? [] : needs.map { localFiles(of: $0.service, in: records) }
        var update = FileUpdate()
        for (source, copies) in Dictionary(grouping: copies, by: \.source) {
            guard let survey = records[source]?.survey else { continue }
            // Services that move together may come from different nodes.
            let local = files.filter { $0.summary.lastOwner?.host.node == source }
            let lists = [
                "shared": mounts, "common": files.flatMap(\.common).map(\.path), "written": local.flatMap(\.written),
            ]
            let options = ["--stock=\(survey.stockList)"] + lists.map { "--\($0)=\($1.joined(separator: "\n"))" }
            let arguments = ["update"] + copies.map(\.tree.path) + options + (survey.hasBashAsShell ? ["--bash"] : [])
            update.add(
                try access(node).stream.update(
                    by: RecordProgram.newFiles.script(arguments),
                    input: "\(store.directory(of: source))/\(RecordStore.filesArchive)",
                    seconds: Self.seconds(for: survey.trees)
                )
            )
        }
        return update
    }

    // MARK: The moves

    func localFiles(of name: String) throws -> LocalFileSummary? { try localFiles(named: name)?.summary }

    func copyFiles(of name: String, from giver: FileHolder, to receiver: FileHost, isLast: Bool) throws -> FileUpdate {
        guard let files = try localFiles(named: name) else { return FileUpdate() }
        let copy = FileCopy(files: files, store: store, access: access)
        guard !giver.isSaved else { return try copy.unpack(from: giver.host, on: receiver) }
        return try copy.run(from: giver, to: receiver, isLast: isLast)
    }

    func copyRecordedFiles(of name: String, from giver: FileHost, to receiver: FileHost) throws -> FileUpdate {
        let trees = try store.records(of: [giver.node])[giver.node]?.survey.services[name]?.trees ?? []
        guard !trees.isEmpty, let files = try localFiles(named: name) else { return FileUpdate() }
        return try FileCopy(files: files, store: store, access: access).restore(from: giver, on: receiver)
    }

    func saveFiles(of name: String, from giver: FileHost) throws {
        guard let files = try localFiles(named: name) else { return }
        try FileCopy(files: files, store: store, access: access).pack(from: giver)
    }

    func restFiles(of name: String, on host: FileHost, hasLeftSide: Bool) throws -> FileUpdate {
        guard let files = try localFiles(named: name) else { return FileUpdate() }
        return try FileCopy(files: files, store: store, access: access).rest(on: host, hasLeftSide: hasLeftSide)
    }

    private func localFiles(named name: String) throws -> LocalFiles? {
        guard let service = services.first(where: { $0.name == name }) else { return nil }
        let files = localFiles(of: service, in: try store.records(of: plan.order))
        return files.isEmpty ? nil : files
    }

    private func localFiles(of service: RecordedService, in records: [String: SystemRecord]) -> LocalFiles {
        LocalFiles(of: service, among: services, records: records, accepted: accepted)
    }

    private func needs(of node: String, for names: [String]?, in records: [String: SystemRecord]) -> [NodeNeeds] {
        services.filter { $0.nodes.contains(node) && names?.contains($0.name) != false }.map {
            NodeNeeds(of: $0, on: node, records: records)
        }
    }

    func compare(_ node: String, with requirements: [SystemSurvey.Requirement]) throws -> Comparison {
        let comparison: Comparison = try RecordProgram.newSurvey.ask(
            requirements.map { try JSON.line($0) },
            over: access(node).shell,
            waiting: Self.comparisonSeconds,
            text: "the comparison with the record"
        )
        guard [comparison.lacks, comparison.repairs].allSatisfy({ $0.count == requirements.count }) else {
            throw DriverFinding(.stepFailed, "its answer is incomplete")
        }
        return comparison
    }
}
