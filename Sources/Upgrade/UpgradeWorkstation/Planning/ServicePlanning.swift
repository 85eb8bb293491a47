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
        let catalog = try ask(.readCatalog, on: plan.clusterNodes[0].name, for: \.asCatalog)
        plan.recordHomes(in: survey, catalog: catalog)
    }

    /// Refuses the replicas that `apply` would refuse before the first node.
    func checkReplicas() {
        guard !plan.replicated.isEmpty else { return }
        progress("asking the applications")
        let obstacles = driver.replicaObstacles()
        // This replaces what `check` has found in the CIB alone.
        findings.removeAll { $0.subject == PacemakerUpgrade.Subject.replicas.rawValue }
        findings += obstacles.map { Finding($0.isCatchingUp ? .warning : .critical, about: "replicas", $0.text) }
        if obstacles.isEmpty, !request.accepted.contains(.replicas) {
            let names = Phrase.commaList(plan.replicated.map(\.resource))
            findings.append(.ok("no replica of \(names) is known to be behind", about: "replicas"))
        }
        let hasOwnHook = plan.hookNames?.contains(.healthy) == true
        for service in plan.replicated {
            guard let blindSpot = service.kind.application.blindSpot else { continue }
            let summary = "for \(service.resource), Ringbridge cannot verify \(blindSpot)"
            let remedy = hasOwnHook ? "make sure that your healthy hook does" : "write a healthy hook that does"
            findings.append(Finding(hasOwnHook ? .notice : .warning, about: "replicas", summary, remedy: remedy))
        }
    }

    func simulateSteps() {
        guard let cib, let dc = plan.dc(in: survey) else { return }
        progress("simulating every step")
        var forecast = Forecast(of: plan, in: survey, skipped: Set(plan.idleNodes ?? []))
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
