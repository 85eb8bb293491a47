import Reporting
import UpgradeDriver

extension SystemRecorder {
    /// What `plan` says about the old firewalls. It fails if prepare.sh might lock out a client that they admit.
    func firewallFindings(accepting accepted: Waivers) throws -> [Finding] {
        let records = try store.records(of: plan.order)
        let firewalls = plan.order.compactMap { node in
            records[node]?.survey.firewall.map { firewall in
                let openings = PortOpenings(of: node, in: plan, services: services, firewall: firewall)
                return (node: node, isWrapped: firewall.hasWrappers && !openings.all.isEmpty, inexact: openings.inexact)
            }
        }
        let wrapped = firewalls.filter(\.isWrapped).map(\.node)
        let findings = wrapped.isEmpty ? [] : [finding(aboutWrappersOf: wrapped, in: records, accepting: accepted)]
        let nodes = firewalls.filter { !$0.inexact.isEmpty }.map(\.node)
        guard !nodes.isEmpty else { return findings }
        let ports = Set(firewalls.flatMap(\.inexact)).sorted()
        let summary =
            "the firewall rules of \(Phrase.shortList(nodes)) for \(Phrase.shortList(ports)) cannot be carried over, "
            + "so prepare.sh admits only the nodes, and the clients that those rules always accept"
        let waivers = nodes.map { Waiver(.firewall, of: "rules-of-\($0)") }.filter { !accepted.covers($0) }
        guard !waivers.isEmpty else {
            let remedy = "admit the other clients in site.sh, before a service moves to a new system"
            return findings + [.warn(summary, remedy: remedy, about: "firewall")]
        }
        let remedy =
            "let the rules depend only on addresses, interfaces and ports, or pass \(waivers.options) "
            + "and admit the other clients in site.sh"
        return findings + [.fail(summary, remedy: remedy, about: "firewall")]
    }

    /// A new system needs a firewall if the old one has kept any client out.
    func firewallRequirement(of service: RecordedService, on node: String, _ old: SystemSurvey.Firewall?)
        -> [SystemSurvey.Requirement]
    {
        let ports = old.map { PortOpenings(of: node, in: plan, services: [service], firewall: $0).restricted } ?? []
        return ports.isEmpty ? [] : [.init(kind: .firewall, subject: ports.joined(separator: " "))]
    }

    /// It fails only if a service is known to obey them, because many sites have them just for sshd.
    private func finding(
        aboutWrappersOf nodes: [String],
        in records: [String: SystemRecord],
        accepting accepted: Waivers
    )
        -> Finding
    {
        let obeying = services.filter { service in
            let facts = records.values.flatMap { $0.survey.services[service.name]?.processFacts ?? [] }
            let usesThem = service.servesNFS3 || facts.contains { $0.hasPrefix("mapped ") && $0.contains("/libwrap.") }
            return usesThem && service.nodes.contains(where: nodes.contains)
        }
        let summary =
            "the TCP wrappers of \(Phrase.shortList(nodes)) keep clients out, and no new system gets hosts.deny"
        let exposed = nodes.filter { node in obeying.contains { $0.nodes.contains(node) } }
        let waivers = exposed.map { Waiver(.firewall, of: "wrappers-of-\($0)") }.filter { !accepted.covers($0) }
        guard !waivers.isEmpty else {
            let remedy = "if a service relies on them, restrict its ports with iptables too, and plan again"
            return .warn(summary, remedy: remedy, about: "firewall")
        }
        let remedy =
            "make sure that iptables keeps the same clients from \(Phrase.shortList(obeying.map(\.name))), "
            + "then pass \(waivers.options)"
        return .fail(summary, remedy: remedy, about: "firewall")
    }
}
