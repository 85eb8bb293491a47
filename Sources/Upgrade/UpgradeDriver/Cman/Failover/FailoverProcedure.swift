import CmanTools

/// The steps that move one service between upgraded nodes: to its other nodes and back, or to a new home.
///
/// Pacemaker would start a service as soon as it has stopped, so each move holds it in between for the checks of a
/// handover. A constraint only draws a service to a node, so Pacemaker can always recover it elsewhere. Each one
/// expires, in case the driver never returns.
struct FailoverProcedure {
    /// After a failed start, the service goes back to the node with its latest local files.
    private static let fallbackScore = "10000"

    let state: CmanState
    let service: CmanPlan.Service
    /// See `FailoverMove`.
    let homes: [String: String]
    let followers: [String]
    let origin: String?
    let hooks: Set<Hook>
    let settle: Double
    let isRollback: Bool

    init(
        of service: CmanPlan.Service,
        homes: [String: String],
        followers: [String],
        origin: String? = nil,
        by method: CmanMethod
    ) {
        (self.service, self.homes, self.followers, self.origin) = (service, homes, followers, origin)
        (state, hooks, settle) = (method.state, method.site.hooks, method.options.settle)
        isRollback = method.isRollingBack
    }

    var home: String { homes[service.name] ?? "" }

    /// With `pinsOthers`, it is known that the services which do not follow can stay where they are.
    func tour(of targets: [String], pinsOthers: Bool) -> [Step] {
        let moves = zip([home] + targets, targets).flatMap { previous, node in
            let pins = pinsOthers ? drawingOthersHome : []
            let changes =
                [drawing(service, to: node), releasing(service, from: previous)] + state.liftingBans(on: node)
            let harmless = Check.harmlessMove(of: service, to: node, by: changes)
            var step = step(.testFailover, "move to \(node)", to: node)
            let checks = [.bothSidesHealthy] + state.baseline + [harmless] + isReady(from: previous, to: node)
            step.gates = [GateDefinition(.failover, checks + requests)]
            step.actions = pins + moving(from: previous, to: node)
            step.actions += [
                .wait(arrival(.failover, at: [service.name: node], canGoBack: true)),
                .set(releasing(service, from: previous)),
            ]
            step.actions += state.settlingFiles(of: movers, on: node)
            return provingDisks + [step]
        }
        return moves + returning(from: targets.last ?? home) + [clearing()]
    }

    func returning(from node: String) -> [Step] {
        var step =
            origin == nil
            ? step(.returnService, "move back to \(home)", to: home)
            : step(.carryService, "move to \(home), with the local files", to: home)
        // The way back from the test is a return, which no hook holds up.
        let isTrial = origin != nil && !isRollback
        let checks = isReady(from: node, to: home) + (isTrial ? requests : [])
        step.gates = [GateDefinition(.failback, checks.map(\.impatient))]
        step.actions = drawingOthersHome + moving(from: node, to: home)
        step.actions.append(.wait(arrival(.failback, at: homes, canGoBack: isTrial)))
        step.actions += state.settlingFiles(of: movers, on: home)
        return provingDisks + [step]
    }

    /// After a failure or an interruption, runs the service on `holder`, which has its latest local files.
    /// `findings` name the starts that have exceeded their limits. If the service `movesOn`, it need not serve there.
    func settling(on holder: String, isRunningThere: Bool, movesOn: Bool = false, after findings: [DriverFinding])
        -> Step
    {
        var step = step(.returnService, "run on \(holder)", to: holder)
        if movesOn { step.move?.isInTransit = true }
        step.actions = isRunningThere ? [] : stopping
        for finding in findings {
            guard let resource = finding.starting, let node = finding.node,
                let owner = affected.first(where: { $0.resources.contains(resource) })
            else { continue }
            step.actions += [Action.send(.cman(.endStarts(group: owner.group)), to: .nodes([node]))]
                .when(.agentAnswers(node))
        }
        // A failure can keep a service stopped on all nodes. Only that of a stop must not be forgotten.
        let rest = [Check.restingWithoutFailedStop] + (isRunningThere ? [] : [.stopped(movers)])
        step.actions.append(.wait(GateDefinition(.failback, rest.map(\.impatient))))
        step.actions += drawingOthersHome + drawn.map { .set(drawing($0, to: holder)) } + releasingAll(but: holder)
        step.actions += affected.map { Action.forgetFailures(group: $0.group) }.when(.pacemakerHasFailures) + starting
        let places = homes.merging(movers.map { ($0.name, holder) }) { _, new in new }
        let running = GateDefinition(.failback, [.arrival(of: affected, at: places, followsCleanup: true)])
        step.actions.append(.wait(movesOn ? running : arrival(.failback, at: places, followsCleanup: true)))
        step.actions += state.settlingFiles(of: movers, on: holder)
        return step
    }

    /// Removes every constraint that the moves can have set, and lets Pacemaker run the services. If they are stopped,
    /// only a constraint can take them to the `holder` of their local files, so that one stays until it expires.
    func clearing(preferring holder: String? = nil) -> Step {
        var step = step(.clearMoves, UpgradeStep.clearMoves.title, to: home)
        if let holder {
            step.actions = drawn.map { .set(drawing($0, to: holder)) } + releasingAll(but: holder) + starting
        } else {
            step.actions = starting + releasingAll(but: home)
        }
        let released = affected.filter { each in holder == nil || !drawn.contains { $0.name == each.name } }
        step.actions += released.compactMap { each in homes[each.name].map { .set(releasing(each, from: $0)) } }
        return step
    }

