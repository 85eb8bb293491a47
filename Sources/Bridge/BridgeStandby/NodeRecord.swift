import Bridging

/// What a bridge must know about a node after a restart or a takeover. A node that left cleanly, or was never seen,
/// has no record.
package struct NodeRecord: Codable, Equatable, Sendable {
    package enum Standing: String, Codable, Sendable {
        case member, failed, fenced, confirmed
    }

    package var side: SideID
    package var standing: Standing

    package init(side: SideID, standing: Standing) {
        self.side = side
        self.standing = standing
    }
}

extension SideID: Codable {}
