import Configuration

/// A `<failoverdomain>` with the priorities of its members, as rgmanager reads them (fo_domain.c).
struct FailoverDomain {
    /// The priority of each member. The lowest wins.
    private(set) var priorities: [String: Int] = [:]
    let isRestricted: Bool
    let failsBack: Bool

    init(_ source: ClusterConfServices.Domain, in elements: ConfElements, nodes: [String], log: ConversionLog) {
        isRestricted = source.isRestricted
        failsBack = source.failsBack
        let element = elements[source.element]
        element.accept("name")
        for flag in ["ordered", "restricted", "nofailback"] { element.takeNumericFlag(flag, log: log) }
        for member in source.members.map({ elements[$0] }) {
            let name = member.take("name") ?? ""
            member.accept("priority")
            guard nodes.contains(name), priorities[name] == nil else {
                let reason = nodes.contains(name) ? "is listed twice" : "is not a <clusternode>"
                log.note(.omitted, member.line, "the domain member \"\(name)\", which \(reason)")
                continue
            }
            priorities[name] = source.priority(of: name)
        }
        if isRestricted, priorities.isEmpty {
            log.refuse(
                element.line,
                "this restricted failover domain has no node of the cluster, so its services can run nowhere",
                remedy: "list its members under the names of their <clusternode>"
            )
        }
        if !failsBack, !isRestricted, priorities.count < nodes.count {
            log.note(.behaviour, element.line, "with nofailback, a service now also stays on a node outside its domain")
        }
    }
}
