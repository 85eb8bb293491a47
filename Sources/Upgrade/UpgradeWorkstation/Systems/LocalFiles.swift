import CmanTools
import UpgradeDriver

/// The local files of one service, according to all records. Scripts/file_rules.py decides which of them move.
struct LocalFiles {
    let service: RecordedService
    let trees: [SystemSurvey.Tree]
    let summary: LocalFileSummary
    /// The trees, or their parts, in which another service may have data. That one may run on the receiver.
    let common: [CommonTree]
    /// The files that only this service has open for writing.
    let written: [String]
    /// In the common trees, the other services' open files, and the trees whose disputed files stay behind.
    private let foreign: [String]
    private let abandoned: [String]
    private let expected: [String]
    private let mounts: [String]

    init(
        of service: RecordedService,
        among services: [RecordedService],
        records: [String: SystemRecord],
        accepted: Waivers
    ) {
        func surveys(of service: RecordedService) -> [SystemSurvey.Service] {
            records.values.compactMap { $0.survey.services[service.name] }
        }
        let own = surveys(of: service)
        let trees = own.flatMap(\.trees)
        let expected = Set(own.flatMap { $0.expected ?? [] }).subtracting(trees.map(\.path))
        let neighbours = services.filter { $0.name != service.name && $0.name != RecordedService.fencing }
        let paths = expected.union(trees.map(\.path))
        let ours = Set(own.flatMap { $0.written ?? [] })
        let theirs = Set(neighbours.flatMap(surveys).flatMap { $0.written ?? [] })
        let users = Dictionary(([service] + neighbours).map { ($0.name, surveys(of: $0)) }) { first, _ in first }
        let shared = Self.commonTrees(of: service.name, among: users)
        self.service = service
        self.trees = trees
        self.expected = expected.sorted()
        common = shared.filter { $0.owner(accordingTo: accepted) != service.name }
        written = ours.subtracting(theirs).sorted()
        foreign = Self.those(theirs.subtracting(ours), within: Set(common.map(\.path))).sorted()
        abandoned = common.filter { $0.staysBehind(accordingTo: accepted) }.map(\.path)
        mounts = Set(services.flatMap(\.mounts)).sorted()

        // A setting that has changed between two records may be one that the service writes itself.
        let hasChanged = records.values.contains { record in paths.contains { record.history[$0]?.count ?? 0 > 1 } }
        let hasData = own.contains { $0.hasData ?? $0.trees.contains { !$0.path.hasPrefix("/etc/") } }
        var summary = LocalFileSummary(
            hasData: hasData || hasChanged || !expected.isEmpty || trees.contains(where: \.isState)
        )
        summary.commonTrees = shared
        let runs = records.compactMap { node, record in record.ranAt[service.name].map { (node, record, $0) } }
        if let (node, record, time) = runs.max(by: { $0.2 < $1.2 }) {
            summary.lastOwner = FileHolder(FileHost(node, isNew: false), seenAt: time, recordStart: record.survey.start)
            summary.recordedAt = record.takenAt ?? time
            summary.isRecordFinal = record.takenAt != time
            summary.temporary = record.survey.services[service.name]?.temporary ?? []
            summary.hasData = summary.hasData || !summary.temporary.isEmpty
        }
        self.summary = summary
    }

    var isEmpty: Bool { trees.isEmpty && expected.isEmpty && summary.temporary.isEmpty }

    /// For file_copy.py.
    func arguments(on host: FileHost) -> [String] {
        let paths = Set(trees.map(\.path)).sorted()
        let common = common.map(\.path)
        let queues = (paths + expected).filter { service.isQueue($0) && !common.contains($0) }
        let lists: KeyValuePairs<String, [String]> = [
            "name": [service.name], "system": [host.isNew ? "new" : "old"], "tree": paths, "expected": expected,
            "queue": queues, "common": common, "foreign": foreign, "abandoned": abandoned, "written": written,
            "skip": mounts,
        ]
        return lists.flatMap { key, values in values.map { "\(key)=\($0)" } }
    }

    /// Nil if `update` names no disputed file.
    func dispute(in update: FileUpdate) -> DisputedFiles? {
        let disputed = Set(update.disputed ?? [])
        let disputes = common.map { DisputedFiles(Self.those(disputed, within: [$0.path]).sorted(), in: $0) }
        return disputes.first { !$0.paths.isEmpty }
    }

    /// The highest paths that `service` has in common with another of the `users`, whose surveys are by name.
    private static func commonTrees(of service: String, among users: [String: [SystemSurvey.Service]]) -> [CommonTree] {
        let paths = users.mapValues { Set($0.flatMap { $0.trees.map(\.path) + ($0.expected ?? []) }) }
        let written = users.mapValues { Set($0.flatMap { $0.written ?? [] }) }
        let own = paths[service] ?? []
        let overlaps = paths.filter { $0.key != service }.mapValues {
            Set(those(own, within: $0) + those($0, within: own))
        }
        let all = Set(overlaps.values.joined())
        let copies = Dictionary(grouping: users.values.joined().flatMap(\.trees), by: \.path)
        return all.filter { all.isDisjoint(with: NodeNeeds.parents(of: $0)) }.sorted().map { path in
            let others = overlaps.filter { !those($0.value, within: [path]).isEmpty }.keys.sorted()
            var tree = CommonTree(path, of: service, others: others)
            let differs = Set(copies[path, default: []].map(\.version)).count > 1 && !path.hasPrefix("/etc/")
            tree.hasData = differs || copies[path, default: []].contains(where: \.isState)
            let opened = written.flatMap { name, files in those(files, within: [path]).map { (file: $0, by: name) } }
            tree.writers = Set(
                Dictionary(grouping: opened, by: \.file).values.filter { $0.count == 1 }.map { $0[0].by }
            )
            return tree
        }
    }

    private static func those(_ paths: Set<String>, within trees: Set<String>) -> [String] {
        paths.filter { path in (NodeNeeds.parents(of: path) + [path]).contains(where: trees.contains) }
    }
}
