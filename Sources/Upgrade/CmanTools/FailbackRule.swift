import CmanConversion
import Configuration

/// When rgmanager moves a running service although its node has not failed.
package struct FailbackRule: Codable, Sendable, Equatable {
    /// Those of the domain's members. The lowest wins.
    private var priorities: [String: Int]
    private var failsBack: Bool
    /// With central processing, every node that joins or leaves sends the service of an ordered domain to one of its
    /// best nodes, chosen at random (`default_node_event_handler` and `allowed_nodes` in default_event_script.sl).
    package private(set) var followsEveryEvent: Bool

    package init(priorities: [String: Int], failsBack: Bool = true, followsEveryEvent: Bool = false) {
        self.priorities = priorities
        self.failsBack = failsBack
        self.followsEveryEvent = followsEveryEvent
    }

    /// Nil for a service without a domain.
    package init?(of service: LegacyService, isCentral: Bool) {
        guard let domain = service.domain else { return nil }
        let members = service.nodes.compactMap { node in domain.priority(of: node).map { (node, $0) } }
        self.init(
            priorities: Dictionary(members) { first, _ in first },
            failsBack: domain.failsBack,
            followsEveryEvent: isCentral && domain.isOrdered && domain.failsBack
        )
    }

    /// Those of `nodes` that the domain likes best.
    package func best(of nodes: [String]) -> [String] {
        let first = nodes.map(rank).min()
        return nodes.filter { rank(of: $0) == first }
    }

    /// Where the service may go once `joining` has joined, or else once a node has left. `nodes` can run it by then.
    package func destination(from owner: String, among nodes: [String], joining: String?) -> String? {
        if followsEveryEvent { return best(of: nodes) == [owner] ? nil : best(of: nodes).last }
        guard let joining, nodes.contains(joining), rank(of: joining) < rank(of: owner) else { return nil }
        // Even with nofailback, a member takes the service from a node outside the domain (`consider_relocate` in
        // groups.c, and `node_should_start` in fo_domain.c).
        return failsBack || priorities[owner] == nil ? joining : nil
    }

    private func rank(of node: String) -> Int { priorities[node] ?? .max }
}
