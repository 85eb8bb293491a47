import DaemonQueries
import Reporting
import UpgradeAgent
import UpgradeDriver
import UpgradeModel
import WireFormat

/// Records the TCP ports on which each running service answers another node.
extension Planner {
    private static let addressAgents = ["IPaddr2": "ip", "IPaddr": "ip", "IPv6addr": "ipv6addr"]
    private static let nfsAgents: Set = ["nfsserver", "exportfs"]
    private static let badRequest = 400
    /// In seconds. The gates are more patient, so a server that is just in time here does not fail there.
    private static let greetingTime = 3
    private static let subject = "ports"

    /// For a cluster with Pacemaker.
    func measureResourcePorts() throws {
        guard plan.hasPacemaker, let dc = plan.dc(in: survey), let instances = survey[dc]?.instances else { return }
        let text = try ask(.readCIB, on: dc, for: \.asText)
        let sets = (try? ResourceCatalog(cib: text))?.colocated ?? []
        let running = Dictionary(grouping: instances.filter { $0.isRunning && !$0.isFenceDevice }, by: \.resource)
        var tenants: [PortAttribution.Tenant] = []
        var addresses: [ServiceAddress] = []
        for resource in ConfiguredResource.all(in: try CIBElement(text), on: dc) {
            guard let own = running[resource.id] else { continue }
            let companions = sets.first { $0.contains(resource.id) } ?? []
            var tenant = PortAttribution.Tenant(resource.id, on: Set(own.map(\.node)))
            tenant.aliases = [resource.id]
            if resource.standard != "ocf" { tenant.units = [resource.type, "\(resource.type).service"] }
            tenant.mounts = Set([resource.mount].compactMap(\.self))
            // Only the primary of a promotable clone serves the address that follows it.
            tenant.isClone = own[0].isClone && !own.contains(where: \.isPromoted)
            if Self.nfsAgents.contains(resource.type) { tenant.ports = [ServiceAddress.Port.nfs] }
            tenants.append(tenant)
            guard let ip = Self.addressAgents[resource.type].flatMap({ resource[$0] }).flatMap({ IPAddress($0) }) else {
                continue
            }
            var address = ServiceAddress(of: resource.id, address: ip.description)
            address.companions = companions.filter { $0 != resource.id && running[$0] != nil }.sorted()
            addresses.append(address)
        }
        measurePorts(at: addresses, of: tenants)
    }

    /// `unmeasured` are the services' addresses without ports. It leaves the result in the plan.
    func measurePorts(at unmeasured: [ServiceAddress], of tenants: [PortAttribution.Tenant]) {
        plan.addresses = unmeasured
        guard !request.accepted.contains(.ports) else { return }
        let owners = Dictionary(tenants.map { ($0.name, $0.nodes.min()) }) { first, _ in first }.compactMapValues(
            \.self
        )
        if unmeasured.contains(where: { owners[$0.service] != nil }) {
            progress("measuring the services' ports")
            plan.addresses = candidates(at: unmeasured, of: tenants, owners: owners)
        }
        do { try plan.correct(request.ports) } catch {
            return fail(Self.subject, error.problem, remedy: error.remedy)
        }
        // A port that does not answer gets a note of its own.
        let silent = plan.addresses.filter { $0.node == nil && $0.ports.isEmpty }
        keepAnsweringPorts()
        plan.addresses.removeAll { $0.node != nil && $0.ports.isEmpty }
        guard !silent.isEmpty else { return }
        note(
            Self.subject,
            "not checked: \(Phrase.list(silent.map { "\($0.service) on \($0.address)" })), "
                + "where no TCP port is known, so only the monitors count",
            remedy: "name one with --port, or \(requestToTest("the service"))"
        )
    }

    func requestToTest(_ subject: String) -> String {
        site.hooks.contains(.serving)
            ? "make sure that your hook serving tests \(subject)" : "test \(subject) in a hook serving"
    }

