import Bridging
import EngineKit
import Foundation
import Glibc
import LinuxRuntime
import TestSupport
import Testing

@testable import BridgeProgram
@testable import BridgeStatusAPI
@testable import StatusAPI

@Suite struct StatusTests {
    /// Three nodes of one vote: `legacy` and `totem` are the native members of the sides; all others are down.
    static func document(legacy: [UInt32], totem: [UInt32]) -> StatusDocument {
        func side(_ name: String, natives: [UInt32], proxies: [UInt32]) -> StatusDocument.Side {
            let votes = UInt32(natives.count + proxies.count)
            return StatusDocument.Side(
                name: name,
                isOperational: true,
                quorum: StatusDocument.Quorum(isQuorate: votes >= 2, needed: 2, votes: votes, expected: 3),
                natives: natives.map { StatusDocument.Member(id: $0, name: "node\($0)", votes: 1) },
                proxies: proxies.map {
                    StatusDocument.Proxy(id: $0, name: "node\($0)", phase: .member, holdsAddress: true, failures: 0)
                },
                queues: [],
                listeners: [],
                counters: StatusDocument.Counters(
                    carried: 0,
                    acknowledgedEarly: 0,
                    withoutRecipient: 0,
                    withoutListener: 0,
                    refused: [:],
                    refusedPackets: 0,
                    proxiesLost: 0,
                    gaps: 0
                )
            )
        }
        var document = StatusDocument(
            cluster: "alpha",
            processID: 1,
            started: 0,
            time: 0,
            clock: 0,
            isStopping: false,
            isConverged: true,
            doubleIdentities: [],
            nodes: (1...3).map {
                StatusDocument.Node(
                    id: $0,
                    name: "node\($0)",
                    votes: 1,
                    legacyAddress: "10.0.0.\($0)",
                    totemAddress: "10.0.1.\($0)",
                    standing: legacy.contains($0) ? .legacy : totem.contains($0) ? .totem : .down,
                    ringName: "node\($0)"
                )
            },
            legacy: side("legacy", natives: legacy, proxies: totem),
            totem: side("totem", natives: totem, proxies: legacy),
            sockets: StatusDocument.Sockets(received: 0, sent: 0, sendFailures: 0, truncated: 0, handedOver: 0),
            problems: [],
            nextStep: ""
        )
        advise(&document)
        return document
    }

    @Test func theAuthorOfAProgramIsToldWhatToDo() {
        var document = Self.document(legacy: [1, 2], totem: [3])
        document.totem.interruptedPorts = [StatusDocument.Listener(node: 3, ports: [11])]
        document.legacy.queues = [StatusDocument.Queue(sender: 3, messages: 1, bytes: 1, oldestMilliseconds: 5)]
        let text = StatusText.render(document)
        #expect(text.contains("port 11 of node 3 has had a gap") && text.contains(" 1 message of node 3 is queued"))
        let problem = BridgeLogText.describeMisnamed("cman.60\0", on: [3], nodes: [], ports: [])
        #expect(problem.contains("final NUL") && !problem.utf8.contains(0))
    }

    static func advise(_ document: inout StatusDocument, _ circumstances: UpgradeCircumstances = UpgradeCircumstances())
    {
        let advice = UpgradeAdvice(document, circumstances)
        (document.problems, document.nextStep) = (advice.problems, advice.nextStep)
    }

    static func advice(_ document: StatusDocument, _ circumstances: UpgradeCircumstances = UpgradeCircumstances())
        -> UpgradeAdvice
    {
        UpgradeAdvice(document, circumstances)
    }

    /// The log must stay bounded however many packets are refused.
    @Test func refusedPacketsDoNotFillTheLog() {
        var log = RefusalLog()
        let start = Instant.zero + .seconds(100)
        var lines: [UInt64] = []
        for step: Int64 in 0..<30_000 {
            if let others = log.admit(at: start + .milliseconds(step)) { lines.append(others) }
        }
        #expect(lines == [0, 9_999, 9_999])
    }

    @Test func aBridgeThatStandsStillIsNotHealthy() {
        var status = Self.document(legacy: [1, 2, 3], totem: [])
        // Only the monotonic clock counts, because the other may have been set.
        (status.time, status.clock) = (1000, 50)
        status.noteAge(at: .zero + .seconds(51))
        #expect(status.problems.isEmpty)
        status.noteAge(at: .zero + .seconds(70))
        #expect(status.problems.first?.contains("has done nothing for 20 s") == true)
    }

    /// Vote counts that members claim must not cause a crash.
    @Test func hugeVotesAreNoTrouble() {
        var status = Self.document(legacy: [1, 2, 3], totem: [])
        status.legacy.quorum = StatusDocument.Quorum(isQuorate: true, needed: .max, votes: .max, expected: .max)
        #expect(Self.advice(status).nextStep.hasPrefix("none"))
    }

