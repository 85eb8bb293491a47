import BridgeConfiguration
import Configuration
import Reporting

/// When each service moves to Pacemaker, and what that costs.
package struct HandoverSchedule {
    package struct Handover {
        /// Each follows the service that it depends on.
        package var services: [LegacyService]
        /// How many nodes are upgraded before it.
        package var position: Int
        /// Whether it moves all that needs the DLM.
        package var hasLocks: Bool

        package var names: String {
            Phrase.shortList(services.map(\.name) + (hasLocks ? ["the clustered storage"] : []))
        }
    }

    package let handovers: [Handover]
    private let order: [String]
    private let isBridged: Bool

    /// With `sharesLocks`, the nodes set up storage at boot that any service may use, so all move with it.
    package init(_ services: [LegacyService], order: [String], isBridged: Bool, sharesLocks: Bool = false) {
        self.order = order
        self.isBridged = isBridged
        let sets = Self.sets(of: services, sharingLocks: sharesLocks)
        handovers = (sets.isEmpty && sharesLocks ? [[]] : sets).map { set in
            Handover(
                services: set,
                position: Self.position(of: set, in: order),
                hasLocks: sharesLocks || set.contains(where: \.needsLocks)
            )
        }
    }

    /// The position that leaves the services without a node for the fewest steps. A tied service then moves after its
    /// node, where it can be validated. Half way, each side has as many nodes as possible while it has the services.
    private static func position(of set: [LegacyService], in order: [String]) -> Int {
        let spans = set.map { span(of: $0, in: order) }
        func cost(_ position: Int) -> (Int, Int, Int) {
            let late = spans.map { max(0, position - $0.upperBound) }.reduce(0, +)
            let early = spans.map { max(0, $0.lowerBound + 1 - position) }.reduce(0, +)
            return (late + early, early, abs(position - (order.count + 1) / 2))
        }
        return (1...max(order.count, 1)).map { ($0, cost($0)) }.min { $0.1 < $1.1 }?.0 ?? 1
    }

    /// The first and the last step that upgrade a node of `service`.
    private static func span(of service: LegacyService, in order: [String]) -> ClosedRange<Int> {
        let nodes = Set(service.nodes)
        return (order.firstIndex(where: nodes.contains) ?? 0)...(order.lastIndex(where: nodes.contains) ?? 0)
    }

    /// The nodes during whose upgrade the side that has `service` has no node for it.
    private func absence(of service: LegacyService, movingAt position: Int) -> [String] {
        let span = Self.span(of: service, in: order)
        return order.indices.filter { $0 < position ? $0 >= span.upperBound : $0 <= span.lowerBound }.map { order[$0] }
    }

    /// For `ringbridge check`. Downtime does not stop an upgrade by hand.
    package static func findings(for settings: BridgeSettings, order: [String]) -> [Finding] {
        let conf = settings.clusterConf
        let nodes = conf.nodes.map(\.name)
        let services = conf.services.all.map { LegacyService($0, nodes: nodes) }
        guard !services.isEmpty else { return [] }
        let schedule = HandoverSchedule(services, order: order, isBridged: true)
        let unseen =
            "not checked: clvmd, and GFS in /etc/fstab, which need downtime; `ringbridge upgrade plan` asks the nodes"
        return schedule.costs.map { Finding(.notice, about: "handover", $0) } + schedule.downtime(as: .warning)
            + [Finding(.notice, about: "downtime", unseen).omitting(.leftOut("storage outside cluster.conf"))]
    }

    /// Sentences without their full stop. Services with the same cost share one.
    package var costs: [String] {
        var predicates: [String] = []
        var subjects: [String: [String]] = [:]
        for (service, predicate) in costsByService {
            if subjects[predicate] == nil { predicates.append(predicate) }
            subjects[predicate, default: []].append(service)
        }
        return predicates.map { "\(Phrase.list(subjects[$0] ?? [])): \($0)" }
    }

    package var costsByService: [(service: String, cost: String)] {
        handovers.flatMap { handover in
            let position = handover.position
            let company = handover.services.count > 1 ? "; \(handover.names) move together" : ""
            return handover.services.flatMap { service -> [(service: String, cost: String)] in
                let absence = absence(of: service, movingAt: position)
                let move =
                    !absence.isEmpty
                    ? "down during the upgrade of \(Phrase.list(absence)) and any hold until its start, "
                        + "because its domain has no other node on its side"
                    : "one stop and start for the move to Pacemaker, once \(order[position - 1]) is upgraded\(company)"
                let failback =
                    service.failsBack ? ["another move if a node that its domain prefers is upgraded later"] : []
                let others = service.nodes.count > 1 ? failback + exposure(of: service, movingAt: position) : []
                return ([move] + others).map { (service.name, $0) }
            }
        }
    }

    /// What cannot stay up.
    package func downtime(as severity: Finding.Severity) -> [Finding] {
        let services = handovers.flatMap(\.services)
        var findings: [Finding] = []
        let interrupted = Set(
            handovers.flatMap { handover in
                handover.services.filter { !absence(of: $0, movingAt: handover.position).isEmpty }.map(\.name)
            }
        )
        for service in services {
            guard let required = service.dependency, interrupted.contains(required) else { continue }
            let summary =
                "\(service.name) needs downtime, because it depends on \(required), which is down with its node"
            findings.append(
                Finding(severity, about: "downtime", summary, remedy: "remove that `depend` until the upgrade is done")
            )
        }
        for service in services where isBridged && service.needsLocks {
            let summary = "\(service.name) needs downtime, because the two sides do not share the locks of GFS"
            let remedy = "`ringbridge upgrade plan --method cutover` moves it in one stop and start"
            findings.append(Finding(severity, about: "downtime", summary, remedy: remedy))
        }
        for service in services where service.isExclusive && services.count > 1 {
            let summary = "\(service.name) is exclusive, and its side may have no node to spare for it"
            findings.append(.warn(summary, remedy: "remove `exclusive` until the upgrade is done", about: "downtime"))
        }
        return findings
    }

    /// The steps during which the service's side has no second node for it, or no vote to spare.
    private func exposure(of service: LegacyService, movingAt position: Int) -> [String] {
        let exposed = order.indices.filter { index in
            let isOld = index < position
            let side = isOld ? order[(index + 1)...] : order[..<index]
            // In a cutover, a ring of two has `two_node`, but what remains of a larger cman cluster has not.
            let keepsQuorum = isBridged ? order.count - 2 > order.count / 2 : !isOld || side.count > 2
            return side.count(where: service.nodes.contains) < 2 || !keepsQuorum
        }
        return exposed.isEmpty ? [] : ["no failover during the upgrade of \(Phrase.list(exposed.map { order[$0] }))"]
    }

    private static func sets(of services: [LegacyService], sharingLocks: Bool) -> [[LegacyService]] {
        let byName = Dictionary(services.map { ($0.name, $0) }) { first, _ in first }
        let needs = UndeclaredNeeds(among: services.flatMap(\.resources))
        // The others may need these without a `depend`, so they stop last.
        let ordered = services.filter(\.preparesNode) + services.filter { !$0.preparesNode }
        let links = ordered.map { service in
            ConvertedService(
                name: service.name,
                group: "",
                resources: [],
                startsAutomatically: true,
                dependency: service.dependency,
                storage: service.sharedParts.union(needs.links(of: service.resources)).union(
                    sharingLocks ? [.locks] : []
                )
            )
        }
        var seen: Set<String> = []
        return ConvertedService.handoverSets(of: links).map { set in
            set.flatMap { member in
                var chain: [LegacyService] = []
                var next = byName[member.name]
                while let service = next, seen.insert(service.name).inserted {
                    chain.append(service)
                    next = service.dependency.flatMap { byName[$0] }
                }
                return Array(chain.reversed())
            }
        }
    }
}
