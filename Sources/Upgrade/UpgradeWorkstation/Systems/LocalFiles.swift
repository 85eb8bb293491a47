import CmanTools
import UpgradeDriver

/// The local files of one service, according to all records. Scripts/file_rules.py decides which of them move.
struct LocalFiles {
    let service: RecordedService
    let trees: [SystemSurvey.Tree]
    /// The trees, or their parts, that another service has too. That one may run on the receiver.
    let common: [String]
    let summary: LocalFileSummary
    private let expected: [String]
    private let written: [String]
    private let mounts: [String]

    init(of service: RecordedService, among services: [RecordedService], records: [String: SystemRecord]) {
        func surveys(of service: RecordedService) -> [SystemSurvey.Service] {
            records.values.compactMap { $0.survey.services[service.name] }
        }
        let own = surveys(of: service)
        let trees = own.flatMap(\.trees)
        let expected = Set(own.flatMap { $0.expected ?? [] }).subtracting(trees.map(\.path))
        let others = services.filter { $0.name != service.name && $0.name != RecordedService.fencing }.flatMap(surveys)
        let paths = expected.union(trees.map(\.path))
        let otherPaths = Set(others.flatMap { $0.trees.map(\.path) + ($0.expected ?? []) })
        self.service = service
        self.trees = trees
        self.expected = expected.sorted()
        common = Set(Self.those(paths, within: otherPaths) + Self.those(otherPaths, within: paths)).sorted()
        written = Set(own.flatMap { $0.written ?? [] }).subtracting(others.flatMap { $0.written ?? [] }).sorted()
        mounts = Set(services.flatMap(\.mounts)).sorted()

        // A setting that has changed between two records may be one that the service writes itself.
        let hasChanged = records.values.contains { record in paths.contains { record.history[$0]?.count ?? 0 > 1 } }
        let hasData = own.contains { $0.hasData ?? $0.trees.contains { !$0.path.hasPrefix("/etc/") } }
        var summary = LocalFileSummary(
            hasData: hasData || hasChanged || !expected.isEmpty || trees.contains(where: \.isState)
        )
        let runs = records.compactMap { node, record in record.ranAt[service.name].map { (node, record, $0) } }
        if let (node, record, time) = runs.max(by: { $0.2 < $1.2 }) {
            summary.lastOwner = FileHolder(FileHost(node, isNew: false), seenAt: time, recordStart: record.survey.start)
            summary.recordedAt = record.takenAt ?? time
            summary.isRecordFinal = record.takenAt != time
        }
        self.summary = summary
    }

    var isEmpty: Bool { trees.isEmpty && expected.isEmpty }

    /// For file_copy.py.
    func arguments(on host: FileHost) -> [String] {
        let paths = Set(trees.map(\.path)).sorted()
        let queues = (paths + expected).filter { service.isQueue($0) && !common.contains($0) }
        let lists: KeyValuePairs<String, [String]> = [
            "name": [service.name], "system": [host.isNew ? "new" : "old"], "tree": paths, "expected": expected,
            "queue": queues, "common": common, "written": written, "skip": mounts,
        ]
        return lists.flatMap { key, values in values.map { "\(key)=\($0)" } }
    }

    private static func those(_ paths: Set<String>, within trees: Set<String>) -> [String] {
        paths.filter { path in (NodeNeeds.parents(of: path) + [path]).contains(where: trees.contains) }
    }
}
