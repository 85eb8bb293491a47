import CmanTools
import Reporting

extension CmanPlan.Handover {
    /// The services that can write to shared storage.
    package var usersOfData: [CmanPlan.Service] {
        services.filter { service in
            guard storage?.hasLocks != true else { return true }
            guard let own = service.storage, !own.isEmpty else { return false }
            let readOnly = (service.facts?.fileSystems ?? []).filter { $0.isReadOnly == true }.map(\.mount)
            return own.mounts.isEmpty || !own.mounts.allSatisfy(readOnly.contains)
        }
    }
}

/// Nothing shows whether a newer program has changed the format of its data, so only the administrator can allow the
/// old one to open it.
extension CmanState {
    /// The services of a handover that Pacemaker may have started, and that rgmanager must not start unasked.
    func servicesWithUsedData(in index: Int) -> [CmanPlan.Service] {
        guard plan.answers.oldProgramsMayOpenData != true else { return [] }
        // An old plan has not measured the storage, so any service may have some.
        let handover = cman.handovers[index]
        let users = plan.missingSafeguards.contains(.storage) ? handover.services : handover.usersOfData
        return users.filter { enabledServices.contains($0.name) }
    }

    func objectionsToUsedData(in index: Int) -> [Obstacle] {
        let services = servicesWithUsedData(in: index)
        guard let first = services.first else { return [] }
        let text =
            "the new system's programs may have changed the data of \(Phrase.shortList(services.map(\.name))), and "
            + "the plan does not let the old ones open it: make sure that they can"
        return [Obstacle(.resource, text).final.offering(.convertedData, of: "used-by-\(first.group)", " and pass")]
    }
}
