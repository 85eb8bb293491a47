import UpgradeModel

/// Compares what runs with what ran when the latest upgrade of a node began.
extension ClusterSnapshot {
    /// Without the connections to remote nodes, and what the administrator has disabled or deleted since.
    var expectedInstances: [ResourceInstance] {
        let enabled = nodesWithDC().first?.report.enabledResources
        return progress.baseline.filter {
            !$0.isFenceDevice && plan[$0.resource] == nil && enabled?.contains($0.resource) != false
        }
    }

    /// The CIB lists the resources of these nodes until they have been fenced.
    var uncleanNodes: Set<String> {
        Set(nodesWithDC().first?.pacemaker.nodes.filter { $0.state == .unclean }.map(\.name) ?? [])
    }

    /// The node that runs the container if `name` is that of a bundle's replica, or else `name`.
    func host(of name: String) -> String {
        guard !plan.order.contains(name) else { return name }
        return ((instances ?? []) + progress.baseline).first { $0.resource == name && $0.bundlePart != nil }?.node
            ?? name
    }

    /// The expected instances that no node but those in `excluded` is known to stand in for.
    func missingInstances(excluding excluded: Set<String> = [], expendable: [String] = []) -> [ResourceInstance] {
        let ignored = uncleanNodes.union(excluded)
        let present = (instances ?? []).filter { !ignored.contains($0.node) && !ignored.contains(host(of: $0.node)) }
        return expectedInstances.filter { !expendable.contains($0.resource) }.missing(from: present)
    }
}

extension [ResourceInstance] {
    /// Sorted, and each only once.
    var resources: [String] { Set(map(\.resource)).sorted() }

    /// Those whose resource does not run in their role among `others`. A fence device need not run to work.
    func missing(from others: [ResourceInstance]) -> [ResourceInstance] {
        let running = others.filter(\.isRunning)
        // The journal of an earlier release has no families.
        func names(_ instances: [ResourceInstance]) -> Set<String> {
            Set(instances.flatMap { [$0.family, $0.resource] })
        }
        let active = names(running)
        let promoted = names(running.filter(\.isPromoted))
        return filter { !$0.isFenceDevice && !($0.isPromoted ? promoted : active).contains($0.family) }
    }
}
