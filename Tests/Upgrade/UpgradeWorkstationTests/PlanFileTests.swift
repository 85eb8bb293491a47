import CmanTools
import Foundation
import Reporting
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver
@testable import UpgradeWorkstation

@Suite struct PlanFileTests {
    private static let firstRelease = """
        {"version":1,"id":"i","cluster":"c","method":"rolling","order":["n"],"hasPacemaker":true,"usesUDP":false,
        "nodes":[{"name":"n","kind":"cluster","destination":"n","id":1,"addresses":[],"files":[]}],
        "stages":[],"fenceDelays":[]}
        """

    private func refusal(of tree: JSONTree) -> String? {
        do {
            _ = try PlanFile(Array(JSON.line(tree).utf8), at: "plan.json")
            return nil
        } catch { return "\(error)" }
    }

    /// Each copy of `tree` that lacks one key.
    private func mutilations(of tree: JSONTree) -> [JSONTree] {
        switch tree {
        case .object(let members):
            members.flatMap { key, value in
                ([nil] + mutilations(of: value).map(Optional.some)).map { replacement in
                    var copy = tree
                    copy[key] = replacement
                    return copy
                }
            }
        case .list(let items):
            items.indices.flatMap { index in
                mutilations(of: items[index]).map { .list(items[..<index] + [$0] + items[(index + 1)...]) }
            }
        default: []
        }
    }

    @Test(.slow) func everyMissingOrUnknownKeyIsDamage() throws {
        let cluster = TwoSidedCluster(.bridge, size: 3, generation: nil) { _ in }
        cluster.addBaseline()
        cluster.editServices { $0.storage = ServiceStorage() }
        var tree = try JSON.read(JSONTree.self, from: PlanFile.bytes(of: cluster.plan))
        #expect(refusal(of: tree) == nil)
        let inventory = tree["keys"]
        tree["keys"] = nil
        #expect(refusal(of: tree)?.contains("lacks the key keys") == true)
        let copies = mutilations(of: tree)
        #expect(copies.count > 200)
        for var copy in copies.sampled {
            copy["keys"] = inventory
            #expect(refusal(of: copy)?.contains("is damaged") == true)
        }
        tree["keys"] = inventory
        tree["later"] = .flag(true)
        #expect(refusal(of: tree)?.contains("unknown key later") == true)
    }

    @Test func onlyTheDriverSavesAMigratedPlanAndKeepsTheOriginal() throws {
        let folder = try TemporaryFolder()
        try folder.write("plan.json", Self.firstRelease)
        let directory = try PlanDirectory(folder.path)
        func stored(_ name: String) throws -> String {
            try String(contentsOfFile: "\(folder.path)/\(name)", encoding: .utf8)
        }
        let plan = try directory.plan()
        #expect(plan.missingSafeguards == [.ports, .redundancy, .drbd])
        #expect(!plan.knownHooks.contains(.prepare))
        #expect(try stored("plan.json") == Self.firstRelease)

        try directory.acquire()
        _ = try directory.plan()
        #expect(try stored("plan.json.version-1") == Self.firstRelease)
        #expect(try PlanFile(Array(stored("plan.json").utf8), at: "").version == 2)
        #expect(try JSON.line(directory.plan()) == JSON.line(plan))
    }

    @Test func statusAndTheDryRunNameWhatAPlanLacks() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2, generation: nil) { _ in }
        cluster.plan.missingSafeguards = [.records, .lockTables]
        let status = try cluster.driver().status(isRunning: false)
        #expect(status.problems.isEmpty)
        for text in [status.text { "\($0)" }, try cluster.driver().dryRun().text] {
            #expect(cluster.plan.missingSafeguards.allSatisfy { text.contains($0.sentence) })
        }
    }
}
