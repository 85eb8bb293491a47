/// A `<failoverdomain>`, as rgmanager reads it (fo_domain.c).
struct FailoverDomain {
    private static let validPriorities = 1...100

    /// The priority of each member. The lowest wins.
    private(set) var priorities: [String: Int] = [:]
    let isRestricted: Bool
    let failsBack: Bool

    init(_ element: ConfElement, nodes: [String], log: ConversionLog) {
        let isOrdered = element.takeNumericFlag("ordered", log: log) == true
        isRestricted = element.takeNumericFlag("restricted", log: log) == true
        failsBack = element.takeNumericFlag("nofailback", log: log) != true
        for member in element.elements("failoverdomainnode") {
            let name = member.take("name") ?? ""
            let priority = RgmanagerValue.number(member.take("priority"))
            guard nodes.contains(name), priorities[name] == nil else {
                let reason = nodes.contains(name) ? "is listed twice" : "is not a <clusternode>"
                log.note(.omitted, member.line, "the domain member \"\(name)\", which \(reason)")
                continue
            }
            priorities[name] = isOrdered && Self.validPriorities.contains(priority) ? priority : 0
        }
        if isRestricted, priorities.isEmpty {
            log.refuse(
                element.line,
                "this restricted failover domain has no node of the cluster, so its services can run nowhere",
                remedy: "list its members under the names of their <clusternode>"
            )
        }
        if !failsBack, !isRestricted, priorities.count < nodes.count {
            log.note(.changed, element.line, "with nofailback, a service now also stays on a node outside its domain")
        }
    }
}
