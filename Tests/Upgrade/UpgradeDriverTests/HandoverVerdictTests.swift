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
        let index = try #require(cluster.plan.addresses.firstIndex { $0.service == "service:db" })
        cluster.plan.addresses[index].ports[0].greets = true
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

    /// Each `+` is a good greeting on the new side, and each `-` an error. The last one repeats.
    @Test(arguments: [("--+", true), ("--+-+", false), ("++++-+", false)])
    func anErrorIsExcusedOnlyBeforeTheFirstGreeting(script: String, passes: Bool) throws {
        let index = try #require(cluster.plan.addresses.firstIndex { $0.service == "service:db" })
        cluster.plan.addresses[index].ports[0].greets = true
        var rest = script[...]
        cluster.interceptor = { [unowned cluster] node, request in
            guard case .query(.probePorts(let targets)) = request, targets[0].greetingTime != nil else { return nil }
            let isScripted = cluster.active(onNew: true).contains("db") && node.name == "n2"
            let answer: PortRound.Answer = isScripted && rest.popFirst() == "-" ? .error("421 busy") : .greeting
            return .rounds([PortRound(from: node.name, at: cluster.now, [targets[0].endpoint: .init(answer)])])
        }
        let outcome = try cluster.driver().apply()
        #expect(cluster.active(onNew: true).contains("db") == passes, "\(outcome.text)")
    }

    @Test(arguments: [false, true]) func oneNodesGreetingDoesNotHideAnothersError(isErrorFirst: Bool) {
        let endpoint = Endpoint("192.0.2.1", port: 25)
        let answers: [PortRound.Answer] = isErrorFirst ? [.error("421"), .greeting] : [.greeting, .error("421")]
        let rounds = answers.map { PortRound(from: "n1", at: 0, [endpoint: .init($0)]) }
        #expect(PortView(of: endpoint, in: rounds).answer == .error("421"))
    }

    @Test(arguments: [["mountd", "nlockmgr", "status"], ["nlockmgr"]])
    func theProgramsOfNFSMustBeReachedAgain(reached: [String]) throws {
        let index = try #require(cluster.plan.addresses.firstIndex { $0.service == "service:db" })
        cluster.plan.addresses[index].ports[0].rpcPrograms = ["mountd", "nlockmgr"]
        cluster.interceptor = { [unowned cluster] node, request in
            guard case .query(.probePorts(let targets)) = request, targets.contains(where: \.asksPrograms) else {
                return nil
            }
            let programs = cluster.active(onNew: true).contains("db") ? reached : ["mountd", "nlockmgr"]
            let results = targets.map { ($0.endpoint, PortRound.Result($0.asksPrograms ? .programs(programs) : .open)) }
            return .rounds([PortRound(from: node.name, at: cluster.now, Dictionary(uniqueKeysWithValues: results))])
        }
        let outcome = try cluster.driver().apply()
        #expect(cluster.active(onNew: true).contains("db") == reached.contains("mountd"), "\(outcome.text)")
        #expect(outcome.text.contains("led to mountd at `plan`") == !reached.contains("mountd"), "\(outcome.text)")
    }

    @Test func aWaivedHookIsNotCalledMissing() throws {
        cluster.hooks.insert(.serving)
        let outcome = try cluster.driver { $0.accepted = [.serving] }.apply()
        #expect(outcome.text.contains("because --accept serving skips the hook"), "\(outcome.text)")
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

    @Test(arguments: [[], ["mountd", "status"]]) func theProgramsArriveByName(names: [String]) {
        let endpoint = Endpoint("192.0.2.1", port: 111)
        let output = "0.0 programs=\(names.joined(separator: ","))\n1.0"
        let round = PortRound.list(output, of: [endpoint], from: "n1", endingAt: 1)?.first
        #expect(round?.results[endpoint] == .init(.programs(names)))
    }

    @Test func aGreetingArrivesAsText() {
        let endpoints = [21, 25].map { Endpoint("192.0.2.1", port: $0) }
        let round = PortRound.list("0.0 error=500~OOPS* greeting\n1.0", of: endpoints, from: "n1", endingAt: 1)?.first
        #expect(endpoints.map { round?.results[$0] } == [.init(.error("500 OOPS"), isLocal: true), .init(.greeting)])
    }
}
