import Foundation
import LaboratorySupport
import TestSupport
import Testing

/// Fencing and the service checks, with a bridge and four members as processes over loopback.
@Suite(.slow, Lanes(2)) struct BridgeFencingTests {
    private let site: BridgedSite
    private var config: String { "\(site.folder.path)/bridge.yaml" }
    private var calls: String { (try? String(contentsOfFile: "\(site.folder.path)/hook.log", encoding: .utf8)) ?? "" }

    init() throws { site = try BridgedSite(.init(dialect: "corosync-2", totem: ["transport: udpu", "secauth: off"])) }

    /// Starts the first `legacy` nodes with cman. The hook fails until the file `hook.works` exists.
    private func start(legacy: Int) throws {
        _ = try site.folder.writeScript("hook", #"echo "$@" >> "$0.log"; test -e "$0.works""#)
        let yaml = try String(contentsOfFile: config, encoding: .utf8)
        try site.folder.write("bridge.yaml", yaml.replacing("method: manual", with: "method: hook, hook: hook"))
        for id in 1...legacy { try site.startLegacy(id) }
        try site.wait("the legacy side", 1...legacy) { $0.contains { $0.contains(" votes=\(legacy)") } }
        try site.startBridge()
        for id in legacy + 1...4 { try site.startTotem(id) }
        try waitForStatus("healthy")
    }

    private func ringbridge(_ arguments: [String]) throws -> String {
        try LaboratorySupport.run([BuiltProgram.path] + arguments + ["--config", config], mayFail: true)
    }

    private func waitForStatus(_ text: String, _ options: [String] = []) throws {
        var status = ""
        let isShown = try waitUntil {
            usleep(200_000)
            status = try ringbridge(["status"] + options)
            return status.contains(text)
        }
        try #require(isShown, "no \(text) in\n\(status)\n\(site.log.suffix(4000))")
    }

    @Test func onlyABridgeThatHasRunStartsWithoutTheSection() throws {
        let complete = try String(contentsOfFile: config, encoding: .utf8)
        let lacking = complete.replacing("fencing: { method: manual }", with: "")
        try site.folder.write("bridge.yaml", lacking)
        #expect(try ringbridge(["bridge", "--until-input-ends"]).contains("there is no section fencing"))
        #expect(try ringbridge(["check"]).contains("there is no section fencing"))
        try site.folder.write("bridge.yaml", complete)
        try start(legacy: 1)
        try site.folder.write("bridge.yaml", lacking)
        site.reloadBridge()
        #expect(waitUntil { site.log.contains("keeping the current fence method") })
        #expect(try (site.status()["fencing"] as? [String: Any])?["method"] as? String == "hook")
        #expect(site.stopBridge() == 0)
        try site.startBridge()
        try waitForStatus("totem: quorate, 4 of 4 votes")
    }

    @Test func aRestartedBridgeFencesTheLastLegacyNode() throws {
        try start(legacy: 1)
        site.crash(1)
        try waitForStatus("problem: node1 is not fenced: attempt")
        try waitForStatus("totem: quorate, 3 of 4 votes")
        #expect(site.stopBridge() == 0)
        try site.folder.write("hook.works", "")
        try site.folder.write("hook.log", "")
        try site.startBridge()
        try waitForStatus("node1 was fenced successfully")
        try waitForStatus("problem: node1 is down: it was fenced")
        #expect(calls == "fence node1 legacy\n")
    }

    @Test func theOnlyUpgradedNodeIsUnfencedUntilItIsConfirmed() throws {
        try start(legacy: 3)
        try waitForStatus("services: not checked")
        try waitForStatus(#"-X '<node id="3" uname="node3" type="member"/>'"#)
        let cib = try site.folder.write("cib.xml", "<cib><configuration/></cib>")
        try waitForStatus("next step: fix this first: no constraint keeps", ["--cib", cib])
        let confirm = ["bridge", "--confirm-fenced", "node4"]
        #expect(try ringbridge(confirm).contains("node4 is not waiting to be fenced"))
        site.crash(4)
        try waitForStatus("problem: node4 is not fenced: attempt")
        #expect(calls.hasPrefix("fence node4 totem\n"))
        let yaml = try String(contentsOfFile: config, encoding: .utf8)
        try site.folder.write("bridge.yaml", yaml.replacing("hook, hook: hook", with: "manual"))
        site.reloadBridge()
        try waitForStatus("the bridge is not set up to fence")
        #expect(try ringbridge(confirm).hasPrefix("node4 was fenced by hand"))
        try site.startTotem(4)
        try waitForStatus("legacy: quorate, 4 of 4 votes")
    }
}
