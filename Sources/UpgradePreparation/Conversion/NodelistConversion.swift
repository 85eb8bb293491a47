import Configuration
import Reporting
import WireFormat

/// The section nodelist.
extension ConversionEditor {
    /// Writes into the nodelist what it lacks: ids, names, or all of it.
    mutating func convertNodes(_ nodes: [RingNode], to transport: CorosyncConversion.Transport) {
        if transport == .udpu { removeSecondAddresses() }
        for (group, node) in zip(settings.nodes, nodes) {
            guard let section = group.sections.last else { continue }
            var more: [String] = []
            if group.values["nodeid"] == nil { more.append("nodeid: \(node.id)") }
            if group.values["name"] == nil, let name = node.name { more.append("name: \(name)") }
            guard !more.isEmpty else { continue }
            lines.add(more, to: section)
            note(.changed, section.place, "\(more.joined(separator: ", ")) is new: so the running cluster knows \(node.address)")
        }
        if settings.nodes.isEmpty {
            lines.append(["", "nodelist {"])
            for node in nodes {
                let values = ["nodeid: \(node.id)"] + (node.name.map { ["name: \($0)"] } ?? []) + ["ring0_addr: \(node.address)"]
                lines.append(["    node {"] + values.map { "        \($0)" } + ["    }"])
            }
            lines.append(["}"])
            note(.changed, "the nodelist is new, in place of the members of totem.interface")
        }
        noteMissingNames(nodes)
    }

    /// corosync 3 has several links with knet only.
    private mutating func removeSecondAddresses() {
        let entries = settings.nodes.flatMap(\.secondAddresses)
        guard let first = entries.first else { return }
        for entry in entries { entry.place.line.map { lines.remove($0) } }
        note(.leftOut, first.place, "\(first.key) of \(entries.count) nodes: corosync 3 has a second network with knet only")
        note(.toDo, first.place, "if the cluster uses the DLM, convert without --udpu: the DLM needs the same addresses on all nodes")
    }

    private mutating func noteMissingNames(_ nodes: [RingNode]) {
        for node in nodes where node.name == nil {
            // Where the address is a host name Pacemaker goes on taking it for the name.
            guard IPAddress(node.address) != nil else { continue }
            note(
                .toDo,
                node.place,
                "node \(node.id) has no name, so that Pacemaker takes what `uname -n` says: keep that on the upgraded host, or convert with "
                    + "--cib and a copy of \(PacemakerCIB.standardPath)"
            )
        }
    }
}
