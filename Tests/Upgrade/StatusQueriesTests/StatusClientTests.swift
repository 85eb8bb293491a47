import Foundation
import RelayStatusAPI
import RelayTestSupport
import Reporting
import StatusAPI
import StatusQueries
import TestSupport
import Testing
import UpgradeModel

/// How the client combines the answers of a relay and of the daemons.
@Suite struct StatusClientTests {
    private func ask(_ relay: RelayStatus?, _ observation: ClusterObservation, needsNoRelay: Bool = false) throws
        -> ProgramStatus
    {
        let folder = try TemporaryFolder()
        let path = folder.path + "/relay.sock"
        let endpoint = try relay.map { _ in try StatusEndpoint(path: path, of: "relay") }
        defer { withExtendedLifetime((folder, endpoint)) {} }
        endpoint?.publish { try? Array(JSON.line(relay).utf8) }
        return try StatusClient(path, needsNoRelay: needsNoRelay).ask { observation }
    }

    @Test(arguments: [RelayState.Progress.mixed, .aside]) func corosyncOverrulesTheRelay(
        _ progress: RelayState.Progress
    ) throws {
        let status = try ask(.sample("uu", progress: progress), .sample(members: [1, 3]))
        guard case .relay(let relay) = status else { throw CancellationError() }
        #expect(relay.nodes.map(\.isMember) == [true, false, true] && relay.problemKinds == [.nodeMissing])
        #expect(status.text().contains("corosync: quorate, 2 of 3 votes, 2 needed"))
    }

    /// It must not pass for a dead one, whose remedy would take the node out of the ring.
    @Test(arguments: ["relay", "bridge"], [false, true])
    func aProgramThatIsTooOldIsNamed(_ program: String, _ needsNoRelay: Bool) throws {
        let folder = try TemporaryFolder()
        let path = folder.path + "/program.sock"
        let endpoint = try StatusEndpoint(path: path, of: program)
        defer { withExtendedLifetime((folder, endpoint)) {} }
        let relay = try JSON.line(RelayStatus.sample("uoo")).replacing("hearsOthers", with: "other")
        let answer = program == "relay" ? relay : #"{"cluster": "alpha", "processID": 4712}"#
        endpoint.publish { Array(answer.utf8) }
        let failure = #expect(throws: StatusClient.Failure.self) {
            try StatusClient(path, needsNoRelay: needsNoRelay).ask { .sample() }
        }
        #expect(failure?.description.hasPrefix("the running \(program) (process 4712) is too old") == true)
    }

    @Test func noMembershipIsClaimedWithoutCorosyncsAnswer() throws {
        let status = try ask(.sample("uoo"), ClusterObservation(corosync: .unknown("it hangs")))
        #expect(
            try !status.json.contains("isMember") && status.text().contains("corosync: unknown (it hangs)")
                && status.problems.count == 1
        )
    }

    @Test func theCorosyncOfAnotherNodeDoesNotCount() throws {
        var relay = RelayStatus.sample("ouo")
        relay.node = 2
        #expect(
            try ask(relay, .sample()).problems.first?.contains("is node 1, and this is the relay of node 2") == true
        )
    }

    @Test func onlyWithTheOptionItNeedsNoRelay() throws {
        #expect(throws: StatusClient.Failure.self) { try ask(nil, .sample()) }
        let status = try ask(nil, .sample(), needsNoRelay: true)
        #expect(try status.problems.isEmpty && status.json.contains(#""next":{"action":"leave","node":3}"#))
        #expect(status.text().hasPrefix("cluster shop, node1: healthy\n"))
    }

    @Test func aRelayThatLeftItsSocketBehindIsAProblem() throws {
        let folder = try TemporaryFolder()
        let status = try StatusClient(try folder.write("relay.sock", ""), needsNoRelay: true).ask { .sample() }
        #expect(status.problems.first?.hasPrefix("the relay of this node does not answer") == true)
    }

    @Test func namesStayText() throws {
        var relay = RelayStatus.sample("uoo")
        relay.nodes[1].name = "a\u{1B}[2Jb\nc"
        let texts = try [relay, .sample("uoo")].map { try ask($0, .sample(members: [1, 3])).text() }
        #expect(!texts[0].contains("\u{1B}") && texts[0].count { $0 == "\n" } == texts[1].count { $0 == "\n" })
    }

    @Test func theJSONReadsBack() throws {
        let status = try ask(.sample("uoo"), .sample())
        guard case .relay(let relay) = status else { throw CancellationError() }
        #expect(try RelayStatus(answer: Array(status.json.utf8)) == relay)
    }

    @Test func aMissingSocketIsAFailure() throws {
        let directory = try TemporaryFolder()
        #expect(throws: StatusClient.Failure.self) { try StatusClient.ask(directory.path + "/nobody.sock") }
    }
}
