import CmanTools

/// Follows each service across both resource managers. An interruption counts from the last survey that saw the
/// service to the next one that does, so it is never too short.
struct ServiceHistory: PlanRecord {
    private struct Sighting: Codable {
        var time: Double
        var node: String
        /// When its manager last started it, which reveals a restart between two surveys.
        var start: Double?
    }

    static let fileName = "services.json"

    private(set) var interruptions: [Interruption] = []
    private var sightings: [String: Sighting] = [:]
    /// By service, the new systems on which it has run and served.
    private var hosts: [String: Set<String>]?

    /// `now` is when the survey arrived.
    mutating func observe(_ services: [CmanPlan.Service], in snapshot: CmanSnapshot, at now: Double) {
        let owners = snapshot.owners
        let operations = snapshot.cluster.reportWithHistory?.operations?.filter { $0.task == .start } ?? []
        let starts = Dictionary(operations.map { ($0.resource, $0.start ?? 0) }, uniquingKeysWith: max)
        for service in services {
            let start = snapshot.rgmanager[service.name]?.since ?? service.resources.compactMap { starts[$0] }.max()
            let current = owners[service.name].map { Sighting(time: snapshot.survey.time, node: $0, start: start) }
            update(service.name, to: current, at: now)
        }
    }

    mutating func noteHosts(in snapshot: CmanSnapshot) {
        var seen = hosts ?? [:]
        let unserved = Set(snapshot.survey.ports.filter { !$0.isServed }.map(\.address.service))
        for (service, node) in snapshot.owners
        where !unserved.contains(service) && snapshot.oldOwner(of: service) != node {
            seen[service, default: []].insert(node)
        }
        // A node that was rolled back will get yet another system.
        hosts = seen.mapValues { $0.intersection(snapshot.state.progress.changedSystems) }
    }

    func newHosts(of service: String) -> Set<String> { hosts?[service] ?? [] }

    func lastNode(of service: String) -> String? { sightings[service]?.node }

    func lastSeen(_ service: String) -> Double? { sightings[service]?.time }

    private mutating func update(_ service: String, to current: Sighting?, at now: Double) {
        let earlier = sightings[service]
        if let current { sightings[service] = current }
        guard let earlier else { return }
        var open = interruptions.lastIndex { $0.resource == service && $0.end == nil }
        if open == nil {
            // A new DC erases Pacemaker's history.
            if let current, current.node == earlier.node, current.start ?? 0 <= earlier.start ?? .infinity { return }
            open = interruptions.count
            interruptions.append(Interruption(resource: service, start: earlier.time, from: earlier.node))
        }
        guard let open else { return }
        interruptions[open].seconds = max(0, now - interruptions[open].start)
        guard let current else { return }
        interruptions[open].end = now
        interruptions[open].to = current.node
        // Its manager has not restarted it, so it was only out of sight.
        if current.node == earlier.node, current.start != nil, current.start == earlier.start {
            interruptions.remove(at: open)
        }
    }
}
