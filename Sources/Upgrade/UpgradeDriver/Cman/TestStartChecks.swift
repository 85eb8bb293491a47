import CmanTools
import Reporting
import UpgradeModel

/// The test starts of one run. A gate asks its probes again and again, and a test start takes seconds.
final class TestStartResults {
    fileprivate struct Key: Hashable {
        var service: String
        var node: String
        var bootID: String?
        /// Converted data needs a test start of its own.
        var followsConversion: Bool
    }

    fileprivate var results: [Key: TestStart.Result] = [:]

    func forget(_ node: String) { results = results.filter { $0.key.node != node } }

    /// Once the service has really run there, its test start is stale news.
    func forget(_ service: String, on node: String) {
        results = results.filter { $0.key.service != service || $0.key.node != node }
    }

    /// One for each service. The failures are among the gate's findings instead.
    var notes: [String] { sentences(merging: false) }

    /// The same for people, with one sentence for the services that have the same result.
    var digest: [String] { sentences(merging: true) }

    /// Those of `digest` that say what has passed.
    var passes: [String] { digest.filter { !$0.hasPrefix("Not ") } }

    private func sentences(merging: Bool) -> [String] {
        struct Outcome: Hashable {
            var service: String
            var isPassed: Bool
            var rest: String
            var nodes: [String] = []
        }
        var nodes: [Outcome: Set<String>] = [:]
        for (key, result) in results where [.passed, .unsuited].contains(result.verdict) {
            let isPassed = result.verdict == .passed
            let omissions = result.details.isEmpty ? "" : " Not tested: \(result.details.joined(separator: "; "))."
            let rest = isPassed ? ".\(omissions)" : ", because \(result.summary)."
            nodes[Outcome(service: key.service, isPassed: isPassed, rest: rest), default: []].insert(key.node)
        }
        let groups = Dictionary(grouping: nodes) {
            Outcome(service: merging ? "" : $0.service, isPassed: $0.isPassed, rest: $0.rest, nodes: $1.sorted())
        }
        return groups.map { outcome, members in
            let names = Phrase.list(members.map(\.key.service).sorted())
            let verb = members.count == 1 ? "has passed its" : "have each passed a"
            let lead = outcome.isPassed ? "\(names) \(verb) test start" : "Not tested: \(names)"
            return "\(lead) on \(Phrase.list(outcome.nodes))\(outcome.rest)"
        }.sorted()
    }
}

/// Whether the services start in isolation on the new systems.
struct TestStartChecks {
    private static let statuses = 100..<600
    /// How many lines of the logs a service's block quotes.
    private static let briefDetails = 2

    let snapshot: CmanSnapshot
    let site: any UpgradeSite
    let accepted: Waivers
    let known: TestStartResults
    var source = GroupProbe.Source.live
    /// Whether Pacemaker runs only the storage, on which the hook `convert-data` has worked.
    var followsConversion = false

    private var state: CmanState { snapshot.state }

    /// Each service of `handovers` is tested on those of `nodes` that may run it.
    func failures(of handovers: some Sequence<Int>, on nodes: [String]) -> [DriverFinding] {
        let owners = snapshot.owners
        return handovers.sorted().flatMap { index in
            (state.storage(of: index).clones.filter(hasApplication) + state.services(of: [index])).flatMap { service in
                let hosts = nodes.filter(service.nodes.contains)
                let pending = hosts.filter { waiver(of: service, on: $0) == nil && !hasRun(service, on: $0) }
                var silence: [DriverFinding] = []
                do throws(DriverFinding) {
                    if !pending.isEmpty { silence = try test(service, of: index, on: pending, owners: owners) }
                } catch {
                    silence = pending.map { untested(service, on: $0, because: error) }
                }
                return silence + hosts.compactMap { finding(about: service, on: $0) }
            }
        }
    }

    private func hasApplication(_ clone: CmanPlan.Service) -> Bool {
        clone.resources.count > clone.hiddenVolumes.count + state.fileSystems(of: clone).count
    }