    /// The ports, and how long each may take, in sentences.
    var portOutlook: [String] {
        let measured = Dictionary(grouping: plan.addresses.filter { !$0.ports.isEmpty }, by: \.service)
        return measured.sorted { $0.key < $1.key }.flatMap { service, addresses in
            let ports = addresses.flatMap { address in
                address.ports.map { port in
                    let reply = port.greets == true ? "a greeting" : port.status.map { "HTTP \($0)" }
                    let details = [port.program, reply].compactMap(\.self) + (port.rpcPrograms ?? [])
                    let suffix = details.isEmpty ? "" : " (\(Phrase.commaList(details)))"
                    return (text: address.endpoint(of: port).text + suffix, delay: plan.delay(of: port, at: address))
                }
            }
            return Dictionary(grouping: ports, by: \.delay).sorted { $0.key < $1.key }.map { delay, ports in
                "\(service): answers on \(Phrase.list(ports.map(\.text))), "
                    + "and must answer again within \(elapsedTime(delay)) of a start."
            }
        }
    }

    /// The ports that belong to the services, whether or not another node can reach them.
    private func candidates(
        at unmeasured: [ServiceAddress],
        of tenants: [PortAttribution.Tenant],
        owners: [String: String]
    )
        -> [ServiceAddress]
    {
        var listeners: [String: [Listener]] = [:]
        let mounts = Set(tenants.flatMap(\.mounts)).sorted()
        for answer in site.ask(.readListeners(mounts: mounts), on: plan.order, for: \.asListeners) {
            switch answer.result {
            case .success(let own): listeners[answer.node] = own
            case .failure(let finding):
                let isNeeded = owners.contains { name, node in
                    node == answer.node && unmeasured.contains { $0.service == name }
                }
                reportFailure("the ports of \(finding.sentence)", on: answer.node, isNeeded: isNeeded)
            }
        }
        let attribution = PortAttribution(tenants: tenants, listeners: listeners, addresses: unmeasured)
        var copies: [ServiceAddress] = []
        let addresses = unmeasured.map { address in
            guard let owner = owners[address.service] else { return address }
            var address = address
            for (listener, verdict) in attribution.verdicts(for: address, on: owner) {
                let port = ServiceAddress.Port(listener.port, program: listener.program)
                let endpoint = address.endpoint(of: port)
                switch verdict {
                case .service(let name):
                    address.ports.append(port)
                    guard let tenant = tenants.first(where: { $0.name == name && $0.nodes.count > 1 }) else { continue }
                    copies += self.copies(of: tenant, listener, attribution).filter { !copies.contains($0) }
                case _ where request.ports.ignored.contains(endpoint): address.ignore(port.number)
                case .unknown where !request.ports.added.contains(endpoint):
                    let text =
                        "not checked: \(endpoint.text) (\(listener.program ?? "the kernel")), "
                        + "which may belong to \(owner) or to another service than \(address.service)"
                    warn(text, "pass --port \(Shell.word(endpoint.text)) if it moves with that service")
                case .unknown, .other: break
                }
            }
            return address
        }
        return addresses + copies
    }

    /// An instance of a clone that has stopped listening shows a bad update before it gets the service.
    private func copies(of clone: PortAttribution.Tenant, _ listener: Listener, _ attribution: PortAttribution)
        -> [ServiceAddress]
    {
        plan.clusterNodes.filter { clone.nodes.contains($0.name) }.compactMap { node in
            guard let own = node.addresses.lazy.compactMap({ IPAddress($0)?.description }).first,
                attribution.hasTwin(of: listener, on: node.name, at: own)
            else { return nil }
            var address = ServiceAddress(of: clone.name, address: own)
            address.node = node.name
            address.ports = [ServiceAddress.Port(listener.port, program: listener.program)]
            return address
        }
    }

