import Applications
import PacemakerPreflight
import Reporting
import UpgradeDriver
import UpgradeModel

/// The upgrade's effect on the services: their redundancy, the order of the nodes, and every move.
extension Planner {
    /// Asks the nodes as `apply` would. It has no journal, and changes nothing.
    var driver: Driver {
        var options = Driver.Options()
        options.expendable = request.expendable
        return Driver(plan, progress: UpgradeProgress(), site: site, options: options)
    }

    func planOrder() throws {
        findings += plan.reorder(in: survey, chosen: request.order)
        do { plan.expendable = try driver.resolveExpendable() } catch let outcome as DriverOutcome {
            fail("resources", outcome.summary, remedy: outcome.remedy ?? "omit --allow-stop")
        }
        guard request.failsBack, plan.hasPacemaker else { return }
        let catalog = try ask(.readCatalog, on: plan.pacemakerNodes[0].name, for: \.asCatalog)
        plan.recordHomes(in: survey, catalog: catalog)
    }

    /// Refuses the replicas that `apply` would refuse before the first node.
    func checkReplicas() {
        recordDRBD()
        refuseUnpairedEnqueueServers()
        checkStatementsOnData()
        guard !plan.replicated.isEmpty || !plan.drbd.isEmpty else { return }
        progress("asking the applications")
        let lagging = driver.replicaFindings()
        // This replaces what `check` has found in the CIB alone.
        findings.removeAll { $0.section == .replicas }
        findings += lagging.map { Finding($0.isCatchingUp ? .warning : .critical, about: "replicas", $0.text) }
        let names = plan.replicated.filter(\.canBeQueried).map(\.resource) + plan.drbd.keys.sorted()
        if lagging.isEmpty, !names.isEmpty, !request.accepted.contains(.replicas) {
            findings.append(.ok("no replica of \(Phrase.commaList(names)) is known to be behind", about: "replicas"))
        }
        checkAbsence()
        findings += plan.findingsOnTrial + plan.findingsOnBundles
        findings += plan.findingsOnProof(hasHook: site.hookTestsApplication)
    }

    private func checkStatementsOnData() {
        let promotable = cib?.replicatedServices.map(\.resource) ?? []
        for name in plan.answers.resourcesWithoutData where !promotable.contains(name) {
            fail(
                "options",
                "--without-data \(name) names no promotable resource",
                remedy: "give the id of its primitive"
            )
        }
    }

    private func refuseUnpairedEnqueueServers() {
        let unpaired = (cib?.replicatedServices ?? []).filter { $0.kind == .sapEnqueue && $0.replicaResource == nil }
        guard !unpaired.isEmpty, !request.accepted.contains(.replication) else { return }
        let summary = "the enqueue replication of \(Phrase.commaList(unpaired.map(\.resource))) is unknown"
        fail(
            "applications",
            summary,
            remedy: "tie each ERS to its server by a colocation, or pass --accept replication"
        )
    }

    /// A resource that is up on only one node has no copy in this cluster.
    private func recordDRBD() {
        guard let cib, !request.accepted.contains(.replication) else { return }
        let managed = Set(cib.replicatedServices.compactMap { $0.parameters["drbd_resource"] })
        var holders: [String: [String]] = [:]
        for answer in site.ask(.readDRBD(isExpected: mentionsDRBD), on: plan.order, for: \.asDRBD) {
            switch answer.result {
            case .success(let resources):
                for name in resources.keys where !managed.contains(name) {
                    holders[name, default: []].append(answer.node)
                }
            case .failure(let finding):
                let summary = "DRBD resources without a promotable clone are not checked (\(finding.sentence))"
                let waiver = Waiver(.replication, of: "drbdsetup@\(answer.node)")
                let remedy = "check any in a healthy hook"
                if request.accepted.covers(waiver) {
                    findings.append(.warn(summary, remedy: remedy, about: "applications"))
                } else {
                    fail("applications", summary, remedy: "fix that, or \(remedy) and pass \(waiver.option)")
                }
            }
        }
        plan.drbd = holders.filter { $0.value.count > 1 }
    }

    private func checkAbsence() {
        for service in cib?.replicatedServices ?? [] where service.isRedundant {
            let query = NodeQuery.readRisks(service, absence: plan.assumedNodeTime)
            for answer in site.ask(query, on: service.respondents.filter(plan.order.contains), for: \.asRisks) {
                switch answer.result {
                case .success(let risks): findings += risks.map { $0.about("replicas") }
                case .failure(let finding):
                    let question = "whether a replica of \(service.resource) can catch up after its absence"
                    note("replicas", "not checked: \(question) (\(finding.sentence))")
                }
            }
        }
    }

    func simulateSteps() {
        guard let cib, let dc = plan.dc(in: survey) else { return }
        progress("simulating every step")
        var forecast = Forecast(of: plan, in: survey, skipped: Set(plan.idleNodes))
        let script = forecast.script
        do {
            let results = try site.ask(.simulate(script), on: dc) { $0.asSimulation(count: script.count) }
            forecast.evaluate(results)
        } catch {
            let remedy = "`apply` asks it again before each node, and needs an answer or --accept standby"
            return findings.append(
                .warn("crm_simulate gave no forecast (\(error.sentence))", remedy: remedy, about: "forecast")
            )
        }
        findings += forecast.findings
        for limit in cib.simulationLimits { note("forecast", "crm_simulate cannot judge \(limit)") }
        self.forecast = forecast
    }
}
