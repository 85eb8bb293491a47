import Foundation
import Reporting
import TestSupport
import Testing

@testable import UpgradeDriver
@testable import UpgradeWorkstation

/// The driver ignores unknown keys and unreadable records, so a plan can resume although a key has been renamed.
@Suite(.slow) struct PlanFileCompatibilityTests {
    private static let types: [String: any (Codable & Sendable).Type] = [
        "journal.ndjson": JournalEntry.self,
        "record.json": SystemRecord.self,
        DoubleMounts.fileName: DoubleMounts.self,
        RemainingWork.fileName: RemainingWork.self,
        ServiceHistory.fileName: ServiceHistory.self,
    ]
    private static let retiredKeys = [
        // It let the new package's file win over one that the site had changed, which is never right.
        ".trees[].replaces: boolean",
        // `missingSafeguards` says the same.
        ".hasRecords: boolean",
    ]

    @Test(arguments: Release.having("plan-files")) func everyKeyIsReadAndWritten(_ release: Release) throws {
        for name in try FileManager.default.contentsOfDirectory(atPath: "\(release.folder)/plan-files") {
            for line in try release.lines(of: "plan-files/\(name)") {
                let written = try JSONValue(try rewrite(line, of: name))
                let released = try JSONValue(line.replacing(#""migration":"#, with: #""cman":"#))
                let missing = written.missingKeys(of: released).filter {
                    !Self.retiredKeys.contains(where: $0.hasSuffix)
                }
                #expect(missing == [], "\(name)")
            }
        }
    }

    @Test(arguments: Release.having("plan-files/record.json")) func theRecordOfASystemIsFound(_ release: Release) throws
    {
        let store = RecordStore(in: "\(release.folder)/upgrades/bridge/01-planned/plan")
        let records = try store.records(of: ["node1", "node2"])
        #expect(records.count == 2)
    }

    private func rewrite(_ line: String, of name: String) throws -> String {
        guard name == "plan.json" else {
            let type = try #require(Self.types[name], "the driver no longer reads \(name)")
            return try rewrite(line, as: type)
        }
        let migrated = try PlanMigration.migrating(JSON.read(JSONTree.self, from: line.utf8))
        return try rewrite(JSON.line(migrated), as: UpgradePlan.self)
    }

    private func rewrite<Value: Codable>(_ line: String, as type: Value.Type) throws -> String {
        try JSON.line(try JSON.read(type, from: line.utf8))
    }
}
