/// Reads the services of `<rm>`.
struct ServiceReader {
    private static let sections: Set = ["failoverdomains", "resources", "events", "resource-defaults"]

    private let manager: ConfElement
    private let nodes: [String]
    private let log: ConversionLog
    /// By name in lower case, because rgmanager ignores its case.
    private var domainElements: [String: ConfElement] = [:]
    private var usedDomains: [ObjectIdentifier: FailoverDomain] = [:]

    static func services(of root: ConfElement, nodes: [String], log: ConversionLog) -> [RgmanagerService] {
        let managers = root.elements("rm")
        for extra in managers.dropFirst() where !extra.children.isEmpty {
            log.refuse(extra.line, "the file has a second <rm>", remedy: "merge it into the first")
        }
        guard let manager = managers.first else { return [] }
        var reader = ServiceReader(manager: manager, nodes: nodes, log: log)
        return reader.read()
    }

    private mutating func read() -> [RgmanagerService] {
        let elements = manager.children.filter { !Self.sections.contains($0.name) }
        guard elements.count <= ConversionLimits.services else {
            let problem = "has more than \(ConversionLimits.services) services"
            log.refuse(manager.line, problem, remedy: "remove what the cluster does not use")
            return []
        }
        refuseCustomPolicies()
        let domains = manager.elements("failoverdomains", "failoverdomain")
        for domain in domains.reversed() { domainElements[domain.take("name")?.lowercased() ?? ""] = domain }
        var trees = ResourceTreeReader(entries: manager.elements("resources").flatMap(\.children), log: log)
        let services = elements.compactMap { trees.read($0) }.compactMap { service($0) }
        trees.reportUnusedEntries()
        for domain in domains where usedDomains[ObjectIdentifier(domain)] == nil {
            log.note(.omitted, domain.line, "<failoverdomain>, which no service uses")
            domain.settle()
        }
        checkDependencies(of: services)
        return services
    }

    private func refuseCustomPolicies() {
        for event in manager.elements("events", "event") {
            log.refuse(
                event.line,
                "an event script can place services in ways that cannot be converted",
                remedy: "remove <event> from a copy of this file, convert the copy, and add constraints to the result"
            )
        }
        for defaults in manager.elements("resource-defaults") where !defaults.children.isEmpty {
            log.refuse(
                defaults.line,
                "Ringbridge does not convert <resource-defaults>",
                remedy: "write its attributes on the resources themselves"
            )
        }
    }

    private mutating func service(_ tree: ResourceTree) -> RgmanagerService? {
        let element = tree.definition
        guard tree.type == .service || tree.type == .vm else {
            log.refuse(tree.use.line, "<\(element.name)> is in no service", remedy: "move it into a <service>")
            return nil
        }
        guard tree.flattened.dropFirst().count <= ConversionLimits.resourcesPerService else {
            let problem = "\(tree.name) has more than \(ConversionLimits.resourcesPerService) resources"
            log.refuse(tree.use.line, problem, remedy: "split the service")
            return nil
        }
        let isDisabled = manager.takeNumericFlag("disabled", log: log) == true
        if isDisabled {
            log.note(.changed, manager.line, "rgmanager is disabled, so all services count as autostart=\"0\"")
        }
        let restarts = RgmanagerValue.number(element.take("max_restarts"))
        let isExclusive = element.take("exclusive") == "yes" || element.takeNumericFlag("exclusive", log: log) == true
        return RgmanagerService(
            tree: tree,
            domain: domain(of: element),
            startsAutomatically: element.takeNumericFlag("autostart", log: log) != false && !isDisabled,
            isExclusive: isExclusive,
            recovery: recovery(of: element),
            maximumRestarts: restarts > 0 ? restarts : nil,
            restartExpiry: element.takeSeconds("restart_expire_time", log: log),
            dependency: dependency(of: element)
        )
    }

    private mutating func domain(of service: ConfElement) -> FailoverDomain? {
        guard let name = service.take("domain") else { return nil }
        guard let element = domainElements[name.lowercased()] else {
            log.note(.omitted, service.line, "the unknown domain \"\(name)\": the service runs on any node, as before")
            return nil
        }
        let domain = usedDomains[ObjectIdentifier(element)] ?? FailoverDomain(element, nodes: nodes, log: log)
        usedDomains[ObjectIdentifier(element)] = domain
        return domain
    }

    private func recovery(of service: ConfElement) -> RgmanagerService.Recovery {
        guard let text = service.take("recovery") else { return .restart }
        if let recovery = RgmanagerService.Recovery(rawValue: text.lowercased()) { return recovery }
        log.note(.omitted, service.line, "the unknown recovery \"\(text)\": the service is restarted, as before")
        return .restart
    }

    private func dependency(of service: ConfElement) -> RgmanagerService.Dependency? {
        let wantsSoft = service.take("depend_mode") == "soft"
        guard let name = service.take("depend") else { return nil }
        // Only the default event script reads depend_mode.
        let isSoft = wantsSoft && manager.takeNumericFlag("central_processing", log: log) == true
        if wantsSoft, !isSoft {
            log.note(.omitted, service.line, "depend_mode, which rgmanager ignores without central_processing")
        }
        return RgmanagerService.Dependency(service: name, isSoft: isSoft)
    }

    private func checkDependencies(of services: [RgmanagerService]) {
        let byName = Dictionary(services.map { ($0.qualifiedName, $0) }) { first, _ in first }
        // The walk in which each service was first reached. A walk that meets itself has found a cycle.
        var walks: [String: Int] = [:]
        for (walk, service) in services.enumerated() {
            if let name = service.dependency?.service, byName[name] == nil {
                log.refuse(
                    service.line,
                    "depend=\"\(name)\" names no service",
                    remedy: "write service:NAME or vm:NAME, or remove it"
                )
            }
            var next: RgmanagerService? = service
            while let current = next, walks[current.qualifiedName] == nil {
                walks[current.qualifiedName] = walk
                next = current.dependency.flatMap { byName[$0.service] }
            }
            if let next, walks[next.qualifiedName] == walk {
                log.refuse(
                    next.line,
                    "\(next.qualifiedName) is in a cycle of dependencies",
                    remedy: "remove one depend"
                )
            }
        }
    }
}
