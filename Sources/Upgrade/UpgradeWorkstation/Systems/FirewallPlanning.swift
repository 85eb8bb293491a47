import Reporting
import UpgradeDriver

extension SystemRecorder {
    /// What `plan` says about the old firewalls. It fails if prepare.sh might lock out a client that they admit.
    func firewallFindings(accepting accepted: Waivers) throws -> [Finding] {
        let records = try store.records(of: plan.order)
        return plan.order.flatMap { node -> [Finding] in
            guard let firewall = records[node]?.survey.firewall else { return [] }
            let openings = PortOpenings(of: node, in: plan, services: services, firewall: firewall)
            var findings: [Finding] = []
            if firewall.hasWrappers, !openings.all.isEmpty {
                let summary = "the TCP wrappers of \(node) keep clients out, and new systems may ignore hosts.deny"
                let remedy = "if a service relies on them, restrict its ports with iptables too, and plan again"
                findings.append(.warn(summary, remedy: remedy, about: "firewall"))
            }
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
}
