import CmanTools
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// What a handover checks of a service, and what it then says.
@Suite final class HandoverVerdictTests {
    private let cluster = TwoSidedCluster(.cutover, size: 2)

    private var notices: [String] { cluster.events.filter { $0.event == .notice }.map(\.line) }

    init() throws {
        cluster.addBaseline()
        try #require(cluster.driver().apply().reason == .firstNode)
    }

    @Test(arguments: [PortRound.Answer.greeting, .open, .error("500 OOPS")])
    func aServerThatHasGreetedMustGreetAgain(answer: PortRound.Answer) throws {
        let index = try #require(cluster.plan.serviceAddresses.firstIndex { $0.service == "service:db" })
        cluster.plan.addresses?[index].ports[0].greets = true
        cluster.interceptor = { [unowned cluster] node, request in
            guard case .query(.probePorts(let targets)) = request, targets[0].greetingTime != nil else { return nil }
            let result = PortRound.Result(cluster.active(onNew: true).contains("db") ? answer : .greeting)
            return .rounds([PortRound(from: node.name, at: cluster.now, [targets[0].endpoint: result])])
        }
        let outcome = try cluster.driver().apply()
        guard answer != .greeting else {
            return #expect(outcome.reason == .pointOfNoReturn && notices.contains { $0.contains("greets. No request") })
        }
        #expect(outcome.gate == .trial && cluster.active(onNew: false).contains("db"), "\(outcome.text)")
        #expect(outcome.text.contains(answer == .open ? "is now only open" : "now says \"500 OOPS\""))
    }

    @Test(arguments: [false, true], [false, true])
    func onlyAHookOrTheAdministratorTriesARequest(hasHook: Bool, isAttended: Bool) throws {
        if hasHook { cluster.hooks.insert(.serving) }
        let outcome = try cluster.driver { $0.isAttended = isAttended }.apply()
        #expect(outcome.text.contains("No request was tried") == !hasHook, "\(outcome.text)")
        let verdict = hasHook ? "is open. The hook serving has succeeded" : "is open. No request was tried"
        #expect(notices.contains { $0.hasPrefix("n1: runs service:db") && $0.hasSuffix(verdict) }, "\(notices)")
        guard isAttended, !hasHook else { return #expect(outcome.reason == .pointOfNoReturn) }
        #expect(outcome.reason == .test && outcome.exitStatus == 0 && cluster.active(onNew: false) == ["web"])
        #expect(try cluster.driver { $0.isAttended = true }.apply().reason == .pointOfNoReturn)
    }

    @Test func aGreetingArrivesAsText() {
        let endpoints = [21, 25].map { Endpoint("192.0.2.1", port: $0) }
        let round = PortRound.list("0.0 error=500~OOPS* greeting\n1.0", of: endpoints, from: "n1", endingAt: 1)?.first
        #expect(endpoints.map { round?.results[$0] } == [.init(.error("500 OOPS"), isLocal: true), .init(.greeting)])
    }
}
