import DaemonQueries
import PacemakerPreflight
import UpgradeDriver

extension ResourceCatalog {
    /// Pacemaker's timeout for an operation that has none, in seconds.
    private static let defaultTimeout = 20.0
    private static let day = 86_400

    /// Reads the CIB, or its configuration section. Where rules choose between timeouts, the longest counts.
    public init(cib text: String) throws {
        self.init()
        let root = try CIBElement(text)
        guard let resources = root.first(where: { $0.name == "resources" }) else {
            throw DriverFinding(.stepFailed, "the CIB has no resources section")
        }
        let defaults = root.descendants("op_defaults").flatMap(Self.timeouts) + [Self.defaultTimeout]
        let shared = resources.descendants("template", "operations").compactMap { element in
            element["id"].map { ($0, element) }
        }
        let sharedByID = Dictionary(shared) { first, _ in first }
        for primitive in resources.descendants("primitive") {
            guard let id = primitive["id"] else { continue }
            let template = primitive["template"].flatMap { sharedByID[$0] }
            let sets = [primitive, template].compactMap(\.self).flatMap { $0.descendants("operations") }
            let operations = sets.flatMap { ($0["id-ref"].flatMap { sharedByID[$0] } ?? $0).children }
            primitives[id] = Primitive(
                timeout: (operations.flatMap(Self.timeouts) + defaults).reduce(0, max),
                monitorInterval: try Self.monitorInterval(of: operations, in: id)
            )
        }
        for container in resources.descendants("group", "clone", "master", "bundle") {
            if let id = container["id"] { members[id] = container.descendants("primitive").compactMap { $0["id"] } }
        }
        colocated = Colocations(in: root, members: members).sets
    }

    private static func timeouts(in element: CIBElement) -> [Double] {
        let pairs = element.descendants("nvpair").filter { $0["name"] == "timeout" }.map { $0["value"] }
        return (pairs + [element["timeout"]]).compactMap { $0.flatMap(seconds) }
    }

    /// The most frequent monitor of each role counts, so that a daily deep check does not prolong the wait.
    private static func monitorInterval(of operations: [CIBElement], in resource: String) throws -> Double? {
        var byRole: [String?: Double] = [:]
        for operation in operations where operation["name"] == "monitor" && operation["role"] != "Stopped" {
            guard operation["enabled"].flatMap(CIBValue.boolean) != false else { continue }
            guard let interval = operation["interval"].flatMap(seconds) else {
                throw DriverFinding(.stepFailed, "a monitor interval of \(resource) cannot be read: give it in seconds")
            }
            if interval > 0 { byRole[operation["role"]] = min(interval, byRole[operation["role"]] ?? .infinity) }
        }
        return byRole.values.max()
    }

    /// `CIBValue` lacks the days of ISO 8601, as in `P1D`.
    private static func seconds(_ text: String) -> Double? {
        guard text.hasPrefix("P"), let end = text.firstIndex(of: "D") else {
            return CIBValue.seconds(text).map(Double.init)
        }
        let time = text[end...].dropFirst()
        guard let days = UInt16(text[..<end].dropFirst()), let rest = time.isEmpty ? 0 : CIBValue.seconds("P\(time)")
        else {
            return nil
        }
        return min(Double(Int(days) * day + rest), longestTime)
    }
}

extension PendingAction {
    /// From the XML of crm_mon, which shows a pending operation as the role or in `pending`.
    static func list(in status: CIBElement) -> [PendingAction] {
        let sections = status.children.filter { $0.name == "resources" }
        return sections.flatMap { $0.descendants("resource") }.compactMap { resource in
            let kinds = [resource["role"], resource["pending"]].compactMap {
                $0.flatMap { Kind(rawValue: $0.lowercased()) }
            }
            guard let kind = kinds.first, let id = resource["id"] else { return nil }
            return PendingAction(kind, String(id.prefix { $0 != ":" }), on: resource.descendants("node").first?["name"])
        }
    }
}

extension CIBElement {
    package func descendants(_ names: String...) -> [CIBElement] {
        var found: [CIBElement] = []
        func visit(_ element: CIBElement) {
            if names.contains(element.name) { found.append(element) }
            element.children.forEach(visit)
        }
        children.forEach(visit)
        return found
    }
}