    /// Returns the nodes that have not answered.
    private func test(_ service: CmanPlan.Service, of handover: Int, on nodes: [String], owners: [String: String])
        throws(DriverFinding) -> [DriverFinding]
    {
        // A test would only prolong the outage of a service that has lost its node.
        guard holder(of: service, in: handover, owners) != nil else {
            for node in nodes { known.results[key(service, node)] = .init(.unsuited, "it does not run anywhere") }
            return []
        }
        let began = site.now
        func report(_ text: String, on node: String) {
            site.report(.detail(text, on: node, at: site.now))
        }
        for node in nodes { report("start \(service.name) in isolation, as a test", on: node) }
        var groups: [TestStart.Group] = []
        for each in withPrerequisites(service) {
            guard let holder = holder(of: each, in: handover, owners) else { continue }
            groups.append(try group(of: each, in: handover, sampledOn: holder))
        }
        var request = TestStart(groups, in: source)
        request.ports = ports(of: service)
        var silence: [DriverFinding] = []
        for answer in site.ask(.testStart(request), on: nodes, for: \.asTestStart) {
            switch answer.result {
            case .success(var result):
                // The administrator has decided that for all nodes, perhaps in an earlier run.
                let waiver = Waiver(.testStart, of: service.group)
                if result.verdict == .hindered, state.progress.waivers.contains(where: { $0.waiver == waiver }) {
                    result = .init(.unsuited, result.summary)
                }
                known.results[key(service, answer.node)] = result
                let verdicts: [TestStart.Verdict: String] = [.passed: "has passed", .failed: "has failed"]
                let verdict = verdicts[result.verdict] ?? "has got no verdict from"
                report("\(service.name) \(verdict) its test start (\(elapsedTime(site.now - began)))", on: answer.node)
            case .failure(let error): silence.append(untested(service, on: answer.node, because: error))
            }
        }
        return silence
    }

    private func hasRun(_ service: CmanPlan.Service, on node: String) -> Bool {
        ![nil, .unsuited].contains(known.results[key(service, node)]?.verdict)
    }

    /// The node that has the storage of `service` mounted.
    private func holder(of service: CmanPlan.Service, in handover: Int, _ owners: [String: String]) -> String? {
        let isClone = state.storage(of: handover).clones.contains { $0.name == service.name }
        guard isClone || followsConversion else { return owners[service.name] }
        guard state.journal.released.contains(handover) else {
            return state.oldNodes.map(\.name).first(where: service.nodes.contains)
        }
        return snapshot.cluster.instances?.first { $0.resource == service.resources.first && $0.isRunning }?.node
    }

    /// In the order of their start.
    private func withPrerequisites(_ service: CmanPlan.Service) -> [CmanPlan.Service] {
        var chain = [service]
        while let name = chain[0].prerequisite, !chain.contains(where: { $0.name == name }),
            let next = state.cman.services.first(where: { $0.name == name })
        {
            chain.insert(next, at: 0)
        }
        return chain
    }

    private func group(of service: CmanPlan.Service, in handover: Int, sampledOn holder: String) throws(DriverFinding)
        -> TestStart.Group
    {
        var group = TestStart.Group(service.group)
        for resource in service.resources {
            group.startLimits[resource] =
                state.plan.startLimit ?? service.startLimits[resource] ?? TestStart.usualStartLimit
        }
        // Any service of the handover may use GFS2, without naming it in cluster.conf.
        let clustered = state.storage(of: handover).clones.flatMap(state.fileSystems).map(\.mount)
        group.mounts = Set(clustered + (service.storage?.mounts ?? [])).sorted()
        guard !group.mounts.isEmpty else { return group }
        let programs = addresses(of: service).flatMap(\.ports).compactMap(\.program)
        let query = StorageSample(of: group.mounts, programs: programs)
        group.sample = try site.ask(.readSample(query), on: holder, for: \.asText)
        return group
    }

    private func addresses(of service: CmanPlan.Service) -> [ServiceAddress] {
        state.plan.addresses.filter { $0.service == service.name }
    }

