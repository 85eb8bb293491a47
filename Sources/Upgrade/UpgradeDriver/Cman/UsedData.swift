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
    /// Whether the return of a handover may need the administrator's consent.
    func mayHaveUsedData(in index: Int) -> Bool {
        plan.answers.oldProgramsMayOpenData != true && (plan.hasRecords || !usersOfSharedData(in: index).isEmpty)
    }

    /// `records` is nil if no local file goes back, as after a failed start.
    func objectionsToUsedData(in index: Int, records: (any SystemRecords)?) -> [DriverFinding] {
        guard plan.answers.oldProgramsMayOpenData != true else { return [] }
        let shared = usersOfSharedData(in: index).map(\.name)
        let users = services(of: [index]).filter { service in
            let hasData = shared.contains(service.name) || records?.mayHaveData(of: service.name) == true
            return hasData && enabledServices.contains(service.name)
        }
        guard let first = users.first else { return [] }
        let text =
            "the new system's programs may have changed the data of \(Phrase.shortList(users.map(\.name))), and "
            + "the plan does not let the old ones open it: make sure that they can"
        let lead = ", and pass --old-programs-may-open-data yes for all services, or"
        return [DriverFinding(.resource, text).final.offering(.convertedData, of: "used-by-\(first.group)", lead)]
    }

    /// If the plan has not measured the storage, any service may have some.
    private func usersOfSharedData(in index: Int) -> [CmanPlan.Service] {
        let handover = cman.handovers[index]
        return plan.missingSafeguards.contains(.storage) ? handover.services : handover.usersOfData
    }
}

extension SystemRecords {
    /// Whether the service writes to local files, or the records cannot say.
    package func mayHaveData(of service: String) -> Bool {
        do { return try localFiles(of: service)?.hasData == true } catch { return true }
    }
}
