import Masking
import Reporting
import UpgradeModel

/// The checks that send requests of their own.
extension GateEvaluation {
    /// Room for the CIB, its backups and the scheduler's inputs. Pacemaker stops writing the CIB after one failure.
    private static let requiredMiB: UInt64 = 32
    /// For how many seconds a hook may fail while a standby or a rollback could end the fault.
    private static let standbyHealthTimeout = 60.0

    func storage() -> [DriverFinding] {
        let plan = snapshot.plan
        let excused = snapshot.lockedOut.map(\.name)
        let names = plan.clusterNodes.map(\.name).filter { !excused.contains($0) }
        let managed = plan.pacemakerNodes.map(\.name)
        return storage(on: names.filter(managed.contains), withCIB: true)
            + storage(on: names.filter { !managed.contains($0) }, withCIB: false)
    }

    private func storage(on names: [String], withCIB: Bool) -> [DriverFinding] {
        guard !names.isEmpty else { return [] }
        return site.ask(.readStorage(withCIB: withCIB), on: names, for: \.asStorage).findings { storage in
            var faults = storage.freeMiB.sorted { $0.key < $1.key }.filter { $0.value < Self.requiredMiB }.map {
                "\($0.key) has \($0.value) MiB free, and needs \(Self.requiredMiB): free some space"
            }
            if storage.freeMiB.isEmpty { faults.append("its free space is unknown: check its file systems") }
            if withCIB, !storage.hasCurrentCIB {
                faults.append(
                    "cib.xml is missing or older than the live CIB: read Pacemaker's log there, "
                        + "and if it has disabled disk writes, fix the cause and restart it"
                )
            }
            return faults.map { DriverFinding(.storage, $0) }
        }
    }

    /// The resources that would run nowhere with `node` in standby, according to the DC's scheduler.
    func takeover(from node: UpgradePlan.Node) throws(DriverFinding) -> [DriverFinding] {
        guard let instances = snapshot.instances else { throw snapshot.noDC }
        guard instances.contains(where: { $0.node == node.name && !$0.isFenceDevice }) else { return [] }
        let before = instances.filter { $0.isRunning && !options.expendable.contains($0.resource) }
        let standby = CIBChange(.standby(node: node.name), "on")
        let down = node.stranded(before, now: try site.placement(after: [standby], on: snapshot))
        let state = "no other node would take over \(Phrase.commaList(down))"
        var finding = DriverFinding(.notMoved, node: node.name, "\(state): \(before.remedy(forStranded: down))")
        if before.contains(where: { $0.isPromoted && down.contains($0.resource) }) { finding.passingState = state }
        return down.isEmpty ? [] : [finding]
    }

    func application(on node: UpgradePlan.Node) throws -> [DriverFinding] {
        let isInService = snapshot.progress.nodeInStandby == nil || snapshot.progress.visit?.isInService == true
        guard !isInService else { return ask(.healthy, about: [node]) }
        let isAsked = snapshot.plan.healthyKnowsStandby && !options.accepted.contains(.applicationInStandby)
        return isAsked ? try applicationInStandby() : []
    }

    func applicationInStandby() throws -> [DriverFinding] {
        try askInStandby(.healthy).map { failure in
            var failure = failure
            failure.text += "; if it cannot succeed while a node is in standby, pass --accept healthy-in-standby"
            return failure
        }
    }

    /// For some applications, only the hook can tell whether the replica that takes over is in sync.
    func applicationInRollback() -> [DriverFinding] {
        let isLeaving = gate.name == .leave
        guard !isLeaving || mayHandDataOver else { return [] }
        let returned = snapshot.plan.nodes.filter { snapshot.progress.abandoned.map(\.node).contains($0.name) }
        // A retreat may hold another node in standby. The hook is told so, unless it predates that variable.
        let standby = isLeaving ? nil : snapshot.progress.withdrawn.filter { $0 != gate.node?.name }.min()
        guard standby == nil || snapshot.plan.healthyKnowsStandby && !options.accepted.contains(.applicationInStandby)
        else { return [] }
        return vetoes(ofRollback: ask(.healthy, about: gate.node.map { [$0] } ?? returned, standby: standby))
    }

    /// After a node's return, its replica may need the gate's whole time to catch up.
    func vetoes(ofRollback failures: [DriverFinding]) -> [DriverFinding] {
        failures.map { failure in
            (gate.name == .next ? failure : failure.lasting(Self.standbyHealthTimeout)).offering(
                .applicationInRollback,
                of: "\(gate.name.rawValue)@\(failure.node ?? "")",
                "; if you have verified that every replica is in sync, pass"
            )
        }
    }

    /// False once the gate's node is down, or is seen to have given up its primaries for a standby.
    private var mayHandDataOver: Bool {
        guard let name = gate.node?.name, !hasNothingToHandOver else { return false }
        guard snapshot.progress.nodeInStandby == name || snapshot.progress.withdrawn.contains(name) else { return true }
        return snapshot.instances?.contains { $0.node == name && $0.isPromoted } != false
    }