    private func ports(of service: CmanPlan.Service) -> [TestStart.Port] {
        guard !accepted.contains(.ports) else { return [] }
        return addresses(of: service).flatMap { address in
            address.ports.map { port in
                var request = TestStart.Port(
                    address.endpoint(of: port),
                    delay: state.plan.delay(of: port, at: address),
                    statuses: port.status.map { _ in Self.statuses.filter { port.serves(with: .status($0)) } }
                )
                request.greets = port.greets
                return request
            }
        }
    }

    // MARK: Findings

    private func finding(about service: CmanPlan.Service, on node: String) -> DriverFinding? {
        if let waiver = waiver(of: service, on: node) {
            var skipped = DriverFinding(.resource, node: node, "\(service.name) has had no test start").found(
                by: .testStart
            )
            skipped.waiver = waiver
            return skipped
        }
        guard let result = known.results[key(service, node)] else { return nil }
        let cause = result.summary + (result.details.isEmpty ? "" : " (\(result.details.joined(separator: " | ")))")
        let quoted = Array(result.details.prefix(Self.briefDetails))
        switch result.verdict {
        case .passed, .unsuited: return nil
        case .hindered:
            let waiver = Waiver(.testStart, of: service.group)
            let (doubt, advice) = ("the isolation is the likely cause", "check the service yourself, and pass")
            let brief = quoted + ["Not tested, and \(doubt): \(result.summary).", "If so, \(advice) \(waiver.option)"]
            return DriverFinding(Problem(.unknown, "\(service.name) is not tested, and \(doubt): \(cause)"), node: node)
                .final.about(service.name, brief: brief).offering(waiver, "; if so, \(advice)")
        case .unknown: return untested(service, on: node, because: DriverFinding(.stepFailed, cause)).final
        case .failed:
            let text = "\(service.name) has failed its test start, because \(cause): fix that"
            return DriverFinding(.resource, node: node, text).final
                .about(service.name, brief: quoted + ["Its test start has failed, because \(result.summary)."])
                .offering(.testStart, of: "\(service.group)@\(node)", ", or pass")
        }
    }

    private func untested(_ service: CmanPlan.Service, on node: String, because error: DriverFinding) -> DriverFinding {
        guard !error.isOf(.unreachable) else { return error }
        let text = "\(service.name) is not tested: \(error.node == node ? error.text : error.sentence)"
        return DriverFinding(Problem(.unknown, text), node: node).lasting(HandoverChecks.lag).about(service.name)
            .offering(.testStart, of: "\(service.group)@\(node)", "; fix that, or pass")
    }

    /// A service that needs another host fails on every node, so its group alone is a waiver too.
    private func waiver(of service: CmanPlan.Service, on node: String) -> Waiver? {
        ["\(service.group)@\(node)", service.group].map { Waiver(.testStart, of: $0) }.first(where: accepted.covers)
    }

    private func key(_ service: CmanPlan.Service, _ node: String) -> TestStartResults.Key {
        let bootID = snapshot.survey[node]?.system.bootID
        return .init(service: service.name, node: node, bootID: bootID, followsConversion: followsConversion)
    }
}

extension GateEvaluation {
    private var starts: TestStartChecks {
        get throws { try TestStartChecks(snapshot: sides, site: site, accepted: options.accepted, known: testStarts) }
    }

    /// Before the services of a handover stop, or after their data has been converted.
    func failedStartsOfHandover() throws -> [DriverFinding] {
        var checks = try starts
        checks.followsConversion = gate.name == .trial
        return try checks.failures(of: [stageIndex], on: newSide.map(\.name))
    }

    /// On the node that is about to join.
    func failedStarts(of handovers: [Int]) throws -> [DriverFinding] {
        guard !handovers.isEmpty, let source = try newSystem.configuration(for: node) else { return [] }
        var checks = try starts
        checks.source = source
        return try checks.failures(of: handovers, on: [node.name])
    }
}
