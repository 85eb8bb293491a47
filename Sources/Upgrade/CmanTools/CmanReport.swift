/// What a node's shell and its cman tools report.
package struct CmanReport: Codable, Sendable {
    package struct Membership: Codable, Sendable {
        /// False while it joins, and during a transition.
        package var isSettled = false
        package var isQuorate = false
        package var votes = 0
        package var expectedVotes = 0
        package var quorum = 0
        /// The `config_version` in effect.
        package var version: Int?
        /// The ids of the members, by name.
        package var members: [String: UInt32] = [:]
        /// Only kernel cman lists its members' votes.
        package var votesByID: [UInt32: Int] = [:]

        package init() {}
    }

    package struct Service: Codable, Sendable {
        package enum State: String, Codable, Sendable {
            case started, stopped, disabled, failed, frozen
            /// It starts, stops or recovers.
            case changing
        }

        package var state: State
        package var owner: String?
        /// The time of its last transition.
        package var since: Double?

        package init(_ state: State, owner: String? = nil, since: Double? = nil) {
            self.state = state
            self.owner = owner
            self.since = since
        }
    }

    /// cluster.conf on the node's disk.
    package struct File: Codable, Sendable {
        package var version: Int
        package var services: Set<String>
        /// Whether it differs from the plan's copy only in what the driver edits.
        package var isAsPlanned: Bool

        package init(version: Int, services: Set<String>, isAsPlanned: Bool) {
            self.version = version
            self.services = services
            self.isAsPlanned = isAsPlanned
        }
    }

    package var host = ""
    package var bootID = ""
    package var isBusy = false
    package var hasCmanTool = false
    package var hasSystemd = false
    /// Nil if cman_tool says that cman does not run. Without its answer, there is no report.
    package var membership: Membership?
    /// By name, such as `service:db`; nil if rgmanager lists none.
    package var services: [String: Service]?
    /// Why the missing list says nothing: clustat has failed, or rgmanager is too busy.
    package var clustatFailure: String?
    package var file: File?
    package var ccsd = CCSD.Answer.notAsked
    /// Whether its fence domain has a node to fence.
    package var hasVictim = ProbeAnswer.no
    /// GFS mounts and clvmd.
    package var lockUsers: [String] = []

    package init() {}
}