    /// Asks `hook` about the nodes that have taken over from the one in standby.
    func askInStandby(_ hook: Hook) throws -> [DriverFinding] {
        let services = try servicesUnderPacemaker()
        let peers = snapshot.plan.pacemakerPeers(of: gate.node)
        let hosts = peers.filter { services[$0.name] != nil }
        let nodes = hosts.isEmpty ? peers : hosts
        let timeout = max(Self.standbyHealthTimeout, options.settle)
        let standby = gate.keepsNode ? gate.node?.name : snapshot.progress.nodeInStandby
        guard hook == .serving else { return ask(hook, about: nodes, standby: standby).map { $0.lasting(timeout) } }
        let places = Dictionary(uniqueKeysWithValues: nodes.map { ($0.name, services[$0.name] ?? []) })
        let moved = Set(snapshot.servicesOnTrial(without: gate.node))
        return try request(places, standby: standby, hasMoved: true, counted: moved).map { $0.lasting(timeout) }
    }

    func ask(
        _ hook: Hook,
        about nodes: [UpgradePlan.Node],
        services: [String: [String]] = [:],
        standby: String? = nil,
        timeout: Double? = nil
    ) -> [DriverFinding] {
        let timeout = timeout ?? options.timeout
        let results = site.consult(hook, about: nodes, services: services, standby: standby, timeout: timeout)
        return zip(nodes, results).compactMap { node, result in
            switch result {
            case .succeeded: nil
            case .failed(let text), .running(let text): DriverFinding(.hookFailed, node: node.name, text)
            }
        }
    }

    /// A check that a new Pacemaker runs with its own tools.
    func preflight() throws(DriverFinding) -> [DriverFinding] {
        guard let check = current else { throw misplacedCheck }
        let answers = if let examinations { examinations } else { try examine(for: node) }
        examinations = answers
        return answers.findings { verdicts in
            switch verdicts[check] {
            case .passed: return []
            case .failed(let texts), .unknown(let texts):
                let fault = DriverFinding(.preflight, "\(check): " + Secrets.masked(texts.joined(separator: "; ")))
                    .final
                return [check.risk == nil ? fault : fault.offering(Waiver(check, saying: fault.text, on: nil))]
            case nil: return [DriverFinding(.preflight, "\(check): no result; run `ringbridge check` there").final]
            }
        }
    }

    private func examine(for node: UpgradePlan.Node) throws(DriverFinding) -> [NodeAnswer<[Check: Verdict]>] {
        let peers = snapshot.plan.pacemakerPeers(of: node).map(\.name)
        if gate.name == .pointOfNoReturn { return site.ask(.examine(cib: nil), on: peers, for: \.asVerdicts) }
        let probes = snapshot.progress.visit?.probes ?? [:]
        let uninstalled = probes.filter { !$0.value.isInstalled }.keys.sorted()
        let cib = try site.readCIB(for: node, on: snapshot)
        return site.ask(.examine(cib: cib, uninstalled: uninstalled), on: [node.name], for: \.asVerdicts)
    }

    /// If the node left standby while it was alone, a returning peer's CIB can replace that change.
    func leftoverStandby(of node: UpgradePlan.Node) throws(DriverFinding) -> [DriverFinding] {
        let setting = CIBSetting.standby(node: node.name)
        guard let original = snapshot.progress.original(of: setting) else { return [] }
        guard let dc = snapshot.dc else { throw snapshot.noDC }
        let current = try site.ask(.readSetting(setting), on: dc.name, for: \.asSetting)
        guard current.value == "on", original.value != "on" else { return [] }
        return [DriverFinding(.stepFailed, node: node.name, "is in standby again: repeat the command to end it").final]
    }

    /// Compares the packets that arrive at each node with `stage`.
    func wire(in stage: UpgradePlan.Stage) -> [DriverFinding] {
        let names = snapshot.plan.clusterNodes.map(\.name)
        let peers = names.count - 1
        let wanted: AgentReply.Protection = stage.isEncrypted ? .currentKey : .plain
        let remedy = "read corosync's log on all nodes"
        return site.ask(.listen(sources: peers, addresses: stage.addresses), on: names, for: \.asHeard).findings {
            heard in
            let wrong = heard.filter { $0.value != wanted }.map { "\($0.key) (\($0.value.rawValue))" }.sorted()
            guard wrong.isEmpty else {
                return [
                    DriverFinding(
                        .wire,
                        "packets from \(Phrase.commaList(wrong)) are not \(wanted.rawValue): \(remedy)"
                    )
                ]
            }
            let found = stage.addresses.isEmpty ? heard.count : stage.addresses.count { heard[$0] != nil }
            return found >= peers ? [] : [DriverFinding(.wire, "hears \(found) of the \(peers) other nodes: \(remedy)")]
        }
    }
}
