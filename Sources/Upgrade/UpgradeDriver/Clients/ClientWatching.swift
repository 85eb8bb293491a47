import Reporting

/// The driver's view of the services as their clients have it.
extension Driver {
    /// Two nodes always include one that does not have the address.
    private static let watchers = 2

    /// Without those that the administrator has excused.
    var checkedAddresses: [ServiceAddress] {
        guard !options.accepted.contains(.ports) else { return [] }
        return plan.addresses.filter { !$0.ports.isEmpty && $0.names.isDisjoint(with: options.expendable) }
    }

    /// A node's own address goes away with the node.
    private var movingAddresses: [ServiceAddress] { checkedAddresses.filter { $0.node == nil } }

    /// Adds the state of the ports of each service that its manager runs.
    func probingPorts(after survey: ClusterSurvey) -> ClusterSurvey {
        guard !survey.asksOnlyOldNodes, !checkedAddresses.isEmpty else { return survey }
        let snapshot = ClusterSnapshot(plan: plan, progress: progress, survey: survey)
        var survey = survey
        survey.ports = site.probe(method.running(checkedAddresses, in: snapshot), from: snapshot.observers)
        return survey
    }

    /// Keeps the ports under observation between the surveys.
    func watchPorts(after snapshot: ClusterSnapshot) {
        let addresses = movingAddresses
        guard isDriving, !addresses.isEmpty else { return }
        // A survey of the old nodes alone is the first to miss a service, and needs the time at which that began.
        if !snapshot.survey.asksOnlyOldNodes { portObservers = Array(snapshot.observers.prefix(Self.watchers)) }
        clients.add(site.watchPorts(addresses.flatMap(\.endpoints), from: portObservers), of: addresses)
        guard !snapshot.survey.asksOnlyOldNodes else { return }
        let failing = snapshot.survey.ports.filter { state in
            if case .status? = state.answer { state.finding != nil } else { false }
        }
        clients.failing = Set(failing.map(\.address.service))
    }

    func stopWatchingPorts() { clients.add(site.watchPorts([], from: []), of: movingAddresses) }

    /// The services that their managers run, and whose clients are not known to be served. `down` are those with an
    /// outage, which ends only once their ports answer.
    func unservedServices(in snapshot: ClusterSnapshot, down: Set<String>) -> [MissingService] {
        var found: [String: MissingService] = [:]
        for state in snapshot.survey.ports where state.address.node == nil && !state.isServed {
            var names = state.address.names.intersection(down)
            if state.answer != nil { names.insert(state.address.service) }
            for name in names where found[name] == nil {
                found[name] = MissingService(name: name, state: .unanswered, endpoint: state.endpoint)
            }
        }
        return found.values.sorted { $0.name < $1.name }
    }

    /// The interruptions so far, at the ports wherever those were watched, and with the failures of `serving`.
    var interruptions: [Interruption] {
        let known = method.interruptions(measured: clients.interruptions)
        return site.hooks.contains(.serving) ? known.including((site.load() as RequestHistory).requests) : known
    }

    /// What a good verdict of this run does not cover.
    var noteOnPorts: String? {
        guard plan.hasPacemaker, plan.method != .reload else { return nil }
        guard !plan.missingSafeguards.contains(.ports), !options.accepted.contains(.ports) else {
            return "Not checked: whether the services' ports answer."
        }
        let probed = Set(plan.addresses.filter { !$0.ports.isEmpty }.map(\.service))
        let services = Set(plan.addresses.map(\.service) + (plan.cman?.services.map(\.name) ?? []))
        let others = services.subtracting(probed).sorted()
        guard !others.isEmpty else { return nil }
        guard site.hooks.contains(.serving), !options.accepted.contains(.serving) else {
            return "Not checked: whether clients reach \(Phrase.shortList(others)), for lack of a known port."
        }
        return "Not checked: the ports of \(Phrase.shortList(others)), for which only the hook serving counts."
    }
}
