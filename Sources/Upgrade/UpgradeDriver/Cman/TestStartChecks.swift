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

    /// The failures are among the gate's findings instead.
    var notes: [String] {
        var nodes: [[String]: Set<String>] = [:]
        for (key, result) in results {
            let isPassed = result.verdict == .passed
            guard isPassed || result.verdict == .unsuited else { continue }
            let rest = result.details.isEmpty ? "" : " Not tested: \(result.details.joined(separator: "; "))."
            let parts =
                isPassed
                ? ["\(key.service) has passed its test start", ".\(rest)"]
                : ["Not tested: \(key.service)", ", because \(result.summary)."]
            nodes[parts, default: []].insert(key.node)
        }
        return nodes.map { "\($0[0]) on \(Phrase.list($1.sorted()))\($0[1])" }.sorted()
    }
}

/// Whether the services start in isolation on the new systems.
struct TestStartChecks {
    private static let statuses = 100..<600

    let snapshot: CmanSnapshot
    let site: any UpgradeSite
    let accepted: Waivers
    let known: TestStartResults
    var source = GroupProbe.Source.live
    /// Whether Pacemaker runs only the storage, on which the hook `convert-data` has worked.
    var followsConversion = false

    private var state: CmanState { snapshot.state }

    /// Each service of `handovers` is tested on those of `nodes` that may run it.
    func failures(of handovers: some Sequence<Int>, on nodes: [String]) -> [Obstacle] {
        let owners = snapshot.owners
        return handovers.sorted().flatMap { index in
            (state.storage(of: index).clones.filter(hasApplication) + state.services(of: [index])).flatMap { service in
                let hosts = nodes.filter(service.nodes.contains)
                let pending = hosts.filter { waiver(of: service, on: $0) == nil && !hasRun(service, on: $0) }
                var silence: [Obstacle] = []
                do throws(Obstacle) {
                    if !pending.isEmpty { silence = try test(service, of: index, on: pending, owners: owners) }
                } catch {
                    silence = pending.map { untested(service, on: $0, because: error) }
                }
                return silence + hosts.compactMap { finding(about: service, on: $0) }
            }
        }
    }

    private func hasApplication(_ clone: CmanPlan.Service) -> Bool {
        clone.resources.count > (clone.hiddenVolumes ?? []).count + state.fileSystems(of: clone).count
    }

    /// Returns the nodes that have not answered.
    private func test(_ service: CmanPlan.Service, of handover: Int, on nodes: [String], owners: [String: String])
        throws(Obstacle) -> [Obstacle]
    {
        // A test would only prolong the outage of a service that has lost its node.
        guard holder(of: service, in: handover, owners) != nil else {
            for node in nodes { known.results[key(service, node)] = .init(.unsuited, "it does not run anywhere") }
            return []
        }
        let began = site.now
        var groups: [TestStart.Group] = []
        for each in withPrerequisites(service) {
            guard let holder = holder(of: each, in: handover, owners) else { continue }
            groups.append(try group(of: each, in: handover, sampledOn: holder))
        }
        var request = TestStart(groups, in: source)
        request.ports = ports(of: service)
        var silence: [Obstacle] = []
        for answer in site.ask(.testStart(request), on: nodes, for: \.asTestStart) {
            switch answer.result {
            case .success(let result):
                known.results[key(service, answer.node)] = result
                guard result.verdict == .passed else { continue }
                let text = "the test start of \(service.name) took \(elapsedTime(site.now - began)); \(result.summary)"
                site.report(DriverEvent(event: .notice, time: site.now, node: answer.node, text: text))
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

    private func group(of service: CmanPlan.Service, in handover: Int, sampledOn holder: String) throws(Obstacle)
        -> TestStart.Group
    {
        var group = TestStart.Group(service.group)
        for resource in service.resources {
            group.startLimits[resource] =
                state.plan.startLimit ?? service.startLimits?[resource] ?? TestStart.usualStartLimit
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
        state.plan.serviceAddresses.filter { $0.service == service.name }
    }

    private func ports(of service: CmanPlan.Service) -> [TestStart.Port] {
        guard !accepted.contains(.ports) else { return [] }
        return addresses(of: service).flatMap { address in
            address.ports.map { port in
                TestStart.Port(
                    address.endpoint(of: port),
                    delay: state.plan.delay(of: port, at: address),
                    statuses: port.status.map { _ in Self.statuses.filter { port.serves(with: .status($0)) } }
                )
            }
        }
    }

    // MARK: Findings

    private func finding(about service: CmanPlan.Service, on node: String) -> Obstacle? {
        if let waiver = waiver(of: service, on: node) {
            var skipped = Obstacle(.resource, node: node, "\(service.name) has had no test start").found(by: .testStart)
            skipped.waiver = waiver
            return skipped
        }
        guard let result = known.results[key(service, node)] else { return nil }
        let cause = result.summary + (result.details.isEmpty ? "" : " (\(result.details.joined(separator: " | ")))")
        switch result.verdict {
        case .passed, .unsuited: return nil
        case .unknown: return untested(service, on: node, because: Obstacle(.stepFailed, cause)).final
        case .failed:
            let text = "\(service.name) has failed its test start, because \(cause): fix that"
            return Obstacle(.resource, node: node, text).final
                .offering(.testStart, of: "\(service.group)@\(node)", "; if the isolation is the cause, pass")
        }
    }

    private func untested(_ service: CmanPlan.Service, on node: String, because error: Obstacle) -> Obstacle {
        guard !error.isOf(.unreachable) else { return error }
        let text = "\(service.name) is not tested: \(error.node == node ? error.text : error.sentence)"
        return Obstacle(Problem(.unknown, text), node: node).lasting(HandoverChecks.lag)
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
    func failedStartsOfHandover() throws -> [Obstacle] {
        var checks = try starts
        checks.followsConversion = gate.name == .trial
        return try checks.failures(of: [stageIndex], on: newSide.map(\.name))
    }

    /// On the node that is about to join.
    func failedStarts(of handovers: [Int]) throws -> [Obstacle] {
        guard !handovers.isEmpty, let source = try newSystem.configuration(for: node) else { return [] }
        var checks = try starts
        checks.source = source
        return try checks.failures(of: handovers, on: [node.name])
    }
}
