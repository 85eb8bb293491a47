import Reporting
import UpgradeModel

/// One wait for one gate.
struct GateWait {
    /// How many seconds daemons may need after a step. A remedy would mislead during that time.
    private static let ordinaryWait = 15.0
    /// How many seconds a monitor operation gets to report its result.
    private static let monitorMargin = 5.0
    private static let pollInterval = 0.5...3.0
    /// The longest interval while a failure would begin a retreat, and at an urgent gate.
    private static let watchInterval = 2.0
    private static let urgentInterval = 1.0

    private let driver: Driver
    private let gate: GateDefinition
    private let checks: [Check]
    private let syncTimeout: Double
    private var timer: GateTimer
    private var catalog: ResourceCatalog?
    /// When the probes last passed; nil if they have to be asked.
    private var probedAt: Double?
    private var lastEvent: DriverEvent?

    private var site: any UpgradeSite { driver.site }
    private var lifetime: Double { driver.plan.answerLifetime }

    /// `limit` replaces the timeouts of the options.
    init(for gate: GateDefinition, driver: Driver, limit: Double? = nil) {
        syncTimeout = limit ?? driver.options.syncTimeout
        self.driver = driver
        self.gate = gate
        checks = gate.checks.filter { !driver.options.accepted.skips($0) }
        timer = GateTimer(start: driver.site.now, timeout: limit ?? driver.options.timeout)
        timer.duration = gate.duration == nil ? 0 : driver.options.settle
        // The steps up to the standby share a gate, and need not repeat its probes within seconds.
        if let last = driver.lastOpening, last.gate.repeats(gate) { probedAt = last.probedAt }
    }

    /// Returns the snapshot on which the gate opened, or on which its own or the step's condition no longer held.
    mutating func run(while condition: Condition?, retreats: Bool = false) throws -> ClusterSnapshot {
        while true {
            driver.yieldToMove(from: gate.node)
            let snapshot = driver.surveyCluster()
            if try driver.method.tend(snapshot) {
                // Pacemaker may react to the end of a ban.
                driver.sleep(Self.pollInterval.lowerBound)
                continue
            }
            let harm = retreats ? driver.method.harm(in: snapshot) : []
            guard harm.isEmpty else { throw driver.failure(at: gate.name, gate.node, harm, on: snapshot) }
            guard [condition, gate.condition].allSatisfy({ snapshot.holds($0, for: gate.node) }) else {
                return snapshot
            }
            let evaluation = GateEvaluation(gate, on: snapshot, site: site, options: driver.options)
            var findings = surveyFindings(evaluation)
            if gate.duration == .trial { timer.notePlacement(snapshot.instances) }
            let isDue = timer.remaining(at: snapshot.survey.time) <= 0
            if findings.isEmpty, needsProbes(at: snapshot.survey.time, isDue: isDue) {
                evaluation.fencingProofs = driver.fencingProofs
                evaluation.testStarts = driver.testStarts
                evaluation.diskVerdicts = driver.diskVerdicts
                findings = probeFindings(evaluation)
                driver.fencingProofs = evaluation.fencingProofs
                if findings.isEmpty { try driver.recordWaivers(of: evaluation.waived) }
                probedAt = site.now
                for (resource, times) in evaluation.commits { driver.availability.note(times, of: resource) }
                // The cluster may have changed during a slow probe.
                if findings.isEmpty, !driver.hasFreshSurvey { continue }
            }
            timer.note(findings, at: site.now)
            if findings.isEmpty, isDue {
                try driver.recordWaivers(of: evaluation.waived)
                return open(on: snapshot)
            }
            if !findings.isEmpty { try handle(findings, on: snapshot) }
            report(findings, on: snapshot)
            var backoff = min((site.now - timer.start) / 10, Self.pollInterval.upperBound)
            if retreats { backoff = min(backoff, snapshot.survey.time + Self.watchInterval - site.now) }
            if gate.isUrgent {
                let lacksOnlyScores = !findings.isEmpty && findings.allSatisfy { $0.check == .replicas }
                if lacksOnlyScores { driver.method.updateScores(on: snapshot) }
                backoff = min(backoff, Self.urgentInterval)
            }
            backoff = min(backoff, end(ofWaitFor: findings) - site.now)
            if gate.name == .stop, findings.contains(where: { $0.isOf(.notMoved) }), snapshot.transition != nil {
                driver.movingDC = snapshot.dc?.name
                backoff = 0
            }
            driver.sleep(max(backoff, Self.pollInterval.lowerBound))
        }
    }

