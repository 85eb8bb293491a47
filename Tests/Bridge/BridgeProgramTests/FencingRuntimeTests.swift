import BridgeConfiguration
import BridgeDecisions
import BridgeStandby
import Bridging
import ClusterTransport
import EngineKit
import Foundation
import LinuxRuntime
import Logging
import TestSupport
import Testing
import UpgradeModel

@testable import BridgeProgram

@Suite struct FencingRuntimeTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func run(_ calls: [FencePlan.Call], timeout: Interval = .seconds(60)) -> FenceRun.Outcome? {
        let run = FenceRun(calls, node: "node1", side: .legacy, timeout: timeout)
        while run.outcome == nil { usleep(5000) }
        return run.outcome
    }

    private func log(of script: String) throws -> String {
        try String(contentsOfFile: "\(script).log", encoding: .utf8)
    }

    @Test func agentsGetOnlyInputAndStopAtTheFirstFailure() throws {
        let path = try folder.writeScript(
            "agent",
            #"read line; echo "$# $line" | tee -a "$0.log"; [ $line != passwd=b ]"#
        )
        let calls = ["a", "b", "c"].map { FencePlan.Call.agent(path: path, device: "apc", input: "passwd=\($0)\n") }
        #expect(run(calls) == .failed("\(path) (device apc) exited with status 1"))
        #expect(try log(of: path) == "0 passwd=a\n0 passwd=b\n")
    }

    @Test func theHookGetsTheNodeAndItsSide() throws {
        let path = try folder.writeScript("hook", #"echo "$@" > "$0.log""#)
        #expect(run([.hook(path: path)]) == .succeeded)
        #expect(try log(of: path) == "fence node1 legacy\n")
    }

    @Test func aProgramThatHangsOrIsMissingFails() throws {
        let path = try folder.writeScript("hook", "trap '' TERM; sleep 600")
        let limit = Interval.milliseconds(100)
        #expect(
            run([.hook(path: path)], timeout: limit)
                == .failed("\(path) did not finish within \(limit), and was killed")
        )
        #expect(run([.hook(path: "\(path)2")]) == .failed("cannot run \(path)2: No such file or directory"))
    }

    @Test func theFileKeepsItsFormatAndMayBeDamaged() throws {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let file = FencingFile(besideState: "\(folder.path)/state", logger: logger)
        let text = #"{"legacy":[{"id":1,"standing":"failed"}],"totem":[{"id":2,"standing":"member"}]}"#
        try folder.write("state.fencing", text)
        var memory = try #require(file.read())
        let records: [UInt32: FencingMachine.Record] = [
            1: .init(side: .legacy, standing: .failed), 2: .init(side: .totem, standing: .member),
        ]
        #expect(memory == .init(records: records))
        try folder.write("state.fencing", String(text.dropLast(9)))
        #expect(file.read() == nil)
        memory.unseen = [3, 4]
        file.save(memory)
        file.flush()
        #expect(file.read() == memory)
    }

    @Test func aNodeStaysUnseenAcrossRestartsAndTakeovers() {
        let rules = FencingMachine.Rules(votes: .init(configured: [1: 1, 2: 1, 3: 1]), methods: [:], delay: .zero)
        var first = FencingMachine(rules, memory: nil)
        first.memberUp(1, on: .legacy)
        first.memberUp(3, on: .legacy)
        first.memberDown(3, .left, on: .legacy)
        var next = FencingMachine(rules, memory: first.memory)
        #expect(next.unseen == [2])
        next.adopt(nil)
        #expect(next.unseen == [1, 2, 3])
        var briefing = Briefing(nodes: first.records, configVersion: 1, ringSequences: [:], isHealthy: true)
        briefing.unseen = [2]
        next.adopt(briefing)
        #expect(next.unseen == [2])
    }

    @Test func aFailedWriteIsKnownUntilOneSucceeds() throws {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let file = FencingFile(besideState: "\(folder.path)/later/still/state", logger: logger)
        file.save(.init())
        file.flush()
        #expect(file.failure?.contains("must be fenced") == true)
        try RuntimeDirectory.make(containing: "\(folder.path)/later/state")
        file.save(.init())
        file.flush()
        #expect(file.failure == nil)
    }

    /// With a one-way cut, the bridge hears the HELLOs of a majority that does not hear the bridge.
    @Test func onlyMembersThatShareAMembershipWithAProxyAnswer() {
        let traits = SideTraits(proxiesFormAlone: true, readmission: .seconds(1), sendWindow: 2, largestPayload: 1480)
        let nodes = (1...3).map { BridgeNode(id: $0, name: "node\($0)") }
        var bridge = Bridge(configuration: .init(nodes: nodes, traits: PerSide(both: traits), ports: []))
        var actions: [BridgeAction] = []
        let now = Instant.zero + .seconds(100)
        func evidence(after reports: [SideReport]) -> FencingMachine.Evidence {
            for report in reports { bridge.take(report, from: .legacy, at: now, into: &actions) }
            let surroundings = Surroundings(ring: nil, lastHeard: [1: now, 2: .zero], hasLink: PerSide(both: true))
            return .init(bridge.status(at: now), surroundings, helloPeriod: .seconds(5), at: now)
        }
        let quorum = SideQuorum(quorum: 2, totalVotes: 2, expectedVotes: 3, isQuorate: true)
        let passive = evidence(after: [
            .memberUp(.init(id: 1)), .memberUp(.init(id: 2)), .quorum(quorum), .operational(true),
        ])
        #expect(passive.answering.legacy.isEmpty && passive.isListening == PerSide(legacy: true, totem: false))
        bridge.setWitness(3, on: .legacy, at: now, into: &actions)
        bridge.addressHeld(3, on: .legacy, at: now, into: &actions)
        #expect(evidence(after: [.proxy(3, .member)]).answering.legacy == [1])
        #expect(evidence(after: [.operational(false)]).answering.legacy.isEmpty)
    }

    @Test func anInterfaceThatIsGoneHasNoLink() throws {
        var interface = try NetworkInterface(named: "lo")
        #expect(interface.hasLink)
        interface.name = "no-such-link"
        #expect(!interface.hasLink)
    }
}
