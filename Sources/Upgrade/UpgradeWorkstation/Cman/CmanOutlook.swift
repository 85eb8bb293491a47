import CmanConversion
import CmanTools
import Reporting
import UpgradeDriver

/// What `plan` says about a move from cman.
extension CmanPlanner {
    /// What it costs, in sentences.
    var outlook: [String] {
        let change = plan.order.count == 1 ? "gets a new system" : "get a new system, in this order"
        var lines = ["\(Phrase.list(plan.order)) \(change)"]
        for handover in cman.handovers {
            // By service, the one whose move stops it.
            var causes: [String: String] = [:]
            for service in handover.services {
                guard let owner = owner(of: service.name) else {
                    lines.append("\(service.name): does not run now, and stays stopped")
                    continue
                }
                if let cause = service.prerequisite.flatMap({ causes[$0] }) {
                    causes[service.name] = cause
                    lines.append("\(service.name): one stop and start when \(cause) moves, on which it depends")
                }
                guard plan.order.prefix(handover.position).contains(owner), service.nodes.count > 1 else { continue }
                causes[service.name] = service.name
                lines.append("\(service.name): one stop and start when rgmanager moves it off \(owner)")
            }
        }
        let stopped = Set(cman.services.filter { !$0.wasRunning }.map(\.name))
        lines += schedule.costsByService.filter { !stopped.contains($0.service) }.map { "\($0.service): \($0.cost)" }
        lines += storageOutlook
        if cman.services.isEmpty {
            lines.append("rgmanager has no service to hand over")
        } else {
            lines.append("A handover lasts for the service's own stop and start, and for a change of cluster.conf")
            lines.append("No service fails over between old and new nodes, even while `apply` holds")
        }
        return lines.map { "\($0)." } + planner.portOutlook + measurementOutlook
    }

    var scheduleText: String {
        var steps: [String] = []
        for (index, name) in plan.order.enumerated() {
            steps += schedule.handovers.filter { $0.position == index }.map { "hand \($0.names) over" }
            var tasks = ["upgrade \(name)", cman.nodes[name]?.swap]
            if let host = cman.bridgeHosts.dropFirst(index).first {
                tasks.append("start the \(index == 0 ? "bridge" : "standby bridge") on \(host.name)")
            }
            steps.append(tasks.compactMap(\.self).joined(separator: "; "))
        }
        steps += schedule.handovers.filter { $0.position == plan.order.count }.map { "hand \($0.names) over" }
        var holds = ["Point of no return: the stop of \(plan.order.last ?? ""). `apply` holds before it."]
        if plan.order.count > 1 {
            holds.insert("`apply` holds after \(plan.order[0]), so that you can test it.", at: 0)
        }
        let list = steps.enumerated().map { "  \($0 + 1). \($1)" }
        return (["Method: \(plan.method.rawValue)", ""] + list + [""] + holds).map { "\($0.visible)\n" }.joined()
    }
}
