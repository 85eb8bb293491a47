import BridgeConfiguration
import BridgeStandby
import BridgeStatusAPI
import Configuration
import EngineKit
import Foundation
import TestSupport
import Testing
import UpgradeModel
import WireFormat

@testable import BridgeProgram

@Suite struct StandbyRuntimeTests {
    private let machine = StandbyMachine(
        StandbyRules(seat: .first, votes: .init(configured: [:]), delay: .zero, helloPeriod: .zero),
        session: .max,
        at: .zero
    )

    private func settings(second: String = "name: node2, address: 10.0.0.12") throws -> BridgeSettings {
        let hosts = "first: { name: node3, address: 10.0.0.13 }, second: { \(second) }"
        return try SightingsTests.settings(yaml: "manageAddresses: true\nstandby: { \(hosts) }")
    }

    @Test func onlyAnIntactHeartbeatOfThisPairOpens() throws {
        var random = RandomSource(seed: 5410)
        let key = (0..<128).map { _ in UInt8.random(in: 0 ... .max, using: &random) }
        let codec = try PairCodec(key: key, pair: ["a", "b"])
        let sealed = try codec.seal(machine.heartbeat(at: .zero))
        #expect(sealed.withUnsafeBytes(codec.open) == machine.heartbeat(at: .zero))
        for other in [
            try PairCodec(key: key.reversed(), pair: ["a", "b"]), try PairCodec(key: key, pair: ["b", "a"]),
        ] {
            #expect(sealed.withUnsafeBytes(other.open) == nil)
        }
        for index in sealed.indices {
            var damaged = sealed
            damaged[index] ^= UInt8.random(in: 1 ... .max, using: &random)
            #expect(damaged.withUnsafeBytes(codec.open) == nil && sealed[..<index].withUnsafeBytes(codec.open) == nil)
        }
    }

    @Test func bridgesThatDisagreeAboutKnetsSecondLinkHaveDifferentFiles() throws {
        let folder = try TemporaryFolder()
        let nodes = "<clusternodes><clusternode name='n' nodeid='1'/></clusternodes>"
        try folder.write("cluster.conf", "<cluster name='a' config_version='1'>\(nodes)</cluster>")
        let node = "node {\nnodeid: 1\nname: n\nring0_addr: 10.0.1.1\nring1_addr: 10.0.2.1\n}\n"
        try folder.write("corosync.conf", "totem {\nversion: 2\n}\nnodelist {\n\(node)}\n")
        let digests = try ["", ", secondInterface: eth2", ", secondInterface: eth3"].map { key in
            let text = """
                cluster: a
                legacy: { clusterConf: cluster.conf, addresses: { n: 10.0.0.1 } }
                totem: { corosyncConf: corosync.conf\(key) }
                """
            let settings = try BridgeSettings(contentsOf: try folder.write("bridge.yaml", text))
            return StandbyRules(settings, seat: .first).files
        }
        // Each host has its own names for its interfaces.
        #expect(digests[0] != digests[1] && digests[1] == digests[2])
    }

