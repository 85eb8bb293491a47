import Applications
import Reporting

/// Whether the applications survive the absence and the return of a node.
extension PacemakerUpgrade {
    var replicas: [Finding] {
        let services = cib.replicatedServices
        let faults = services.flatMap { $0.faults(since: nil) }.map { Finding.warn(nil, $0.summary, remedy: $0.remedy) }
        return faults.isEmpty && services.contains(where: \.isRedundant)
            ? [.ok("the CIB shows no replica that is behind")] : faults
    }

    var applications: [Finding] {
        cib.replicatedServices.flatMap { $0.application.findings(for: $0) } + db2cm + nfsState + leftoverBans
    }

    /// Without `interleave`, every instance of a clone depends on every instance of the clone before it.
    var cloneOrders: [Finding] {
        let tops = Dictionary(cib.resources.map { ($0.id, cib.topLevel(of: $0)) }) { first, _ in first }
        func clones(_ ids: [String]) -> [Resource] { ids.compactMap { tops[$0] }.filter { $0.kind == .clone } }
        var reported: Set<String> = []
        var findings: [Finding] = []
        for order in cib.mandatoryOrders {
            for (before, after) in zip(order.stages, order.stages.dropFirst()) {
                guard let first = clones(before).first else { continue }
                for clone in clones(after) where clone.id != first.id && !clone.isStopped {
                    let interleave = clone.meta[named: CloneOption.interleave.rawValue]
                    guard interleave.boolean != true, reported.insert(clone.id).inserted else { continue }
                    let summary =
                        "\(clone.id) is ordered after \(first.id) without interleave, "
                        + "so it restarts on all nodes whenever one returns"
                    findings.append(.warn(order.place, summary, remedy: "set interleave=true on \(clone.id)"))
                }
            }
        }
        return findings
    }

    private var db2cm: [Finding] {
        guard let resource = cib.resources.first(where: { Db2.db2cmAgents.contains(String($0.type)) }) else {
            return []
        }
        let summary = "\(resource.label) belongs to a cluster made by db2cm, whose Pacemaker Db2's installer updates"
        return [.fail(resource.place, summary, remedy: "follow IBM's procedure for rolling updates")]
    }

    private var nfsState: [Finding] {
        let servers = cib.resources.filter { $0.isService && $0.type == "nfsserver" && !$0.isInstance }
        return servers.filter { $0.parameters[named: PacemakerCIB.nfsStateParameter] == .unset }.map {
            let remedy = "set \(PacemakerCIB.nfsStateParameter) to a directory on the storage that moves"
            return .warn($0.place, "the clients of \($0.id) lose their locks when it moves", remedy: remedy)
        }
    }

    private var leftoverBans: [Finding] {
        cib.locations.filter { $0.id.hasPrefix("ringbridge-") }.map {
            let summary = "the constraint \($0.id) belongs to an unfinished `ringbridge upgrade`"
            return .warn($0.place, summary, remedy: "continue or roll back that plan, or delete the constraint")
        }
    }
}

extension PacemakerCIB {
    static let nfsStateParameter = "nfs_shared_infodir"

    package var servesNFS: Bool {
        resources.contains {
            $0.isService && (["nfsserver", "exportfs"].contains($0.type) || $0.type.hasPrefix("nfs-"))
        }
    }

    /// The features that make a forecast by crm_simulate unreliable.
    package var simulationLimits: [String] {
        let bundles = resources.filter { $0.kind == .bundle }.map(\.id)
        var limits = bundles.isEmpty ? [] : ["what happens inside the bundles (\(Phrase.shortList(bundles)))"]
        if let schema, ["pacemaker-next", "none"].contains(schema) {
            limits.append("the schema \(schema), which each version of Pacemaker reads in its own way")
        }
        let ruled = locations.filter { $0.rules.contains(where: \.hasOtherConditions) }.map(\.id)
        if !ruled.isEmpty { limits.append("rules whose dates or attributes may change (\(Phrase.shortList(ruled)))") }
        return limits
    }
}
