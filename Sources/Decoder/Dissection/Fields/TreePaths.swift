import WireFormat

/// The full names of the nodes of a tree.
struct TreePaths {
    /// For each node, the innermost enclosing protocol, structure or list that is part of its full name; -1 for none.
    private var parents: [Int] = []

    init(_ tree: FieldTree) {
        var scopes: [(node: Int, isNamed: Bool)] = []
        var parent = -1
        for (index, node) in tree.nodes.enumerated() {
            if case .end = node.kind {
                scopes.removeLast(scopes.isEmpty ? 0 : 1)
                parent = scopes.last?.node ?? -1
            }
            parents.append(parent)
            switch node.kind {
            case .protocol, .begin(.structure), .begin(.list):
                // A protocol starts a new name, even inside another protocol.
                if case .protocol = node.kind { parents[index] = -1 }
                parent = index
                scopes.append((parent, true))
            case .begin(.element): scopes.append((parent, false))
            case .field:
                // An item of a list of plain values has the list's own name.
                guard parent >= 0, scopes.last?.isNamed == true, case .begin(.list) = tree.nodes[parent].kind else {
                    continue
                }
                if tree.nodes[parent].name.isEqual(to: node.name) { parents[index] = parents[parent] }
            case .end: continue
            }
        }
    }

    /// The full name of the node at `index`, with dots between its parts.
    func name(ofNode index: Int, in tree: FieldTree) -> String {
        (parents[index] >= 0 ? name(ofNode: parents[index], in: tree) + "." : "") + tree.nodes[index].name.description
    }
}
