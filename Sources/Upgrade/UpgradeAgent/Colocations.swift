import DaemonQueries
import PacemakerPreflight

/// Finds the primitives that serve their clients only while they share a node.
struct Colocations {
    private static let promotedRoles: Set<String?> = ["Promoted", "Master"]

    /// The direct ties of each primitive.
    private var links: [String: [String]] = [:]
    /// Only the primary of these has a node that another resource could follow.
    private var cloned: Set<String> = []
    /// What the id of a container, tag or template stands for in a constraint.
    private var contents: [String: [String]]

    /// `members` has the primitives of each container.
    init(in cib: CIBElement, members: [String: [String]]) {
        contents = members
        for clone in cib.descendants("clone", "master", "bundle") {
            cloned.formUnion(clone["id"].flatMap { members[$0] } ?? [])
        }
        for primitive in cib.descendants("primitive") {
            if let id = primitive["id"], let template = primitive["template"] {
                contents[template, default: []].append(id)
            }
        }
        for tag in cib.descendants("tag") {
            guard let id = tag["id"] else { continue }
            contents[id] = tag.children.compactMap { $0["id"] }.flatMap { members[$0] ?? [$0] }
        }
        for group in cib.descendants("group") { link(primitives(of: group["id"], role: nil)) }
        for constraint in cib.descendants("rsc_colocation") { add(constraint) }
    }

    /// Each has the primitives that are tied to each other, directly or through others.
    var sets: [Set<String>] {
        var remaining = links
        return links.keys.sorted().compactMap { first in
            var found: Set<String> = []
            var pending = [first]
            while let id = pending.popLast() {
                guard let neighbours = remaining.removeValue(forKey: id) else { continue }
                found.insert(id)
                pending += neighbours
            }
            return found.isEmpty ? nil : found
        }
    }

    private mutating func add(_ constraint: CIBElement) {
        let pair = ["rsc", "with-rsc"].map { (id: constraint[$0], role: constraint["\($0)-role"]) }
        let sets = constraint.descendants("resource_set")
        let subjects = pair + sets.flatMap { set in set.children.map { (id: $0["id"], role: set["role"]) } }
        let score = ([constraint] + sets).compactMap { $0["score"].flatMap(CIBValue.score) }.min() ?? 0
        // The vendors of SAP HANA tie the address to the primary with a finite score.
        let followsPrimary = score > 0 && subjects.contains { Self.promotedRoles.contains($0.role) }
        guard score == CIBValue.infinity || followsPrimary else { return }
        link(subjects.flatMap { primitives(of: $0.id, role: $0.role) })
    }

    private func primitives(of id: String?, role: String?) -> [String] {
        guard let id else { return [] }
        return (contents[id] ?? [id]).filter { Self.promotedRoles.contains(role) || !cloned.contains($0) }
    }

    private mutating func link(_ ids: [String]) {
        for (one, other) in zip(ids, ids.dropFirst()) {
            links[one, default: []].append(other)
            links[other, default: []].append(one)
        }
    }
}
