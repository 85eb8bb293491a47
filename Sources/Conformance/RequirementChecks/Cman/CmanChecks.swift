import CmanWire
import Dissection

/// The checks of kernel cman.
struct CmanChecks {
    private let ledger = Ledger<CmanRequirement>()
    /// When each node sent LEAVE.
    private var farewells: [UInt32: (frame: Int, time: Int64)] = [:]

    /// In nanoseconds. A daemon that has announced its end is gone long before.
    private static let longestFarewell: Int64 = 3_000_000_000

    /// Takes every frame of the capture, whatever its protocol.
    mutating func record(_ packet: Dissection) {
        guard let cman = packet.facts.cman, packet.problems.isEmpty, packet.earlierRecording == nil else { return }
        let node = UInt32(bitPattern: cman.header.sourceID)
        switch cman.body {
        case .leave where node != 0: farewells[node] = (packet.frame, packet.time)
        // A node without an id is starting, and could be any of them.
        case .joinReq, .newCluster: if node == 0 { farewells.removeAll() }
        case .endTrans(let end):
            farewells[end.newNodeID] = nil
            // With two_node, one of two votes is enough.
            ledger.require(
                end.quorum > end.totalVotes / 2 || end.totalVotes <= 2,
                .quorum,
                of: .node(node),
                in: packet.frame,
                "ENDTRANS sets a quorum of \(end.quorum), which is no majority of its \(end.totalVotes) votes"
            )
        case .hello:
            guard let farewell = farewells[node], packet.time &- farewell.time > Self.longestFarewell else { return }
            farewells[node] = nil
            let complaint = "node \(node) is still a member, but said LEAVE in frame \(farewell.frame)"
            ledger.fail(.leave, of: .node(node), in: packet.frame, complaint)
        default: break
        }
    }

    mutating func finish() -> [RequirementFinding] { ledger.findings }
}