    private mutating func surveyFindings(_ evaluation: GateEvaluation) -> [DriverFinding] {
        let snapshot = evaluation.snapshot
        let findings = evaluation.findings(of: checks.filter { $0.phase != .probe })
        guard findings.isEmpty else { return findings }
        if gate.duration == .trial, !driver.options.accepted.contains(.servicesSurvive) {
            do { try setTrialDuration(on: snapshot) } catch { return [error] }
        }
        guard site.now - snapshot.survey.time > lifetime else { return [] }
        let slowest = site.slowestQuery(since: snapshot.survey.time)
        let delay = slowest.map { "\($0.text) was the slowest query, and " } ?? ""
        let text =
            "\(delay)the nodes took more than \(Int(lifetime)) s to answer: check the load, or raise --query-timeout"
        return [DriverFinding(Problem(.unknown, text), node: slowest?.node)]
    }

    /// The replicas come first, so that a resynchronisation gets its own timeout, and again after slow probes.
    private func probeFindings(_ evaluation: GateEvaluation) -> [DriverFinding] {
        let start = site.now
        let findings = evaluation.findings(of: checks.filter { $0.phase == .probe })
        guard findings.isEmpty, site.now - start > lifetime else { return findings }
        evaluation.services = nil
        return evaluation.findings(of: checks.filter { $0 == .replication || $0 == .replicas })
    }

    private mutating func setTrialDuration(on snapshot: ClusterSnapshot) throws(DriverFinding) {
        guard let instances = snapshot.instances else { throw snapshot.noDC }
        if catalog == nil { catalog = try driver.readCatalog(on: snapshot) }
        var tried = Set(instances.filter { !$0.isFenceDevice }.map(\.resource))
        if gate.name != .pointOfNoReturn {
            tried.formIntersection(snapshot.servicesOnTrial(without: gate.node))
        } else if let proved = snapshot.progress.visit?.tried, !proved.isEmpty, !checks.contains(.applicationInStandby)
        {
            tried.subtract(proved)
            if tried.isEmpty { timer.duration = 0 }
        }
        let intervals = tried.compactMap { catalog?.primitives[$0]?.monitorInterval }
        if let longest = intervals.max() { timer.duration = max(driver.options.settle, longest + Self.monitorMargin) }
    }

    private func needsProbes(at time: Double, isDue: Bool) -> Bool {
        guard let probedAt else { return true }
        let predatesEndOfTrial = gate.duration == .trial && timer.remaining(at: probedAt) > 0
        return isDue && (time - probedAt > lifetime || predatesEndOfTrial)
    }

    private func open(on snapshot: ClusterSnapshot) -> ClusterSnapshot {
        if gate.name == .next { driver.availability.endGaps(at: timer.passingSince ?? site.now) }
        driver.lastOpening = Driver.Opening(
            gate: gate,
            snapshot: snapshot,
            probedAt: probedAt
        )
        var event = DriverEvent(event: .gate, time: site.now, node: gate.node?.name, text: "", gate: gate.name)
        event.checks = checks.filter { !driver.options.accepted.contains($0) }
        site.report(event)
        return snapshot
    }