    /// A port that no other node reaches now, as behind a firewall, cannot be asked later either.
    private func keepAnsweringPorts() {
        let targets = plan.addresses.flatMap { address in
            address.ports.map { port in
                var target = PortTarget(
                    address.endpoint(of: port),
                    asksStatus: port.isOfWebServer && address.node == nil
                )
                guard plan.method.leavesCman else { return target }
                target.asksPrograms = port.number == ServiceAddress.Port.rpcbind
                if port.mayGreet, !target.asksPrograms { target.greetingTime = Self.greetingTime }
                return target
            }
        }
        guard !targets.isEmpty else { return }
        var rounds: [PortRound] = []
        for answer in site.ask(.probePorts(targets), on: plan.clusterNodes.map(\.name), for: \.asRounds) {
            switch answer.result {
            case .success(let own): rounds += own
            case .failure(let finding): reportFailure("the ports as seen from \(finding.sentence)", on: answer.node)
            }
        }
        plan.addresses = plan.addresses.map { address in
            var measured = address
            measured.ports = []
            for port in address.ports {
                if let port = measure(port, of: address, in: rounds) {
                    measured.ports.append(port)
                } else {
                    measured.ignore(port.number)
                }
            }
            return measured
        }
    }

    /// Any node may have to probe it later, so each but its owner must reach it.
    private func measure(_ port: ServiceAddress.Port, of address: ServiceAddress, in rounds: [PortRound])
        -> ServiceAddress.Port?
    {
        let endpoint = address.endpoint(of: port)
        let byNode = Dictionary(grouping: rounds, by: \.node).values
        let views = byNode.compactMap { PortView(of: endpoint, in: $0).remote }.sorted { $0.node < $1.node }
        let blind = views.filter { !$0.answer.connects }.map(\.node)
        guard !views.isEmpty, blind.isEmpty else {
            let observers = blind.isEmpty ? "another node" : Phrase.list(blind)
            let text = "\(endpoint.text) of \(address.service) does not answer \(observers)"
            if request.ports.added.contains(endpoint) {
                fail(Self.subject, text, remedy: "omit that --port, or let the nodes reach it")
            } else if address.node == nil {
                note(
                    Self.subject,
                    "not checked: \(text)",
                    remedy: "let the nodes reach it, or \(requestToTest("it"))"
                )
            }
            return nil
        }
        var port = port
        // Access may depend on the client's address, and a port with TLS answers plain text with an error of its own.
        let isSameForAll = views.allSatisfy { $0.answer == views[0].answer }
        if case .status(let code) = views[0].answer, isSameForAll, code != Self.badRequest { port.status = code }
        if views[0].answer == .greeting, isSameForAll { port.greets = true }
        if case .programs = views[0].answer { port.rpcPrograms = programs(of: address, in: views.map(\.answer)) }
        return port
    }

    /// Those of NFS version 3 that each of the `answers` has; nil if there are none.
    private func programs(of address: ServiceAddress, in answers: [PortRound.Answer]) -> [String]? {
        let all = ServiceAddress.Port.nfsPrograms
        let reached = all.filter { name in
            answers.allSatisfy { if case .programs(let names) = $0 { names.contains(name) } else { false } }
        }
        if reached != all {
            note(
                Self.subject,
                "not checked: \(Phrase.list(all.filter { !reached.contains($0) })) of \(address.service), "
                    + "which NFS version 3 needs, and which another node cannot reach over TCP",
                remedy: "if clients use that version, \(requestToTest("it"))"
            )
        }
        return reached.isEmpty ? nil : reached
    }

    /// No gate could check a port that is missing from the baseline. A node that only votes, or a remote node without
    /// an address of a service, adds nothing to that.
    private func reportFailure(_ text: String, on node: String, isNeeded: Bool = false) {
        guard isNeeded || plan.pacemakerNodes.contains(where: { $0.name == node }) else {
            return warn("not measured: \(text)", "fix that")
        }
        fail(Self.subject, "not measured: \(text)", remedy: "fix that, or check no port with --accept ports")
    }

    private func warn(_ summary: String, _ remedy: String) {
        findings.append(.warn(summary, remedy: remedy, about: Self.subject))
    }
}