    /// Opens once `started`, which are among the `movers`, run anywhere.
    func endOfStarts(of started: [CmanPlan.Service]) -> GateDefinition {
        GateDefinition(.failover, [.arrival(of: started.count == movers.count ? affected : started, at: [:])])
    }

    /// In the order of their start.
    var movers: [CmanPlan.Service] {
        state.cman.services.filter { $0.name == service.name || followers.contains($0.name) }
    }

    private var affected: [CmanPlan.Service] { state.cman.services.filter { homes[$0.name] != nil } }
    /// The test knows that its followers need no constraint.
    private var drawn: [CmanPlan.Service] { origin == nil ? [service] : movers }
    private var hasStorage: Bool { movers.contains { $0.storage?.isEmpty == false } }
    private var provingDisks: [Step] { hasStorage ? state.provingDisks(of: state.handovers(of: movers)) : [] }
    private var stopping: [Action] {
        Action.notingProcesses(of: movers, on: .new) + movers.reversed().map { setRole(of: $0, to: "Stopped") }
    }

    private var starting: [Action] { movers.map { setRole(of: $0, to: "Started") } }

    private var drawingOthersHome: [Action] {
        affected.filter { $0.name != service.name && !followers.contains($0.name) }.compactMap { other in
            homes[other.name].map { .set(drawing(other, to: $0)) }
        }
    }

    private func moving(from giver: String, to receiver: String) -> [Action] {
        let move = DiskMove(services: movers, from: giver, to: receiver)
        let released = [Check.stopped(movers)] + (hasStorage ? [.sameDisks(in: move)] : [])
        var actions = state.copyingFilesAhead(of: movers, from: giver, to: receiver)
        actions += (hasStorage ? [.markDisksOfMove(move)] : []) + stopping
        actions += [.wait(GateDefinition(.release, released.map(\.impatient)))] + (hasStorage ? [.reportDisks] : [])
        actions += state.copyingFiles(of: movers, from: giver, to: receiver)
        // The constraints change only while the service is stopped, or Pacemaker would move it at once.
        for each in drawn {
            var fallback = drawing(each, to: giver)
            fallback.value = Self.fallbackScore
            actions += [.set(fallback), .set(drawing(each, to: receiver))]
        }
        return actions + starting
    }

    /// The files would be copied from the wrong node if Pacemaker had moved the service meanwhile.
    private func isReady(from giver: String, to receiver: String) -> [Check] {
        [.arrival(of: movers, at: [service.name: giver])] + (hasStorage ? [.noCopies(of: movers, on: receiver)] : [])
    }

    private func setRole(of service: CmanPlan.Service, to role: String) -> Action {
        .set(CIBChange(.meta(resource: service.group, name: "target-role"), role))
    }

    private var requests: [Check] { hooks.contains(.serving) ? [.servingBeforeStop(of: affected)] : [] }

    private func arrival(
        _ name: Gate,
        at places: [String: String],
        followsCleanup: Bool = false,
        canGoBack: Bool = false
    ) -> GateDefinition {
        var checks = [Check.arrival(of: affected, at: places, followsCleanup: followsCleanup)]
        if state.plan.hasPorts { checks.append(.portsAfterMove) }
        if hooks.contains(.serving) { checks.append(.servingAfterMove(of: affected, canGoBack: canGoBack)) }
        return GateDefinition(name, checks, duration: .settle)
    }

    private func drawing(_ service: CmanPlan.Service, to node: String) -> CIBChange {
        var change = service.preference(for: node)
        change.expires = true
        change.extraLifetime = settle + (state.plan.startLimit ?? 0)
        return change
    }

    private func releasing(_ service: CmanPlan.Service, from node: String) -> CIBChange {
        CIBChange(service.preference(for: node).setting, nil)
    }

    private func releasingAll(but node: String) -> [Action] {
        drawn.flatMap { each in each.nodes.filter { $0 != node }.map { .set(releasing(each, from: $0)) } }
    }

    private func step(_ id: UpgradeStep, _ title: String, to node: String) -> Step {
        var step = Step(id, "\(service.name): \(title)", completedBy: [])
        step.move = FailoverMove(service: service.name, node: node, homes: homes, followers: followers, origin: origin)
        return step
    }
}

extension CmanPlan.Service {
    func preference(for node: String) -> CIBChange {
        CIBChange(.location(resource: group, node: node, role: nil), "INFINITY")
    }
}

extension CmanState {
    func handovers(of services: [CmanPlan.Service]) -> [Int] {
        let names = Set(services.map(\.name))
        return cman.handovers.indices.filter { cman.handovers[$0].services.contains { names.contains($0.name) } }
    }

    /// For a simulation. A move proves the disks of such a node, or is refused.
    func liftingBans(on node: String) -> [CIBChange] {
        journal.disks.bans.filter { $0.placement?.node == node }.map { CIBChange($0, nil) }
    }
}
