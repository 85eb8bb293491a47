import Reporting

/// Which CIB this is, and whether it belongs to the cluster of corosync.conf.
extension PacemakerUpgrade {
    var source: [Finding] {
        let size =
            """
            \(Phrase.count(cib.nodes.count, "node")), \
            \(Phrase.count(cib.resources.count { $0.kind == .primitive }, "resource"))
            """
        switch cib.origin {
        case .file: return [.ok("read \(cib.place.file): \(size)")]
        case .live: return [.ok("read the live CIB with `cibadmin --query`: \(size)")]
        case .disk(let reason):
            return [.note(nil, "read \(cib.place.file), which may be out of date, because \(reason): \(size)")]
        }
    }

    var names: [Finding] {
        guard !members.isEmpty else { return [] }
        guard !nodes.isEmpty else {
            let found =
                cib.nodes.isEmpty
                ? "no cluster nodes with numeric ids"
                : "the nodes \(Phrase.shortList(cib.nodes.map { "\($0.name) (id \($0.id))" }))"
            return [
                .fail(
                    cib.place,
                    "the CIB has \(found), and none from corosync.conf, so most of it was not checked",
                    remedy: "pass the CIB of this cluster with --cib"
                )
            ]
        }
        var findings = members.compactMap(mismatch)
        let known = Set(nodes.map(\.id))
        let stale = cib.nodes.filter { !known.contains($0.id) }
        if let first = stale.first {
            findings.append(
                .warn(
                    first.place,
                    "Pacemaker knows \(Phrase.shortList(stale.map(\.name))), which corosync.conf does not list",
                    remedy: "add each missing node to both files, or remove it with `crm_node --force --remove NODE`"
                )
            )
        }
        if let name = cib.properties[.clusterName].value, let clusterName, name != clusterName {
            findings.append(
                .warn(
                    cib.place,
                    "cluster-name is \(name) in the CIB, but cluster_name is \(clusterName) in corosync.conf",
                    remedy:
                        """
                        pass the CIB of this cluster, or correct the property with `crm_attribute --name cluster-name \
                        --update NAME`
                        """
                )
            )
        }
        return findings.isEmpty
            ? [.ok("Pacemaker and corosync.conf agree on the names and ids of all nodes")] : findings
    }

    private func mismatch(_ member: Member) -> Finding? {
        if let known = cib.nodes.first(where: { $0.id == member.id }) {
            guard let name = member.name, name != known.name else { return nil }
            return .fail(
                member.place,
                "Pacemaker knows node \(member.id) as \(known.name), not as \(name)",
                remedy:
                    """
                    set name: \(known.name), or pass the CIB of this cluster; \
                    under another name Pacemaker sees a new node
                    """
            )
        }
        if let known = cib.nodes.first(where: { $0.name == member.name }) {
            return .fail(
                member.place,
                "\(known.name) has id \(known.id) in the CIB, but nodeid \(member.id) here",
                remedy: "use the ids of the running cluster, which `corosync-quorumtool -l` shows"
            )
        }
        return .fail(
            member.place,
            "node \(member.id)\(member.name.map { " (\($0))" } ?? "") is not in the CIB",
            remedy: "start Pacemaker on that node, or pass a current CIB of this cluster"
        )
    }
}
