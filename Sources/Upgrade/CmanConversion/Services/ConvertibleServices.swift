import Configuration

/// Refuses what cannot be converted in `<rm>`, and adds to each service the policies that only the conversion needs.
struct ConvertibleServices {
    private let manager: ConfElement
    private let elements: ConfElements
    private let nodes: [String]
    private let log: ConversionLog
    /// By the index of their element.
    private var usedDomains: [Int: FailoverDomain] = [:]

    static func all(of conf: ClusterConf, in elements: ConfElements, log: ConversionLog) -> [RgmanagerService] {
        let managers = elements.root.elements("rm")
        for extra in managers.dropFirst() where !extra.children.isEmpty {
            log.refuse(extra.line, "the file has a second <rm>", remedy: "merge it into the first")
        }
        guard let manager = managers.first else { return [] }
        var selection = ConvertibleServices(
            manager: manager,
            elements: elements,
            nodes: conf.nodes.map(\.name),
            log: log
        )
        return selection.select(from: conf.services)
    }

    private mutating func select(from configured: ClusterConfServices) -> [RgmanagerService] {
        guard configured.roots.count <= ConversionLimits.services else {
            let problem = "has more than \(ConversionLimits.services) services"
            log.refuse(manager.line, problem, remedy: "remove what the cluster does not use")
            return []
        }
        refuseCustomPolicies()
        let byIndex = Dictionary(uniqueKeysWithValues: configured.all.map { ($0.root.use.index, $0) })
        var services: [RgmanagerService] = []
        for root in configured.roots {
            guard let tree = ResourceTree(root, in: elements, log: log) else { continue }
            guard let source = byIndex[root.use.index] else {
                log.refuse(tree.use.line, "<\(tree.use.name)> is in no service", remedy: "move it into a <service>")
                continue
            }
            if let service = service(source, tree) { services.append(service) }
        }
        reportUnused(entries: configured.unusedEntries)
        checkDependencies(of: services)
        return services
    }

    private func reportUnused(entries: [SourceElement]) {
        for section in manager.elements("resources") { section.accept() }
        let domains = manager.elements("failoverdomains", "failoverdomain")
        for element in entries.map({ elements[$0] }) + domains.filter({ usedDomains[$0.source.index] == nil }) {
            log.note(.omitted, element.line, "<\(element.name)>, which no service uses")
            element.settle()
        }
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

    private mutating func service(_ source: ClusterConfServices.Service, _ tree: ResourceTree) -> RgmanagerService? {
        let element = tree.definition
        let resources = tree.flattened
        guard resources.dropFirst().count <= ConversionLimits.resourcesPerService else {
            let problem = "\(tree.name) has more than \(ConversionLimits.resourcesPerService) resources"
            log.refuse(tree.use.line, problem, remedy: "split the service")
            return nil
        }
        let isDisabled = manager.takeNumericFlag("disabled", log: log) == true
        if isDisabled {
            log.note(.behaviour, manager.line, "rgmanager is disabled, so all services count as autostart=\"0\"")
        }
        let restarts = RgmanagerValue.number(element.take("max_restarts"))
        if element.take("exclusive") != "yes" { element.takeNumericFlag("exclusive", log: log) }
        return RgmanagerService(
            tree: tree,
            resources: resources,
            qualifiedName: source.qualifiedName,
            domain: domain(source.domain, of: element),
            startsAutomatically: element.takeNumericFlag("autostart", log: log) != false && !isDisabled,
            isExclusive: source.isExclusive,
            recovery: recovery(of: element),
            maximumRestarts: restarts > 0 ? restarts : nil,
            restartExpiry: element.takeSeconds("restart_expire_time", log: log),
            dependency: dependency(on: source.dependency, of: element),
            storage: SharedStorage.all(in: source.resources)
        )
    }

    private mutating func domain(_ source: ClusterConfServices.Domain?, of service: ConfElement) -> FailoverDomain? {
        guard let name = service.take("domain") else { return nil }
        guard let source else {
            log.note(.omitted, service.line, "the unknown domain \"\(name)\": the service runs on any node, as before")
            return nil
        }
        let index = source.element.index
        let domain = usedDomains[index] ?? FailoverDomain(source, in: elements, nodes: nodes, log: log)
        usedDomains[index] = domain
        return domain
    }

    private func recovery(of service: ConfElement) -> RgmanagerService.Recovery {
        guard let text = service.take("recovery") else { return .restart }
        if let recovery = RgmanagerService.Recovery(rawValue: text.lowercased()) { return recovery }
        log.note(.omitted, service.line, "the unknown recovery \"\(text)\": the service is restarted, as before")
        return .restart
    }

    private func dependency(on name: String?, of service: ConfElement) -> RgmanagerService.Dependency? {
        let wantsSoft = service.take("depend_mode") == "soft"
        service.accept("depend")
        guard let name else { return nil }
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
