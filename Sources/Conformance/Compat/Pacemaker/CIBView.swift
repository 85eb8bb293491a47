import Configuration

/// What one node's copy of the CIB says about the cluster.
final class CIBView: XMLElementHandler {
    private(set) var dc: Int?
    private var epoch: String?
    /// The nodes whose controller has completed its join.
    private var members: Set<Int> = []
    /// The name-value pairs of all sections.
    private var values: [String: String] = [:]

    /// Reads the output of `cibadmin --query`; nil if that is no XML.
    init?(xml: String) {
        guard (try? XMLElements.read(xml, self)) != nil else { return nil }
    }

    func begin(_ element: String, attributes: [String: String], line: Int) -> Bool {
        switch element {
        case "cib":
            dc = attributes["dc-uuid"].flatMap { Int($0) }
            epoch = attributes["epoch"]
        // Since feature set 3.18.0, `crmd` is the time of the join, or 0.
        case "node_state"
        where attributes["join"] == "member" && !["offline", "0"].contains(attributes["crmd"] ?? "0"):
            if let node = Int(attributes["id"] ?? "") { members.insert(node) }
        case "nvpair": values[attributes["name"] ?? ""] = attributes["value"]
        default: break
        }
        return true
    }

    func end() {}

    /// How it departs from the expected members and values, or from another node's copy.
    func problem(members expected: [Int], values written: [String: String], peer: CIBView?) -> String? {
        guard members == Set(expected) else {
            return "has the Pacemaker members \(members.sorted()); expected \(expected)"
        }
        guard let dc, members.contains(dc) else { return "has no DC" }
        if let name = written.keys.sorted().first(where: { values[$0] != written[$0] }) {
            return "lacks the value of \(name) in its CIB"
        }
        guard let peer else { return nil }
        if peer.dc != dc { return "disagrees with its peers about the DC" }
        return peer.epoch == epoch ? nil : "disagrees with its peers about the epoch of the CIB"
    }
}
