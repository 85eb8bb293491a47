import CmanTools

/// Asks a node about the members of some groups, which its Pacemaker does not run.
package struct GroupProbe: Codable, Sendable {
    package enum Source: Codable, Sendable {
        case live
        /// For a node that has no Pacemaker yet.
        case text(String)
        case planned(UpgradePlan.File)
    }

    /// Each includes those before it.
    package enum Depth: Codable, Sendable, Comparable {
        /// Whether they are active.
        case state
        /// Whether the system would start them at boot.
        case boot
        /// Whether they are valid, and fit the facts.
        case fitness
    }

    package struct Group: Codable, Sendable {
        package var id: String
        package var facts: ServiceFacts?
        package var stoppedStatuses: [String: Int32]?

        package init(_ id: String) { self.id = id }
    }

    package var groups: [Group]
    package var depth: Depth
    package var source: Source

    package init(_ groups: [Group], _ depth: Depth, in source: Source = .live) {
        self.groups = groups
        self.depth = depth
        self.source = source
    }
}
