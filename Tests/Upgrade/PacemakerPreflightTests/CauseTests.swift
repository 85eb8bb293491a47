import Reporting
import Testing

@testable import PacemakerPreflight

/// Settings that look right one by one, and messages that must name the cause.
@Suite struct CauseTests {
    private static let kdump = FencingTests.kdump
    private static let watchdog = ["have-watchdog": "true", "stonith-watchdog-timeout": "10"]

    private static func levels(_ node: Int, _ devices: String...) -> String {
        let levels = devices.enumerated().map {
            "<fencing-level target='node\(node)' index='\($0 + 1)' devices='\($1)'/>"
        }
        return "<fencing-topology>\(levels.joined())</fencing-topology>"
    }

    @Test(arguments: [
        (true, "", Finding.Severity.critical), (false, "", .notice),
        (true, primitive("sbd", "stonith:fence_sbd"), .notice),
    ])
    func twoNodeNeedsAnSBDDisk(_ isTwoNode: Bool, _ devices: String, _ severity: Finding.Severity) throws {
        let cib = try Cluster(size: 2, properties: Self.watchdog, devices: devices).cib
        let members = [2, 1].map { PacemakerUpgrade.Member(id: $0, name: "node\($0)", place: cib.place) }
        var upgrade = PacemakerUpgrade(cib: cib, members: members, clusterName: "shop", target: PacemakerTarget())
        upgrade.isTwoNode = isTwoNode
        #expect(upgrade.findings().worst("sbd") == severity)
    }

    @Test func ignoringQuorumDoesNotSuitAWatchdogOrTheDLM() throws {
        let ignore = ["no-quorum-policy": "ignore"]
        #expect(
            try Cluster(properties: ignore.merging(Self.watchdog) { $1 }, devices: "").findings().problems == ["sbd"]
        )
        #expect(
            try Cluster(properties: ignore, resources: primitive("dlm", "ocf:pacemaker:controld")).findings().problems
                == ["dlm"]
        )
    }

    @Test func kdumpSpoilsTheLevelThatItShares() throws {
        let devices = (1...3).map { device($0) }.joined() + Self.kdump
        let shared = try Cluster(devices: devices, sections: Self.levels(1, "kdump,fence1")).findings()
        #expect(shared.worst("fencing") == .critical && shared.text("fencing").contains("a level of its own"))
        let misspelt = try Cluster(devices: devices, sections: Self.levels(1, "kdump", "fence_1")).findings()
        #expect(misspelt.text("fencing").contains("fence_1, which does not exist"))
    }

    @Test func aDeviceThatHasFailedEverywhereIsNotCalledWorking() throws {
        let status = (1...3).map {
            nodeState($0, "in_ccm='true' crmd='online' join='member'", ["fail-count-fence1#start_0": "INFINITY"])
        }
        #expect(
            try Cluster(status: status.joined()).findings().text("fencing").contains(
                "fence1 has failed on every other node"
            )
        )
    }

    @Test func everyDelayIsExplained() throws {
        let misnamed = try Cluster(size: 2, devices: device(1, ["pcmk_delay_base": "vm1:5s"]) + device(2)).findings()
        #expect(misnamed.text("two nodes: delay").contains("pcmk_delay_base=vm1:5s, which has no value for node1"))
        let devices = device(1, ["pcmk_delay_base": "5s"]) + device(2) + Self.kdump
        let dumping = try Cluster(size: 2, devices: devices, sections: Self.levels(2, "kdump", "fence2")).findings()
        #expect(dumping.text("two nodes: delay").contains("kdump waits for a crash dump for 60 s"))
    }

    @Test func aRemoteNodeDoesNotHideABan() throws {
        let resources = primitive("web") + primitive("far", "ocf:pacemaker:remote")
        let cluster = Cluster(
            size: 2,
            resources: resources,
            constraints: location("web", 1, id: "cli-ban-web-on-node1")
        )
        #expect(try cluster.findings().text("constraints").contains("web can run only on node2"))
    }
}
