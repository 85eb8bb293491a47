import Foundation
import Reporting
import TestSupport
import Testing
import UpgradeDriver

@testable import UpgradeAgent
@testable import UpgradeWorkstation

/// The hooks and the directory of a plan.
@Suite struct PlanInputTests {
    private let folder: TemporaryFolder
    private var plan = UpgradePlan(id: "", method: .rolling)

    init() throws {
        folder = try TemporaryFolder()
        try folder.writeScript("hooks/healthy", "true")
        plan.hooks = "\(folder.path)/hooks"
    }

    private func refusal(_ body: () throws -> Void) -> String { "\(Result(catching: body))" }

    @Test(arguments: [[Hook.healthy], nil]) mutating func aMissingHookIsRefused(recorded: [Hook]?) throws {
        plan.hookNames = recorded ?? []
        if recorded == nil { plan.missingSafeguards = [.hookNames] }
        try plan.requireHooks()
        try #require(rename("\(folder.path)/hooks", "\(folder.path)/moved") == 0)
        #expect(refusal(plan.requireHooks).contains("hooks are missing"))
    }

    /// Release 159edb5 called no hook before it had written that file.
    @Test func aHookCanReadTheNodesDuringPlan() throws {
        try folder.writeScript("hooks/healthy", #"grep -q '"order":."node1"' "$RINGBRIDGE_PLAN/plan.json""#)
        var request = Planner.Request()
        request.output = "\(folder.path)/plan"
        request.hooks = plan.hooks
        let planner = try Planner(request, version: "") { _ in }
        planner.plan.nodes = [.init(name: "node1", destination: "node1")]
        try planner.planHooks()
        try planner.consultHooks()
        #expect(planner.findings.last?.summary == "the hook healthy succeeds on every node")
        #expect(refusal { _ = try planner.directory.plan() }.contains("has no plan.json"))
        try planner.directory.withDraft(of: planner.plan) {
            #expect(refusal { _ = try planner.directory.plan() }.contains("has not ended"))
        }
    }

    @Test func planListsTheHooksAndWarnsOfMisnamedOnes() throws {
        for name in ["snapshot.sh", "Upgrade_System", "common.sh"] { try folder.writeScript("hooks/\(name)", "true") }
        let findings = try Planner.findings(ofHooks: Hooks.present(in: plan.hooks), in: "\(folder.path)/hooks")
        #expect(
            findings.map(\.severity) == [.passed, .warning, .warning] && findings[0].summary.hasSuffix("has healthy")
        )
    }

    @Test(arguments: ["", "hooks", "hooks/healthy", "elsewhere", "elsewhere/settings.sh"])
    func whateverAnotherUserCanReplaceIsRefused(_ name: String) throws {
        try folder.writeScript("elsewhere/settings.sh", "")
        try #require(symlink("../elsewhere/settings.sh", "\(folder.path)/hooks/settings.sh") == 0)
        try plan.checkInputs()
        let path = "\(folder.path)/\(name)"
        try #require(chmod(path, 0o757) == 0)
        #expect(refusal(plan.checkInputs).contains("chmod go-w"))
        guard geteuid() == 0 else { return }
        try #require(chmod(path, 0o755) == 0 && chown(path, 65534, 0) == 0)
        #expect(refusal(plan.checkInputs).contains("belongs to user 65534"))
    }

    @Test(
        .enabled(if: geteuid() == 0),
        arguments: [("", 9, true), ("dba", 9, true), ("guest", 9, false), ("", 500, false)]
    )
    func aPrivateGroupIsNoOtherUser(members: String, groupOfGuest: Int, isPrivate: Bool) throws {
        let path = try folder.writeScript("file", "")
        try #require(chown(path, 500, 500) == 0 && chmod(path, 0o664) == 0)
        var modes = StrictModes(trusting: [0, 500])
        modes.getent = {
            $0[0] == "group" ? "dba:x:500:\(members)\n" : "dba:x:500:500:::\nguest:x:9:\(groupOfGuest):::\n"
        }
        #expect(((try? modes.check(path)) != nil) == isPrivate)
    }

    @Test(arguments: [["lock/file"], ["lock", "lib/file"], ["cib.xml"]])
    func aForeignDirectoryStaysAsItIs(_ names: [String]) throws {
        for name in names { try folder.writeScript("var/\(name)", "") }
        let path = "\(folder.path)/var"
        try #require(chmod(path, 0o755) == 0)
        #expect(refusal { _ = try PlanDirectory.create(path) }.contains("is not empty"))
        #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o755)
        #expect(try FileManager.default.contentsOfDirectory(atPath: path).count == names.count)
    }

    @Test mutating func aPlanRunsOnlyTheHooksOfItsRelease() throws {
        for name in ["prepare", "serving"] { try folder.writeScript("hooks/\(name)", "true") }
        #expect(Hooks.expected(by: plan) == [.healthy, .prepare, .serving])
        plan.knownHooks.removeAll { $0 == .serving }
        #expect(Hooks.expected(by: plan) == [.healthy, .prepare])
    }

    @Test func aHookThatReadsTheVariableKnowsTheStandby() throws {
        #expect(!Planner.knowsStandby(plan.hooks))
        try folder.writeScript("other/healthy", #"[ -n "$RINGBRIDGE_STANDBY" ] || check-replication"#)
        #expect(Planner.knowsStandby("\(folder.path)/other"))
    }
}