    @Test func theHighestLegacyNodeGoesFirst() {
        let status = Self.document(legacy: [1, 2, 3], totem: [])
        #expect(status.problems.isEmpty)
        #expect(status.nextStep.hasPrefix("stop cman on node3"))
        #expect(status.nextStep.contains("10.0.0.3"))
        #expect(status.nextStep.contains("10.0.1.3"))
    }

    @Test func aNodeThatIsDownComesUpBeforeAnotherGoesDown() {
        let status = Self.document(legacy: [1, 2], totem: [])
        #expect(status.problems == ["node3 is unreachable: it is heard on neither side"])
        #expect(status.nextStep.hasPrefix("node3 is unreachable"))
        #expect(status.nextStep.contains("10.0.1.3"))
    }

    @Test func nothingGoesDownThatQuorumNeeds() {
        var status = Self.document(legacy: [1], totem: [2, 3])
        #expect(status.nextStep.hasPrefix("stop cman on node1"))
        status.legacy.quorum?.needed = 3
        status.totem.quorum?.needed = 3
        #expect(Self.advice(status).nextStep.hasPrefix("none: "))
    }

    @Test func theLastStepIsToStopTheBridge() {
        #expect(
            Self.document(legacy: [], totem: [1, 2, 3]).nextStep
                == "every node is a native member of the totem side: stop the bridge"
        )
    }

    @Test func problemsComeBeforeSteps() {
        var status = Self.document(legacy: [1, 2, 3], totem: [])
        status.totem.proxies[0].addressHolder = "02:00:00:00:00:09 on eth1 answers for it"
        status.legacy.quorum?.isQuorate = false
        status.doubleIdentities = [2]
        let advice = Self.advice(status)
        let problems = advice.problems
        #expect(problems.count == 3)
        #expect(problems.first == "node2 is a native member of both sides: stop cman or corosync on that node")
        #expect(problems.contains { $0.contains("02:00:00:00:00:09") })
        #expect(advice.nextStep.hasPrefix("wait, or fix this first: node2"))
    }

    @Test func aSideThatNobodyNeedsYetIsNoProblem() {
        var status = Self.document(legacy: [1, 2, 3], totem: [])
        status.legacy.isOperational = false
        #expect(Self.advice(status).problems.isEmpty)
        status = Self.document(legacy: [1, 2], totem: [3])
        status.legacy.isOperational = false
        #expect(
            Self.advice(status).problems == [
                "the legacy side is not operational: it cannot order messages at the moment"
            ]
        )
    }

    @Test func twoMastersAreNamedAndNoSenderIsBlamed() {
        var status = Self.document(legacy: [1, 2], totem: [3])
        status.legacy.isOperational = false
        status.legacy.rivalMasters = [1, 2]
        status.legacy.queues = [StatusDocument.Queue(sender: 3, messages: 9, bytes: 90, oldestMilliseconds: 8000)]
        let advice = Self.advice(status)
        #expect(advice.nextStep.contains("two masters, node1 and node2"))
        #expect(!advice.problems.contains { $0.contains("send rate") })
    }

    @Test func gapsAreShown() {
        var status = Self.document(legacy: [1, 2], totem: [3])
        status.legacy.counters.gaps = 2
        #expect(StatusText.render(status).contains("\n  gaps in the messages of its nodes: 2\n"))
    }

    @Test func rendersOneRowPerNode() {
        let text = StatusText.render(Self.document(legacy: [1, 2], totem: [3]))
        let lines = text.split(separator: "\n").map(String.init)
        #expect(lines.first == "cluster alpha: healthy")
        #expect(
            lines.contains {
                $0.hasPrefix("node1 ") && $0.contains(" legacy ") && $0.contains(" totem ") && $0.hasSuffix("10.0.1.1")
            }
        )
        #expect(lines.contains { $0.hasPrefix("node3 ") && $0.hasSuffix("10.0.1.3") })
        #expect(lines.contains("legacy: quorate, 3 of 3 votes, 2 needed"))
        #expect(
            lines.last
                == "next step: stop cman on node2, remove the address 10.0.0.2 there, add and announce 10.0.1.2, and start corosync"
        )
    }

    @Test func theAdminSocketAnswersItsOwnerOnly() throws {
        let folder = try TemporaryFolder()
        let path = "\(folder.path)/admin.sock"
        // A socket without a listener, as a crash leaves it.
        do { _ = try AdminEndpoint(path: path + "x") }
        let stale = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(stale) }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: Array(path.utf8)) }
        let bound = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(stale, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        #expect(bound == 0)

        let endpoint = try AdminEndpoint(path: path)
        var information = stat()
        #expect(stat(path, &information) == 0)
        #expect(information.st_mode & 0o777 == 0o600)
        func answer() throws -> StatusDocument {
            try StatusCoding.decode(StatusEndpoint.ask(path, timeout: .seconds(30)))
        }
        // Nothing is known yet.
        #expect(throws: (any Error).self) { try answer() }
        var document = Self.document(legacy: [1, 2], totem: [3])
        document.time = StatusTime.fresh
        endpoint.publish(document)
        #expect(try answer() == document)
        #expect(throws: SystemCallError.self) { try AdminEndpoint(path: path) }
    }
}
