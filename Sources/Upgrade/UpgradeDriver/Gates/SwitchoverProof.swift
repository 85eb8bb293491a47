import Applications
import Reporting
import UpgradeModel

extension UpgradeSite {
    /// Completes a primary's answer that has only its position: each of `replicas` must reach that.
    func completing(_ answer: ApplicationAnswer, about service: ReplicatedService, from replicas: [String])
        -> ApplicationAnswer
    {
        guard let position = answer.position else { return answer }
        var (complete, question) = (answer, service)
        question.goal = position
        for reply in ask(.askApplication(question), on: replicas.filter { answer.states[$0] == nil }, for: \.asAnswer) {
            switch reply.result {
            case .success(let own): complete.states[reply.node] = own.states[reply.node]
            case .failure(let failure): complete.states[reply.node] = .notInSync("it cannot be asked: \(failure.text)")
            }
        }
        return complete
    }
}

extension UpgradePlan {
    /// Whether only a hook or the administrator can tell that a replica of `service` is in sync.
    func needsOutsideProof(_ service: ServiceBaseline) -> Bool {
        !service.canBeQueried && !answers.resourcesWithoutData.contains(service.resource)
    }

    /// For `plan`. `hasHook` means a hook `healthy` that tests an application.
    package func findingsOnProof(hasHook: Bool) -> [Finding] {
        replicated.compactMap { service -> Finding? in
            guard service.canBeQueried || needsOutsideProof(service) else {
                return Finding(.notice, about: "replicas", "\(service.resource) keeps no data, as you have stated")
            }
            let unseen = service.isInBundle ? "that the copies in its bundle are in sync" : nil
            guard let blindSpot = unseen ?? service.kind.application.blindSpot else { return nil }
            let summary = "for \(service.resource), Ringbridge cannot verify \(blindSpot)"
            guard !hasHook else {
                return Finding(.notice, about: "replicas", summary, remedy: "make sure that your healthy hook does")
            }
            var remedy = "write a healthy hook that does"
            if !service.canBeQueried {
                remedy += ", or pass --without-data \(Shell.word(service.resource)) if it keeps none; "
                remedy += "otherwise `apply` holds before each switchover until you confirm it"
            }
            return .warn(summary, remedy: remedy, about: "replicas")
        }
    }
}

/// The proof for an application that the driver cannot query.
extension GateEvaluation {
    func unprovenSwitchovers() throws(DriverFinding) -> [DriverFinding] {
        // The live services count, because one may have been added since `plan`, or be known only to this release.
        let moving = try liveServices().filter {
            $0.copies.count > 1 && snapshot.plan.needsOutsideProof(ServiceBaseline($0)) && !isVouchedFor($0)
        }
        let switchovers = moving.flatMap { service in
            departingPrimaries(of: service).map { (resource: service.resource, node: $0) }
        }
        guard !switchovers.isEmpty else { return [] }
        var reason = "no hook tests that"
        if site.hookTestsApplication {
            // A hook that is among the gate's checks has passed by now, or was waived.
            guard !gate.checks.contains(.application), !gate.checks.contains(.applicationInRollback) else { return [] }
            let givers = snapshot.plan.nodes.filter { switchovers.map(\.node).contains($0.name) }
            guard let failure = ask(.healthy, about: givers).first else { return [] }
            reason = failure.text
        }
        return switchovers.map { resource, node in
            let text = "Ringbridge cannot tell whether the other copies of \(resource) are in sync, and \(reason)"
            return DriverFinding(Problem(.replica, text), node: node).final.offering(
                .switchover,
                of: "\(resource)@\(node)",
                ": verify them, then pass"
            )
        }
    }

    /// `plan` has refused those that it knew. A way back is never refused.
    func unguardedBundles() throws(DriverFinding) -> [DriverFinding] {
        guard gate.name == .leave, case .node(_, .upgrade) = gate.subject else { return [] }
        return try liveServices().map(ServiceBaseline.init).compactMap { service in
            service.dangerOfBundle.map {
                DriverFinding(Problem(.replica, $0)).final
                    .offering(.bundlePromotion, of: service.resource, ": if its agent prevents that, pass")
            }
        }
    }

    /// The nodes that lose a working primary once the gate opens. A dead one has nothing to hand over.
    private func departingPrimaries(of service: ReplicatedService) -> [String] {
        let primaries = service.isInBundle ? service.primaries : snapshot.answeringPrimaries(of: service.resource)
        let hosts = Set(primaries.map(snapshot.host))
        guard let node = gate.node else {
            // Only a failback moves primaries without a visit.
            let home = snapshot.plan.replicated.first { $0.resource == service.resource }?.primary
            return home.map { hosts.subtracting([$0]).sorted() } ?? []
        }
        // A container whose host is unknown may be on this node.
        let mayBeHere = service.isInBundle && !hosts.isSubset(of: snapshot.plan.order)
        return hosts.contains(node.name) || mayBeHere ? [node.name] : []
    }

    /// The administrator has just verified the copy that a retreat has recalled from its standby.
    private func isVouchedFor(_ service: ReplicatedService) -> Bool {
        guard gate.name == .retreat, let visit = snapshot.progress.visit, visit.hasDone(.resync) else { return false }
        return options.accepted.covers(
            ReturningCopy(resource: service.resource, node: visit.node).waiver(of: .caughtUp)
        )
    }
}

extension UpgradeStep {
    /// Whether a confirmation of a switchover is used up after this step, or too old.
    var endsConfirmation: Bool { [.download, .switchover, .standby, .stop, .end, .withdraw].contains(self) }
}

extension DriverOutcome {
    static func needsConfirmation(_ findings: [DriverFinding]) -> DriverOutcome {
        let options = findings.compactMap(\.waiver?.option).joined(separator: " ")
        let remedy =
            "Once the replicas have all that the primary has, repeat the command with \(options). "
            + "That confirms only this switchover.\n"
            + "To avoid such holds, add a hook healthy that tests the replication, "
            + "or pass --without-data for a resource that keeps no data."
        let summary = "A primary stays where it is until you have verified its replicas:"
        var outcome = held(.application, summary, node: findings.first?.node, remedy: remedy)
        outcome.seen = findings
        return outcome
    }
}
