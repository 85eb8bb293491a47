/// The full names of some resource agents and fence agents.
struct AgentList: Sendable, Equatable {
    /// By a prefix such as `ocf:heartbeat:`, the words that complete it.
    typealias Groups = [String: String]

    private(set) var names: Set<String>

    init(_ groups: Groups) {
        names = []
        for (prefix, words) in groups {
            for word in words.split(whereSeparator: \.isWhitespace) { names.insert("\(prefix)\(word)") }
        }
    }

    func adding(_ groups: Groups) -> AgentList {
        var list = self
        list.names.formUnion(AgentList(groups).names)
        return list
    }

    func removing(_ groups: Groups) -> AgentList {
        var list = self
        list.names.subtract(AgentList(groups).names)
        return list
    }
}
