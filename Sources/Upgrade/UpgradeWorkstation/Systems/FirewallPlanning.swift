import Reporting
import UpgradeDriver

extension SystemRecorder {
    /// What `plan` says about the old firewalls. It fails if prepare.sh might lock out a client that they admit.
    func firewallFindings(accepting accepted: Waivers) throws -> [Finding] {
        let records = try store.records(of: plan.order)
        return plan.order.flatMap { node -> [Finding] in
            guard let firewall = records[node]?.survey.firewall else { return [] }
            let openings = PortOpenings(of: node, in: plan, services: services, firewall: firewall)
            let isWrapped = firewall.hasWrappers && !openings.all.isEmpty
            let findings = isWrapped ? [finding(aboutWrappersOf: node, in: records, accepting: accepted)] : []
            guard !openings.inexact.isEmpty else { return findings }
            let waiver = Waiver(.firewall, of: "rules-of-\(node)")
            let summary =
                "the firewall rules of \(node) for \(Phrase.shortList(openings.inexact)) cannot be carried over, "
                + "so prepare.sh admits only the nodes, and the clients that those rules always accept"
            guard !accepted.covers(waiver) else {
                let remedy = "admit the other clients yourself before a service moves to the new system"
                return findings + [.warn(summary, remedy: remedy, about: "firewall")]
            }
            let remedy =
                "let the rules depend only on addresses, interfaces and ports, or pass \(waiver.option) "
                + "and admit the other clients yourself on the new system"
            return findings + [.fail(summary, remedy: remedy, about: "firewall")]
        }
    }

    /// A new system needs a firewall if the old one has kept any client from the service's ports.
    func firewallRequirement(of service: RecordedService, on node: String, _ old: SystemSurvey.Firewall?)
        -> [SystemSurvey.Requirement]
    {
        let ports = old.map { PortOpenings(of: node, in: plan, services: [service], firewall: $0).restricted } ?? []
        return ports.isEmpty ? [] : [.init(kind: .firewall, subject: ports.joined(separator: " "))]
    }

    /// It fails only if a service is known to obey them, because many sites have them just for sshd.
    private func finding(aboutWrappersOf node: String, in records: [String: SystemRecord], accepting accepted: Waivers)
        -> Finding
    {
        let obeying = services.filter { service in
            let facts = records.values.flatMap { $0.survey.services[service.name]?.processFacts ?? [] }
            let usesThem = service.servesNFS3 || facts.contains { $0.hasPrefix("mapped ") && $0.contains("/libwrap.") }
            return usesThem && service.nodes.contains(node)
        }
        let summary = "the TCP wrappers of \(node) keep clients out, and no new system gets its hosts.deny"
        let waiver = Waiver(.firewall, of: "wrappers-of-\(node)")
        guard !obeying.isEmpty, !accepted.covers(waiver) else {
            let remedy = "if a service relies on them, restrict its ports with iptables too, and plan again"
            return .warn(summary, remedy: remedy, about: "firewall")
        }
        let remedy =
            "make sure that iptables keeps the same clients from \(Phrase.shortList(obeying.map(\.name))), "
            + "then pass \(waiver.option)"
        return .fail(summary, remedy: remedy, about: "firewall")
    }
}
