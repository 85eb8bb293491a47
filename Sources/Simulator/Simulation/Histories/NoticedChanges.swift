import EngineKit

/// The changes that the nodes of a cluster noticed and that affect their services. Nodes are numbered from 0.
package struct NoticedChanges {
    package struct Change: Sendable, Hashable {
        package enum Kind: Sendable, Hashable {
            /// The node with this number has left.
            case lost(Int)
            case lostQuorum
        }

        /// The node that noticed the change.
        package var node: Int
        package var kind: Kind
    }

    /// Oldest first.
    package private(set) var all: [Change] = []
    /// What each node has last reported.
    package private(set) var isQuorate: [Bool]
    private let ids: [UInt32]

    init(nodeIDs: [UInt32]) {
        ids = nodeIDs
        isQuorate = nodeIDs.map { _ in false }
    }

    /// A node starts without quorum, which is no loss.
    mutating func start(_ node: Int) { isQuorate[node] = false }

    mutating func note(lost: [UInt32], by node: Int) {
        all += lost.compactMap(ids.firstIndex).map { Change(node: node, kind: .lost($0)) }
    }

    mutating func note(isQuorate: Bool, of node: Int) {
        if self.isQuorate[node], !isQuorate { all.append(Change(node: node, kind: .lostQuorum)) }
        self.isQuorate[node] = isQuorate
    }
}
