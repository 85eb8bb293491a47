import CmanConversion
import CmanTools
import UpgradeDriver

extension CmanPlan {
    /// Replaces the stored probes and rules, which may be those of an earlier release. `bytes` is the plan's cluster.conf.
    mutating func deriveProbes(from bytes: [UInt8]) throws {
        let document = try ClusterConfDocument(bytes: bytes, file: clusterConf.name)
        let services = Dictionary(document.services.map { ($0.name, $0) }) { first, _ in first }
        let planned = handovers.compactMap(\.storage)
        var storage = HostStorage()
        storage.clusteredGroups = Set(planned.flatMap(\.volumeGroups))
        storage.dualPrimaries = planned.flatMap(\.replicas).filter { $0.isDualPrimary == true }
            .map { .init($0.resource, nodes: $0.nodes) }
        for (index, handover) in handovers.enumerated() {
            handovers[index].services = handover.services.map { stored in
                // A stored probe that stays prints no answer, and so opens no gate.
                guard let legacy = services[stored.name] else { return stored }
                var service = stored
                service.probes = legacy.probes(besides: storage, stoppedStatuses: stored.stoppedStatuses)
                service.subjects = legacy.subjects
                service.failback = FailbackRule(of: legacy, isCentral: document.hasCentralProcessing)
                return service
            }
        }
    }
}
