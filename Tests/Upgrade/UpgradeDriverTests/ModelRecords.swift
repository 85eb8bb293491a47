import Reporting

@testable import ModelClusters
@testable import UpgradeDriver

/// Records whose only data is a ledger of the service db on each system.
final class ModelRecords: SystemRecords {
    static let service = "service:db"

    var accepted: Waivers = []
    var failing: [String: String] = [:]
    var missing: [String] = []
    var canUpdate = true
    var update = FileUpdate()
    var calls: [String] = []
    /// Nil if the service has no local files.
    var summary: LocalFileSummary?
    var ledgers: [FileHost: [Int]] = [:]
    /// The systems whose queue has been set aside since their last copy.
    var resting: Set<FileHost> = []
    /// May fail a copy.
    var willCopy: (_ receiver: FileHost, _ isLast: Bool) throws -> Void = { _, _ in }
    /// By node, why its leftovers cannot be fetched.
    var uncollectable: [String: String] = [:]
    private(set) var collected: [String] = []
    var now: () -> Double = { 0 }
    private(set) var recorded: [Int] = []
    private var saved: [Int] = []

    func directory(of node: String) -> String { "/plan/systems/\(node)" }
    func omissions(of node: String) -> [String]? { ["/opt/large"] }
    func lacks(of node: String, for services: [String]?) -> [SystemLack] {
        missing.map { SystemLack(of: Self.service, $0, remedy: "repeat", commands: ["groupmod -g 25 named"]) }
    }
    func filesLeftBehind() -> [String] { ["service:db: not restored: /etc/cron.d/db"] }

    func take(of nodes: [String], owners: [String: String]) -> [String: String] {
        calls += nodes.map { "take \($0)" }
        if let owner = owners[Self.service], nodes.contains(owner) {
            summary?.lastOwner = FileHolder(FileHost(owner, isNew: false), seenAt: now())
        }
        if let host = summary?.lastOwner?.host, nodes.contains(host.node) {
            recorded = ledgers[host] ?? []
            summary?.recordedAt = now()
            summary?.isRecordFinal = owners[Self.service] != host.node
        }
        return failing.filter { nodes.contains($0.key) }
    }

    func updateFiles(on node: String, for services: [String]?) throws -> FileUpdate {
        calls.append("update \(node)")
        guard canUpdate else { throw DriverFinding(.stepFailed, "no room") }
        if services?.contains(Self.service) != false { ledgers[FileHost(node, isNew: true)] = recorded }
        return update
    }

    func localFiles(of service: String) -> LocalFileSummary? { service == Self.service ? summary : nil }

    func copyFiles(of service: String, from giver: FileHolder, to receiver: FileHost, isLast: Bool) throws -> FileUpdate
    {
        calls.append("\(isLast ? "copy" : "copy ahead") \(giver.host.node) \(receiver.node)")
        try willCopy(receiver, isLast)
        guard isLast else { return FileUpdate() }
        ledgers[receiver] = giver.isSaved ? saved : ledgers[giver.host]
        resting.remove(receiver)
        return FileUpdate()
    }

    func copyRecordedFiles(of service: String, from giver: FileHost, to receiver: FileHost) throws -> FileUpdate {
        calls.append("copy record \(giver.node) \(receiver.node)")
        try willCopy(receiver, true)
        ledgers[receiver] = recorded
        resting.remove(receiver)
        return FileUpdate()
    }

    func firewallFindings(accepting accepted: Waivers) -> [Finding] { [] }

    func regroupSharedFiles(on nodes: [String]) -> [String] { [] }

    func collectLeftovers(of node: String) throws -> String? {
        if let cause = uncollectable[node] { throw DriverFinding(.stepFailed, cause) }
        collected.append(node)
        return "\(directory(of: node))/preparation.tar"
    }

    func saveFiles(of service: String, from giver: FileHost) { saved = ledgers[giver] ?? [] }

    func restFiles(of service: String, on host: FileHost, hasLeftSide: Bool) -> FileUpdate {
        calls.append("rest \(host.node)")
        resting.insert(host)
        return FileUpdate()
    }
}
