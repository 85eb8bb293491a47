import BridgeStandby

/// The failed nodes of a bridged cluster, and whether they are fenced
/// (docs/upgrade/bridge-fencing.md#the-fencing-status).
package struct FencingStatus: Codable, Sendable, Equatable {
    package enum Method: String, Codable, Sendable {
        case manual, agents, hook
    }

    package typealias State = FencingState

    package struct Node: Codable, Sendable, Equatable {
        package let id: UInt32
        package let name: String
        /// The side on which it was last a member.
        package let side: String
        package let state: State
        package let isFenced: Bool
        /// How often all of its methods have failed.
        package let failures: Int

        package init(id: UInt32, name: String, side: String, state: State, failures: Int) {
            self.id = id
            self.name = name
            self.side = side
            self.state = state
            self.failures = failures
            isFenced = state == .fenced || state == .confirmed
        }

        /// The state as a sentence, for the status and the log.
        package var summary: String {
            switch state {
            // A standby may have left the fence to Pacemaker.
            case .fenced: "\(name) was fenced successfully"
            case .confirmed: "\(name) was fenced by hand, as the administrator confirmed"
            case .leftToPeers:
                "\(name) may be healthy, and is not fenced by the bridge: that is up to the members of the \(side) side"
            case .manual: "\(name) is not fenced: its side has no member left, and the bridge is not set up to fence"
            case .unobserved: "\(name) is not fenced: the bridge did not see how it left the \(side) side"
            case .noQuorum: "\(name) is not fenced: the bridge is not in contact with a majority of the votes"
            case .notListening: "\(name) is not fenced: the bridge has no link or no proxy on the \(side) side"
            case .stillHeard: "\(name) is not fenced: it is not a member, but still sends cluster traffic"
            case .waiting: "\(name) is not fenced yet: the bridge fences it if it stays silent and a majority answers"
            case .running: "\(name) is not fenced yet: the bridge is fencing it"
            case .failed: "\(name) is not fenced: attempt \(failures) failed, and the bridge will try again"
            }
        }
    }

    package var method: Method
    /// Ascending by id.
    package var nodes: [Node]

    package init(method: Method, nodes: [Node]) {
        self.method = method
        self.nodes = nodes
    }
}