    /// Throws if the gate must not wait any longer.
    private mutating func handle(_ findings: [DriverFinding], on snapshot: ClusterSnapshot) throws {
        probedAt = nil
        if let node = gate.node, findings.contains(where: { $0.check == .consent && $0.isOf(.pointOfNoReturn) }) {
            throw driver.method.pointOfNoReturn(at: node, on: snapshot)
        }
        if findings.allSatisfy({ $0.isOf(.manualStep) }) { throw DriverOutcome.needsOperator(findings) }
        if findings.allSatisfy({ $0.waiver?.check == .switchover }) { throw DriverOutcome.needsConfirmation(findings) }
        if findings.allSatisfy(\.isCatchingUp), !timer.noteResynchronisation(at: site.now, limit: syncTimeout) {
            var outcome = driver.failure(at: gate.name, gate.node, findings, on: snapshot)
            outcome.remedy = "The replica needs more than --sync-timeout. Repeat the command to keep waiting."
            throw outcome
        }
        if findings.allSatisfy(\.isPartOfTransition), let actions = snapshot.transition {
            var known = catalog
            timer.noteTransition(actions, at: site.now) { [driver] in
                known = known ?? (try? driver.readCatalog(on: snapshot))
                return known
            }
            catalog = known
        }
        if site.now >= timer.expiry { throw driver.failure(at: gate.name, gate.node, findings, on: snapshot) }
    }

    private mutating func report(_ findings: [DriverFinding], on snapshot: ClusterSnapshot) {
        let text = text(for: findings, on: snapshot)
        let end = end(ofWaitFor: findings)
        let hasMoved = abs(end - (lastEvent?.until ?? end)) > Self.pollInterval.upperBound
        guard text != lastEvent?.text || findings != lastEvent?.seen || hasMoved else { return }
        var event = DriverEvent(event: .waiting, time: site.now, node: gate.node?.name, text: text, gate: gate.name)
        event.seen = findings
        event.since = timer.start
        event.until = end
        site.report(event)
        lastEvent = event
    }

    private func end(ofWaitFor findings: [DriverFinding]) -> Double {
        guard !findings.isEmpty else { return site.now + timer.remaining(at: site.now) }
        guard findings.allSatisfy(\.isCatchingUp) else { return timer.expiry }
        return timer.endOfResynchronisation(limit: syncTimeout) ?? timer.expiry
    }

    private func text(for findings: [DriverFinding], on snapshot: ClusterSnapshot) -> String {
        guard let first = findings.first(where: { !$0.isPartOfTransition }) ?? findings.last else {
            if checks == [.alone] { return "waiting \(Int(timer.duration)) s for any sign of the other node" }
            let subject =
                gate.duration == .trial ? "the services have run without a failure" : "the cluster has been healthy"
            return "waiting until \(subject) for \(Int(timer.duration)) s"
        }
        if let progress = first.progress { return progress }
        let isRebooting = first.check == .system && (first.isOf(.unreachable) || first.isOf(.wrongBoot))
        if isRebooting, snapshot.expectsReboot {
            let isAssumed = first.isOf(.wrongBoot) && snapshot.assumesReboot
            let reason = isAssumed ? ", because no hook has printed `ringbridge-reboot no`" : ""
            return "waiting for the node to reboot\(reason)"
        }
        let lead = first.check.map { "waiting until \($0.requirement)" } ?? "waiting \(gate.name.purpose)"
        if first.isPartOfTransition, let actions = snapshot.transition {
            return actions.isEmpty ? lead : "waiting for Pacemaker: \(Phrase.commaList(actions.map(\.text)))"
        }
        // Pacemaker writes the CIB a moment after each change, so a wait for that is ordinary at any gate.
        let isUnexpected = gate.name == .leave && first.check != .storage && snapshot.progress.nodeInStandby == nil
        guard isUnexpected || site.now - timer.start >= Self.ordinaryWait else { return lead }
        if let state = first.passingState { return "\(lead): \(state)" }
        return "\(lead): \(first.node == gate.node?.name ? first.text : first.sentence)"
    }
}
