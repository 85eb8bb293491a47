import Applications
import DaemonQueries
import FoundationEssentials
import LinuxRuntime
import PacemakerPreflight
import UpgradeDriver

/// Runs crm_simulate through a series of changes, on a copy of the CIB.
struct SchedulerSimulation {
    /// A promotion, and what depends on it, can take a transition each.
    private static let transitionLimit = 5

    private let directory: String
    private var services: [ReplicatedService]
    /// By resource; see `Application.lateCandidates`.
    private let candidates: [String: [String]]

    private var cib: String { "\(directory)/cib.xml" }

    /// For each list of changes, the operations of each transition until the cluster is at rest.
    static func run(_ script: [[PlannedChange]]) throws -> [[[ResourceOperation]]] {
        let text = try CIBTools.query()
        return try run(script, on: text, services: PacemakerCIB(text: text, file: "live CIB").replicatedServices)
    }

    /// The transitions after `node` has left standby in a cluster that runs nothing. Agents set a node's attributes
    /// only while they run there, so without them the answer is the same in standby as in service.
    static func start(on node: String, without others: [String]) throws -> [[ResourceOperation]] {
        var root = try CIBElement(CIBTools.query())
        root.removeAttributes(of: node)
        let standbys = (others + [node]).map { PlannedChange(CIBChange(.standby(node: $0), "on")) }
        let online = PlannedChange(CIBChange(.standby(node: node), "off"))
        return try run([standbys, [online]], on: root.text, services: [])[1]
    }

    private static func run(_ script: [[PlannedChange]], on text: String, services: [ReplicatedService]) throws
        -> [[[ResourceOperation]]]
    {
        let directory = try NodeFiles.privateDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let candidates = Dictionary(services.map { ($0.resource, $0.application.lateCandidates(of: $0)) }) { $1 }
        var simulation = SchedulerSimulation(directory: directory, services: services, candidates: candidates)
        try SmallFile.replace(simulation.cib, with: Array(text.utf8))
        return try script.map { changes in
            try simulation.apply(changes)
            return try simulation.settle()
        }
    }

    private func apply(_ changes: [PlannedChange]) throws {
        for planned in changes {
            let holds = planned.condition.map { primary in
                services.contains { $0.resource == primary.resource && $0.primaries.contains(primary.node) }
            }
            guard holds != false else { continue }
            let change = planned.change
            if let id = change.setting.elementID, change.value == nil {
                guard NodeFiles.text(of: cib)?.contains("id=\"\(id)\"") != false else { continue }
            }
            try run(change.command)
        }
    }

    private mutating func settle() throws -> [[ResourceOperation]] {
        let graph = "\(directory)/graph.xml"
        let result = "\(directory)/result.xml"
        var transitions: [[ResourceOperation]] = []
        while transitions.count < Self.transitionLimit {
            let files = ["--xml-file=\(cib)", "--save-graph=\(graph)", "--save-output=\(result)"]
            try run(["crm_simulate", "--simulate", "--quiet"] + files)
            guard let text = NodeFiles.text(of: graph) else {
                throw DriverFinding(.stepFailed, "crm_simulate wrote no graph")
            }
            let operations = try ResourceOperation.list(graph: text)
            guard !operations.isEmpty else { return transitions }
            transitions.append(operations)
            try NodeFiles.remove(cib)
            try FileManager.default.moveItem(atPath: result, toPath: cib)
            try setAttributes(
                services.flatMap { Self.election(for: $0, among: candidates[$0.resource] ?? [], after: operations) }
            )
            try setAttributes(services.indices.flatMap { Self.reaction(of: &services[$0], to: operations) })
        }
        throw DriverFinding(.stepFailed, "crm_simulate still moves resources after \(Self.transitionLimit) transitions")
    }

    /// Before Pacemaker 1.1.22 and 2.0.3, crm_attribute would ignore CIB_file, and send them to the running cluster.
    private func setAttributes(_ attributes: [(node: String, name: String, value: Int)]) throws {
        guard !attributes.isEmpty else { return }
        var root = try CIBElement(NodeFiles.text(of: cib) ?? "")
        for (node, name, value) in attributes { root.setTransientAttribute(name, to: "\(value)", on: node) }
        try SmallFile.replace(cib, with: Array(root.text.utf8))
    }

    /// The score of the replica that the agent would elect if `operations` leave the service without a primary.
    static func election(
        for service: ReplicatedService,
        among candidates: [String],
        after operations: [ResourceOperation]
    )
        -> [(node: String, name: String, value: Int)]
    {
        let own = operations.filter { $0.resource == service.resource }
        guard let old = own.first(where: { $0.task == .demote })?.node, !own.contains(where: { $0.task == .promote }),
            let score = service.scores[old], let new = candidates.first(where: { !own.map(\.node).contains($0) })
        else { return [] }
        return [(new, service.scoreAttribute, score)]
    }

    /// The node attributes that the agent would write, because crm_simulate runs no agent. Most give the primary the
    /// highest score, and with the old scores it would seem to move back.
    static func reaction(of service: inout ReplicatedService, to operations: [ResourceOperation])
        -> [(node: String, name: String, value: Int)]
    {
        if let replica = service.replicaResource, let name = SAPEnqueue.replicaAttribute(of: service) {
            return operations.filter { $0.resource == replica }.map { ($0.node, name, $0.task == .start ? 1 : 0) }
        }
        guard service.primaries.count == 1, let old = service.primaries.first,
            let new = operations.first(where: { $0.resource == service.resource && $0.task == .promote })?.node
        else { return [] }
        service.copies = [Copy(on: new, isPrimary: true)]
        guard let oldScore = service.scores[old], let newScore = service.scores[new], oldScore > newScore else {
            return []
        }
        service.scores[old] = newScore
        service.scores[new] = oldScore
        return [(old, service.scoreAttribute, newScore), (new, service.scoreAttribute, oldScore)]
    }

    private func run(_ command: [String]) throws {
        try Tool.run("env", ["CIB_file=\(cib)", ClusterTool.path(of: command[0]) ?? command[0]] + command.dropFirst())
    }
}

extension CIBElement {
    /// On the root of a CIB. A node without a state is left alone.
    mutating func setTransientAttribute(_ name: String, to value: String, on node: String) {
        guard let status = children.firstIndex(where: { $0.name == "status" }),
            let state = children[status].children.firstIndex(where: { $0["uname"] == node })
        else { return }
        let id = "ringbridge-\(state)"
        children[status].children[state].edit("transient_attributes", id: id) { attributes in
            attributes.edit("instance_attributes", id: "\(id)-set") { set in
                set.children.removeAll { $0["name"] == name }
                let pair = ["id": "\(id)-\(name)", "name": name, "value": value]
                set.children.append(CIBElement(name: "nvpair", attributes: pair))
            }
        }
    }

    mutating func removeAttributes(of node: String) {
        if self["uname"] == node {
            children.removeAll { $0.name == "instance_attributes" || $0.name == "transient_attributes" }
        } else if ["cib", "configuration", "nodes", "status"].contains(name) {
            for index in children.indices { children[index].removeAttributes(of: node) }
        }
    }

    /// Creates the child with `id` if there is none.
    private mutating func edit(_ child: String, id: String, _ body: (inout CIBElement) -> Void) {
        let index = children.firstIndex { $0.name == child } ?? children.count
        if index == children.count { children.append(CIBElement(name: child, attributes: ["id": id])) }
        body(&children[index])
    }
}
