import Configuration
import Reporting
import UpgradeDriver

/// plan.json. It lists its own keys, because the absence of an optional one would otherwise remove a check in silence.
struct PlanFile {
    private static let inventory = "keys"

    let plan: UpgradePlan
    /// That of the file.
    let version: Int

    init(_ bytes: [UInt8], at path: String) throws {
        struct Header: Decodable {
            var version: Int
            var keys: [String: Int]?
        }
        func error(_ problem: String, _ remedy: String) -> ConfigurationError {
            ConfigurationError(ConfigurationPlace(file: path), problem, remedy: remedy)
        }
        func damage(_ detail: String? = nil) -> ConfigurationError {
            error("is damaged\(detail.map { ": \($0)" } ?? "")", "restore it, or plan again if `apply` has not run yet")
        }
        guard let header = try? JSON.read(Header.self, from: bytes), header.version > 0,
            var tree = try? JSON.read(JSONTree.self, from: bytes)
        else { throw damage() }
        version = header.version
        guard version <= UpgradePlan.currentVersion else {
            throw error("has format version \(version)", "use the release of Ringbridge that wrote it")
        }
        tree[Self.inventory] = nil
        let present = tree.keyCounts
        if version == UpgradePlan.currentVersion {
            guard let listed = header.keys else { throw damage("it lacks the key \(Self.inventory)") }
            let missing = listed.filter { present[$0.key, default: 0] < $0.value }.keys.min()
            if let missing { throw damage("it lacks the key \(missing)") }
        } else {
            tree = try PlanMigration.migrating(tree)
        }
        guard let plan = try? JSON.read(UpgradePlan.self, from: JSON.line(tree).utf8), plan.isConsistent else {
            throw damage()
        }
        self.plan = plan
        guard version == UpgradePlan.currentVersion else { return }
        // The next command that saves the plan would drop it.
        let unknown = Set(present.keys).subtracting(try JSONTree(encoding: plan).keyCounts.keys).min()
        if let unknown { throw damage("it has the unknown key \(unknown)") }
    }

    static func bytes(of plan: UpgradePlan) throws -> [UInt8] {
        var tree = try JSONTree(encoding: plan)
        tree[inventory] = .object(tree.keyCounts.mapValues { .number(Double($0)) })
        return Array(try JSON.line(tree).utf8)
    }
}

extension JSONTree {
    init(encoding value: some Encodable) throws { self = try JSON.read(JSONTree.self, from: JSON.line(value).utf8) }
}
