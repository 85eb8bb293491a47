import CmanTools
import Reporting
import UpgradeModel

/// The checks of the two sides, and of the bridge between them.
extension CmanSnapshot {
    /// For how many seconds a node that answers may still be starting cman.
    private static let bootTime = 60.0
    /// For how many seconds a change of the quorum may take to reach every member.
    static let quorumLag = 90.0

    static func noList(in report: CmanReport) -> DriverFinding {
        let cause = report.clustatFailure.map { " (\($0))" } ?? ""
        let remedy = "run `/etc/init.d/rgmanager start` if that has stopped, or else check the node's load"
        return DriverFinding(Problem(.unknown, "`clustat -x` has given no list of services\(cause): \(remedy)"))
    }

    /// Why `nodes` are not one quorate cman cluster.
    func membership(of nodes: [UpgradePlan.Node]) -> [DriverFinding] {
        let stopped = nodes.filter { survey.cman[$0.name].map { $0.membership == nil && !$0.isBusy } == true }
        // What the other nodes would report only follows from that.
        guard stopped.isEmpty else {
            return findings(on: nodes) + stopped.map(absenceOfCman)
        }
        return findings(on: nodes) { report in
            guard let membership = report.membership else { return [] }
            guard membership.isSettled else { return [DriverFinding(.cman, "cman is in a transition: wait for it")] }
            if let name = state.journal.fencedNodes.sorted().first(where: { membership.members[$0] != nil }) {
                let text =
                    "\(name) was confirmed as fenced, but is a member again, and may run services: "
                    + "leave it on, and run `apply` without --fence or --confirm-fenced, which takes it in"
                return [DriverFinding(.cman, text)]
            }
            let missing = nodes.map(\.name).filter { membership.members[$0] == nil }
            guard missing.isEmpty else {
                return [DriverFinding(Problem(.nodeMissing, "not a member of cman: \(Phrase.commaList(missing))"))]
            }
            guard !membership.isQuorate else { return [] }
            let remedy =
                state.plan.method == .bridge
                ? "start the nodes that are down, and the bridge if it should run"
                : "if no other node runs cman, run `cman_tool expected -e \(membership.votes)` there"
            let text = "cman has \(membership.votes) of the \(membership.quorum) votes that it needs: \(remedy)"
            return [DriverFinding(Problem(.noQuorum, text))]
        }
    }

    /// The driver itself starts the cman of the node that it visits.
    private func absenceOfCman(on node: UpgradePlan.Node) -> DriverFinding {
        let commands = state.cman[node].scripts.map { "\($0.path) start" }.joined(separator: " && ")
        let remedy = state.oldNodes.contains(node) ? "run `\(commands)`" : "read its log"
        return DriverFinding(.cman, node: node.name, "cman does not run: \(remedy)").lasting(Self.bootTime)
    }

    /// Also whether each rgmanager knows the services, and whether anything uses locks that the new side cannot see.
    func cmanHealth(of nodes: [UpgradePlan.Node]) -> [DriverFinding] {
        let faults = membership(of: nodes)
        guard faults.isEmpty else { return faults }
        let services = state.oldServices.map(\.name)
        let managers = nodes.filter { state.cman[$0].scripts.contains(.rgmanager) }
        let planned = state.cman.lockUsers
        let locks = findings(on: nodes) { report in
            report.lockUsers.filter { !planned.contains($0) || !state.mayOldSideLock }.map { user in
                planned.contains(user)
                    ? DriverFinding(
                        .twoOwners,
                        "\(user) is active, although Pacemaker has the storage: stop it at once"
                    )
                    .final
                    : DriverFinding(
                        .cman,
                        "\(user) is not in the plan, and the sides share no locks: stop it on all nodes"
                    )
            }
        }
        return locks
            + findings(on: managers) { report in
                guard report.services != nil || services.isEmpty else { return [Self.noList(in: report)] }
                return services.compactMap { name in
                    switch report.services?[name]?.state {
                    case nil: DriverFinding(.cman, "`clustat` does not list \(name): read rgmanager's log")
                    case .changing: DriverFinding(.cman, "rgmanager is starting or stopping \(name): wait for it")
                    case .frozen:
                        DriverFinding(.cman, "\(name) is frozen: run `\(Shell.line(["clusvcadm", "-U", name]))`")
                    case .started, .stopped, .disabled, .failed: nil
                    }
                }
            }
    }

    /// Why cman might need more than a majority of `votes`.
    func excessQuorum(over votes: Int) -> [DriverFinding] {
        let stopped = state.oldNodes.filter { survey.cman[$0.name].map { $0.membership == nil } == true }
        return stopped.map(absenceOfCman)
            + findings(on: state.oldNodes) { report in
                guard let cman = report.membership else { return [] }
                guard cman.expectedVotes > votes || cman.quorum > votes / 2 + 1 else { return [] }
                // RHEL 5 counts a node that has left until its token timeout.
                let text =
                    "cman has a quorum of \(cman.quorum), with expected votes of \(cman.expectedVotes): "
                    + "if that lasts, run `cman_tool expected -e \(votes)` there"
                return [DriverFinding(Problem(.noMargin, text)).lasting(Self.quorumLag)]
            }
    }

