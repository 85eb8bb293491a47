import Reporting
import UpgradeModel

/// The checks of the relays and of knet's links.
extension ClusterSnapshot {
    var verifiedStage: UpgradePlan.Stage { plan.stages[progress.verifiedStage] }

    func relaysInUse() -> [DriverFinding] {
        let text = "the relay still carries the ring: run `ringbridge status` there if that persists"
        return findings(on: plan.clusterNodes) { _, report in
            report.relay?.isBypassed == true ? [] : [DriverFinding(.notBypassed, text)]
        }
    }

    func bypassedRelays(besides node: UpgradePlan.Node) -> [DriverFinding] {
        let problem = Problem(.relay, "the relay does not listen to old nodes: run `ringbridge reopen` there")
        return findings(on: plan.peers(of: node)) { _, report in
            report.relay?.isCommitted == false ? [] : [DriverFinding(problem)]
        }
    }

    /// Why not every pair of nodes is connected on each of `links`.
    func disconnectedLinks(_ links: [Int]) -> [DriverFinding] {
        findings(on: plan.clusterNodes) { node, report in
            links.compactMap { link in
                let missing = plan.peers(of: node).filter { report.links[link]?.contains($0.id) != true }.map(\.name)
                let remedy = "check the addresses and open the link's UDP port"
                let text = "link \(link) is not connected to \(Phrase.commaList(missing)): \(remedy)"
                return missing.isEmpty ? nil : DriverFinding(.link, text)
            }
        }
    }
}