    @Test func theFileTellsARebootFromARestart() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write("alpha", "")
        func file() throws -> TenureFile { try TenureFile(besideState: path, adminSocket: path) }
        #expect(try file().read()?.tenure == nil)
        try file().write(machine.tenure)
        #expect(try file().read()?.hasRebooted == false)
        try FileManager.default.removeItem(atPath: "\(path).boot")
        #expect(try file().read()?.hasRebooted == true)
        try folder.write("alpha.standby", "{")
        #expect(throws: ConfigurationError.self) { try file().read() }
    }

    @Test(arguments: ["name: node2", "name: node2, address: 10.0.1.2", "name: node3, address: 10.0.0.12"])
    func anUnusableHostIsRefused(second: String) {
        #expect(throws: ConfigurationError.self) { try settings(second: second) }
    }

    @Test func aHostMustHaveTheAddressThatGoesWithItsName() throws {
        let settings = try settings()
        let pair = try #require(settings.standby)
        func seat(_ addresses: String...) -> Seat? {
            let proxy: Set = [settings.nodes[0].totemAddress]
            let host = LocalHost(settings, addresses: proxy.union(addresses.compactMap { IPAddress($0) }), added: proxy)
            return try? host.seat(in: pair, at: settings.place)
        }
        #expect(seat("10.0.1.2", "10.0.0.12") == .second)
        #expect(seat("10.0.1.2", "10.0.0.13") == nil && seat("10.0.1.2") == nil)
    }

    @Test func theStandbysNodeIsNextAndThenItsStandby() {
        var status = StatusTests.document(legacy: [1, 2], totem: [3])
        let pair = StandbyStatus(role: .active, host: "node3", peer: "node1", state: .noContact)
        status.standby = pair
        #expect(StatusTests.advice(status).problems.isEmpty)
        #expect(StatusTests.advice(status).nextStep.hasPrefix("stop cman on node1"))
        #expect(StatusText.render(status).contains("do not stop node3"))
        status = StatusTests.document(legacy: [2], totem: [1, 3])
        status.standby = pair
        #expect(StatusTests.advice(status).problems == ["the standby on node1 does not answer"])
        #expect(StatusTests.advice(status).nextStep.hasPrefix("start the bridge on node1"))
    }

    @Test func onlyAFenceSinceTheLastSignOfLifeCounts() {
        var fence = PacemakerFence()
        func tolerance(silence: Int64, wall: Int64) -> String {
            let nanoseconds = Interval.seconds(wall).nanoseconds
            return fence.arguments(
                toFence: "node3",
                silentFor: .seconds(silence),
                timeout: .seconds(120),
                wall: nanoseconds,
                at: .zero
            )[1]
        }
        #expect(tolerance(silence: 30, wall: 1000) == "--tolerance=28")
        #expect(tolerance(silence: 0, wall: 1000) == "--tolerance=0")
        // The clock has been set back.
        #expect(tolerance(silence: 30, wall: 990) == "--tolerance=18")
        #expect(tolerance(silence: 30, wall: 100) == "--tolerance=0")
    }

    @Test(arguments: [StandbyState.noContact, .spared, .manual, .stillHeard, .noQuorum])
    func aStandbyThatCannotTellAdvisesNoPowerCut(state: StandbyState) {
        var pair = StandbyStatus(role: .standby, host: "node2", peer: "node3", state: state)
        pair.awaitsConfirmation = true
        #expect(!pair.remedy(config: "bridge.yaml").contains("power"))
    }

    @Test func aStandbyWithoutAFenceMethodSaysHowToReplaceADeafHost() {
        var pair = StandbyStatus(role: .standby, host: "node2", peer: "host9", state: .manual)
        pair.isPeerDeaf = true
        #expect(pair.summary.hasPrefix("the bridge on host9 receives nothing"))
        #expect(pair.remedy(config: "bridge.yaml").hasSuffix("--confirm-fenced host9`"))
    }

    @Test func aBridgeThatHearsNoOtherHostPromisesNoFence() {
        let failed = FencingStatus.Node(id: 1, name: "node1", side: "legacy", state: .waiting, failures: 0)
        for (ring, advice) in [
            ([3], "check the network of the bridge's host"), ([2, 3], "wait until node1 is fenced"),
        ] {
            var status = StatusTests.document(legacy: [], totem: ring.map { UInt32($0) })
            status.hostNode = 3
            status.fencing = FencingStatus(method: .agents, nodes: [failed])
            #expect(StatusTests.advice(status).nextStep.hasPrefix(advice))
        }
    }

    @Test func aFencedUpgradedNodeReturnsToTheRing() {
        var status = StatusTests.document(legacy: [1], totem: [2])
        let fenced = FencingStatus.Node(id: 3, name: "node3", side: "totem", state: .fenced, failures: 0)
        status.fencing = FencingStatus(method: .agents, nodes: [fenced])
        status.standby = StandbyStatus(role: .active, host: "node2", peer: "node3", state: .noContact)
        let step = StatusTests.advice(status).nextStep
        #expect(step.contains("10.0.1.3") && step.contains("its bridge") && !step.contains("cman"))
    }

    @Test func justAfterATakeoverNoUnheardNodeIsDown() {
        var circumstances = UpgradeCircumstances()
        circumstances.hasJustTakenOver = true
        let advice = StatusTests.advice(StatusTests.document(legacy: [1, 3], totem: []), circumstances)
        #expect(advice.problems == ["node2 has not been heard yet: this bridge has just taken over"])
    }

    @Test func uncheckedServicesAreInTheVerdict() {
        var status = StatusTests.document(legacy: [1, 2], totem: [3])
        status.services = .notChecked("no CIB")
        #expect(StatusText.render(status).hasPrefix("cluster alpha: healthy membership, services not checked\n"))
        status.services = .checked("cib.xml", problems: [])
        #expect(StatusText.render(status).hasPrefix("cluster alpha: healthy\n"))
    }
}