    /// Why `nodes` are not one healthy Pacemaker cluster. It ignores the states of all others, unless they are unclean.
    func pacemakerHealth(of nodes: [UpgradePlan.Node]) -> [DriverFinding] {
        let names = Set(nodes.map(\.name))
        return cluster.findings(on: nodes) { node, report in
            var observation = report.observed
            guard var pacemaker = observation.pacemaker.value else {
                let stopped = DriverFinding(
                    Problem(.pacemakerStopped, "Pacemaker does not run: run `systemctl start pacemaker`")
                )
                return [observation.pacemaker.reason.map { .unknown("Pacemaker", because: $0) } ?? stopped]
            }
            pacemaker.nodes.removeAll { !names.contains($0.name) && $0.state != .unclean }
            observation.pacemaker = .running(pacemaker)
            // A proxy is a member of the ring without Pacemaker.
            var problems = Assessment.faults(observation).filter {
                ![.nodeMissing, .pacemakerStopped].contains($0.kind)
            }
            let joined = pacemaker.nodes.filter { $0.state == .online || $0.state == .standby }.map(\.name)
            if problems.isEmpty, let missing = names.subtracting(joined).min() {
                problems.append(Problem(.pacemakerNode, "\(missing) has not joined Pacemaker: read its log"))
            }
            return cluster.activity(on: node) + problems.map { DriverFinding($0) }
        }
    }

    /// Services that the side without them could start.
    func doubleOwners() -> [DriverFinding] {
        // Also from nodes without a DC. `pacemakerHealth` objects to those whose Pacemaker does not answer.
        let enabled = Set(state.plan.nodes.compactMap { survey[$0.name]?.enabledResources }.joined())
        let held = state.resources(of: Set(state.cman.handovers.indices).subtracting(state.journal.released))
        let early = held.filter { !enabled.isDisjoint(with: $0.resources) }.map {
            DriverFinding(
                .twoOwners,
                "\($0.group) is enabled in Pacemaker before its handover: set target-role=Stopped"
            )
        }
        let moved = state.services(of: state.journal.released.intersection(state.journal.removed)).map(\.name)
        return early
            + state.oldNodes.flatMap { node in
                moved.filter { survey.cman[node.name]?.file?.services.contains($0) == true }.map {
                    DriverFinding(.twoOwners, node: node.name, "cluster.conf has \($0) after its handover: remove it")
                }
            }
    }

    func bridgeHealth(between old: [UpgradePlan.Node], and new: [UpgradePlan.Node]) -> [DriverFinding] {
        guard state.plan.method == .bridge, !old.isEmpty, !new.isEmpty else { return [] }
        guard let (host, bridge) = activeBridges.first else { return [missingBridge] }
        guard activeBridges.count == 1 else {
            let hosts = Phrase.commaList(activeBridges.keys.sorted())
            return [
                DriverFinding(.bridge, "bridges are active on \(hosts): stop \(NodePaths.bridgeUnit) on all but one")
            ]
        }
        var problems = (old + new).filter { !bridge.bridged.contains($0.id) }.map { "\($0.name) has no proxy yet" }
        // A node that is away is among the bridge's own problems.
        if old.count + new.count == state.plan.nodes.count { problems += bridge.problems }
        if new.compactMap(state.bridgeHost).count > 1, !bridge.isStandbyReady, problems.isEmpty {
            problems.append("its standby is not ready")
        }
        return problems.map { DriverFinding(.bridge, node: host, "the bridge: \($0)") }
    }

    var missingBridge: DriverFinding {
        if let silence = survey.silentBridges.sorted(by: { $0.key < $1.key }).first?.value {
            return DriverFinding(.bridge, node: silence.node, "the bridge gives no status (\(silence.text))")
        }
        if let (host, standby) = survey.bridges.first, let problem = standby.problems.first {
            return DriverFinding(.bridge, node: host, "no bridge is active, and the standby reports: \(problem)")
        }
        let text = "no bridge is active: read `journalctl -u \(NodePaths.bridgeUnit)` there"
        return DriverFinding(.bridge, node: state.cman.bridgeHosts.first?.name, text)
    }

    /// The services that should run, and are not seen to on any node but those in `excluded`.
    func missingServices(excluding excluded: Set<String> = [], expendable: [String]) -> [(
        group: String, absence: MissingService
    )] {
        let owners = owners.filter { !excluded.contains($0.value) }
        let enabled = state.enabledServices
        return state.cman.handovers.enumerated().flatMap { index, handover in
            let manager = state.manager(of: index)
            let missing = handover.services.filter {
                enabled.contains($0.name) && owners[$0.name] == nil && !state.isStranded($0, of: index)
                    && Set(expendable).isDisjoint(with: [$0.name, $0.group])
            }
            return missing.map { service in
                var absence = MissingService(name: service.name, state: hasAnswered(manager) ? .down : .unknown)
                if manager == .rgmanager { absence.manager = "rgmanager" }
                return (service.group, absence)
            }
        }
    }

    func outages(expendable: [String]) -> [DriverFinding] {
        missingServices(expendable: expendable).map { group, service in
            guard service.state == .down else {
                return DriverFinding(
                    Problem(.unknown, "\(service.name) may be down: \(service.manager) has not answered")
                )
            }
            return DriverFinding(
                .outage,
                "\(service.name) does not run: start it, or pass --allow-stop \(Shell.word(group))"
            )
        }
    }

    /// A manager that lacks quorum, or does not run, has no service.
    private func hasAnswered(_ manager: ServiceStatus.Manager) -> Bool {
        switch manager {
        case .neither: true
        case .pacemaker: cluster.instances != nil || cluster.unknownPacemaker() == nil
        case .rgmanager:
            rgmanagerList != nil
                || state.oldNodes.allSatisfy { survey.cman[$0.name].map { $0.membership?.isQuorate != true } == true }
        }
    }
}
