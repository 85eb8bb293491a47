import Configuration
import UpgradeModel

extension PacemakerState {
    /// Reads the XML of crm_mon, in the format of `--output-as=xml` or of the older `--as-xml`.
    public init(crmMon text: String) throws(UnreadableOutput) {
        let reader = CrmMonReader()
        guard (try? XMLElements.read(text, reader)) != nil, reader.hasSummary else {
            throw UnreadableOutput(of: "crm_mon")
        }
        self = reader.state
    }
}

private final class CrmMonReader: XMLElementHandler {
    var state = PacemakerState()
    var hasSummary = false
    private var path: [String] = []
    /// The resource element being parsed.
    private var resource: (id: String, isManaged: Bool, isPromoted: Bool)?
    /// The clone element being parsed, with the nodes of its instances.
    private var clone: (id: String, active: Set<String>, promoted: Set<String>)?
    /// The latest finished fencing of each node.
    private var fencing: [String: (time: String, hasFailed: Bool)] = [:]

    func begin(_ element: String, attributes: [String: String], line: Int) -> Bool {
        func isSet(_ name: String) -> Bool { attributes[name] == "true" }
        func text(_ name: String) -> String { attributes[name] ?? "?" }
        switch (path.last, element) {
        case ("summary", "current_dc"):
            hasSummary = true
            state.dc = isSet("present") ? attributes["name"] : nil
            state.isMixed = attributes["mixed_version"].map { $0 == "true" }
        case ("summary", "cluster_options"):
            state.isInMaintenance = isSet("maintenance-mode")
            state.ignoresQuorum = attributes["no-quorum-policy"] == "ignore"
        case ("nodes", "node") where path.count == 2:
            let states: [(Bool, PacemakerState.NodeState)] = [
                (isSet("unclean"), .unclean), (isSet("pending"), .pending), (!isSet("online"), .offline),
                (isSet("shutdown"), .shutdown),
                (isSet("maintenance"), .maintenance), (isSet("standby") || isSet("standby_onfail"), .standby),
                (attributes["health"] == "red", .unhealthy),
            ]
            let id = attributes["type"] == "remote" ? nil : UInt32(text("id"))
            state.nodes.append(
                PacemakerState.Node(id: id, name: text("name"), state: states.first(where: \.0)?.1 ?? .online)
            )
        case (_, "resource"):
            if let action = attributes["pending"] { state.pending.append("\(action) \(text("id"))") }
            if isSet("blocked") { state.failures.append("\(text("id")) is blocked") }
            resource = (text("id"), attributes["managed"] != "false", ["Promoted", "Master"].contains(text("role")))
        case (_, "clone"): clone = (text("id"), [], [])
        case ("resource", "node"):
            guard let resource else { break }
            if !resource.isManaged {
                state.pins.append(.init(resource: resource.id, node: text("name"), reason: .unmanaged))
            }
            clone?.active.insert(text("name"))
            if resource.isPromoted { clone?.promoted.insert(text("name")) }
        case ("failures", "failure"): state.failures.append("\(text("op_key")) on \(text("node"))")
        case (_, "fence_event") where attributes["status"] ?? attributes["state"] == "pending":
            state.pending.append("fencing of \(text("target"))")
        case (_, "fence_event"):
            // Before Pacemaker 2.0.3 the attribute is `state`, and the time begins with the weekday, so it does not
            // sort. Those versions list the latest event first (tools/crm_mon.c:3208 and 4751 of 1.1.24).
            let isLatest =
                fencing[text("target")].map { attributes["state"] == nil && $0.time < text("completed") } ?? true
            if isLatest {
                fencing[text("target")] = (text("completed"), attributes["status"] ?? attributes["state"] == "failed")
            }
        default: break
        }
        path.append(element)
        return true
    }

    func end() {
        if path.removeLast() == "clone", let (id, active, promoted) = clone {
            if active.count == 1, let node = promoted.first {
                state.pins.append(.init(resource: id, node: node, reason: .onlyInstance))
            }
            clone = nil
        }
        if path.isEmpty { state.failedFencing = fencing.filter(\.value.hasFailed).keys.sorted() }
    }
}
