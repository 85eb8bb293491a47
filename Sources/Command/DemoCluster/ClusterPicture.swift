/// Shows which nodes are on which side.
extension Demonstration {
    private static let sideWidth = 42

    /// One line, in which the old side is always on the left.
    package func showSides(old: String, new: String, remark: String) {
        console.result([old, new].map { "[ \($0) ]".padded(to: Self.sideWidth) }.joined() + remark)
    }

    package func describe(side name: String, members: [String]) -> String {
        "\(name): \(members.isEmpty ? "-" : members.joined(separator: " "))"
    }

    /// Call it after `waitForViews`, when all nodes report the same quorum.
    func showCluster() {
        func side(_ name: String, _ side: DemoNode.Side) -> String {
            describe(side: name, members: nodes.filter { $0.side == side }.map(\.id).sorted().map { "node\($0)" })
        }
        let quorum = nodes.first?.view?.quorumText ?? ""
        if nodes.contains(where: { $0.side == .legacy }) {
            showSides(old: side("cman", .legacy), new: side(files.ring.rawValue, .totem), remark: quorum)
        } else {
            showSides(old: side("corosync 2", .corosync2), new: side("corosync 3", .corosync3), remark: quorum)
        }
        listViews()
    }

    func listViews() {
        for node in nodes.sorted(by: { $0.id < $1.id }) {
            let text = node.view.map { "\($0.members.map { "node\($0)" }.joined(separator: " ")); \($0.quorumText)" }
            console.result("\(node.title): \(text ?? "no answer")", .detail)
        }
    }
}

extension DemoNode.View {
    fileprivate var quorumText: String { "\(isQuorate ? "quorate" : "not quorate"), \(votes) votes, \(needed) needed" }
}
