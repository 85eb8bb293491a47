import CmanTools
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// What the gates of a move from cman make of a probe without an answer.
@Suite struct UnknownAnswerTests {
    /// What stops the first handover if each query that `reply` answers gets that reply.
    private func finding(_ reply: @escaping (NodeQuery) -> AgentReply?) throws -> DriverFinding {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        _ = try cluster.driver().apply()
        cluster.interceptor = { _, request in
            guard case .query(let query) = request else { return nil }
            return reply(query)
        }
        let seen = try cluster.driver().apply().seen
        #expect(cluster.started.isEmpty)
        return try #require(seen.first)
    }

    @Test func theWaiverOfAProbeCoversOnlyItsCause() throws {
        let found = try ["one cause", "another"].map { cause in
            try finding { query in
                guard case .probeByShell(let probes) = query else { return nil }
                return .answers(probes.mapValues { _ in .unknown(cause: cause) })
            }
        }
        #expect(found[0].text.contains("(one cause)") && found[0].waiver?.check == .stopKnown)
        #expect(found[0].waiver != found[1].waiver)
    }

    @Test func noGateWaitsForAProgramThatTheAgentMisses() throws {
        let found = try finding { query in
            guard case .simulate = query else { return nil }
            return .failure(DriverFinding(.stepFailed, "crm_simulate is not installed"))
        }
        #expect(found.timeout == 0 && found.text.contains("pacemaker-cli"))
    }

    @Test func aFailedProbeKeepsTheFirstNodeOutOfTheRing() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        cluster.editProbe = { _, _, result in result.monitor = 1 }
        #expect(try cluster.driver().apply().seen.first?.check == .inactive)
        cluster.editProbe = { _, _, result in result.doubt = "its agent fails" }
        #expect(try cluster.driver().apply().seen.first?.check == .stopKnown)
        #expect(cluster.ring.isEmpty)
    }
}
