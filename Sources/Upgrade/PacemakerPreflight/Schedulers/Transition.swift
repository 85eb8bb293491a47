import Configuration

/// The plan of `crm_simulate`: its "Transition Summary", which all versions since 1.1 print, plus the actions that only
/// its transition graph shows.
public struct Transition: Sendable {
    /// One line, e.g. `* Move  web  ( node1 -> node2 )  due to ...` or `* Fence (reboot) node3 'node is unclean'`.
    struct Action: Sendable {
        /// The line with single spaces.
        var text: String
        /// The part that is the same in every version.
        var key: String
        /// It interrupts a resource or a node. An unknown verb counts as disruptive.
        var isDisruptive: Bool

        /// The resource that it stops and the node where it does so, or the node that it fences.
        var victim: String? {
            let words = key.split(separator: " ").map(String.init).filter {
                !["Started", "Promoted", "Unpromoted", "->"].contains($0)
            }
            guard words.count > 2 else { return nil }
            if words[0] == "Fence" { return words[2] }
            return ["Stop", "Move", "Restart", "Recover"].contains(words[0]) ? "\(words[1]) \(words[2])" : nil
        }
    }

    /// Excludes blocked actions, which would not happen.
    var actions: [Action] = []

    /// Nil if `output` has no summary, or `graph` is not XML.
    public init?(output: String, graph: String) {
        let lines = output.split(separator: "\n", omittingEmptySubsequences: false).drop { $0 != "Transition Summary:" }
        guard !lines.isEmpty else { return nil }
        for line in lines.dropFirst().prefix(while: { $0.first?.isWhitespace == true }) {
            let words = line.split(whereSeparator: \.isWhitespace).drop { $0 == "*" }
            guard let verb = words.first, let last = words.last else { continue }
            guard !["blocked", "(blocked)", "blocked)"].contains(last) || words.count < 4 else { continue }
            // The reason is worded differently by each version.
            let essence = words.prefix { $0 != "due" && !$0.hasPrefix("'") }.flatMap {
                $0.split { $0 == "(" || $0 == ")" }
            }
            actions.append(
                Action(
                    text: words.joined(separator: " "),
                    key: essence.map(Self.neutral).joined(separator: " "),
                    isDisruptive: !["Start", "Promote", "Reload", "Shutdown"].contains(verb)
                )
            )
        }
        // The summary leaves out some real operations, such as the stop on the source of an unfinished migration.
        let operations = GraphOperations()
        guard (try? XMLElements.read(graph, operations)) != nil else { return nil }
        let listed = Set(actions.filter(\.isDisruptive).flatMap { $0.key.split(separator: " ").dropFirst().prefix(1) })
        for (verb, resource, node) in operations.found where !listed.contains(Self.neutral(resource[...])) {
            let key = "\(verb) \(Self.neutral(resource[...])) \(node)"
            actions.append(Action(text: "\(verb) \(resource) ( \(node) )", key: key, isDisruptive: true))
        }
    }

    /// The actions that `other` does not have too. If `other` already stops a resource on a node, or fences a node, a
    /// different way of recovering from that does not count.
    func actions(beyond other: Transition) -> [Action] {
        var same = Dictionary(other.actions.map { ($0.key, 1) }, uniquingKeysWith: +)
        var interrupted = Dictionary(other.actions.compactMap(\.victim).map { ($0, 1) }, uniquingKeysWith: +)
        let different = actions.filter { action in
            guard same[action.key, default: 0] > 0 else { return true }
            same[action.key, default: 0] -= 1
            if let victim = action.victim { interrupted[victim, default: 0] -= 1 }
            return false
        }
        return different.filter { action in
            guard !action.key.hasPrefix("Stop "), let victim = action.victim, interrupted[victim, default: 0] > 0 else {
                return true
            }
            interrupted[victim, default: 0] -= 1
            return false
        }
    }

    /// Without the number of a clone instance, which is arbitrary, and with today's names of roles.
    private static func neutral(_ word: Substring) -> Substring {
        word == "Master" ? "Promoted" : word == "Slave" ? "Unpromoted" : word.prefix { $0 != ":" }
    }
}

/// Collects the operations of a transition graph that interrupt a resource.
private final class GraphOperations: XMLElementHandler {
    private(set) var found: [(verb: String, resource: String, node: String)] = []
    /// From the latest `<rsc_op>`. Only an operation that is executed has a `<primitive>`; one that is merely waited
    /// for has none.
    private var current: (verb: String, node: String)?

    private static let verbs = ["stop": "Stop", "demote": "Demote", "migrate_to": "Migrate"]

    func begin(_ element: String, attributes: [String: String], line: Int) -> Bool {
        if element == "rsc_op" {
            current = attributes["operation"].flatMap { Self.verbs[$0] }.map { ($0, attributes["on_node"] ?? "") }
        } else if element == "primitive", let current, let id = attributes["id"] {
            found.append((current.verb, id, current.node))
        }
        return true
    }

    func end() {}
}
