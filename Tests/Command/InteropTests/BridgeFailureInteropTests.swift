import Foundation
import LaboratorySupport
import TestSupport
import Testing

/// A bridge between real corosync daemons and legacy members fails at every step of an upgrade. No node may leave
/// unless it is stopped, and the bridge must never falsely report `healthy`. For the same faults with the cman daemon
/// of 2005, see docs/internals/interop.md#the-cman-of-2005.
@Suite(.slow, Lanes(8), .enabled(if: Requirements.missing == nil, Comment(rawValue: Requirements.missing ?? "")))
struct BridgeFailureInteropTests {
    private static let everybody: Set<UInt32> = [1, 2, 3, 4, 5]

    private func expectNobodyLeft(
        _ cluster: MixedCluster,
        _ what: String,
        at location: SourceLocation = #_sourceLocation
    ) {
        for (node, member) in cluster.legacy {
            #expect(
                member.departure == nil,
                "\(what): legacy member \(node) lost its membership",
                sourceLocation: location
            )
        }
    }

    /// The bridge is killed during a node's upgrade, and during its rollback.
    @Test func killedAtEveryStep() throws {
        let cluster = try MixedCluster(nodes: Self.everybody.sorted(), transport: "udpu")
        defer { cluster.end() }
        try cluster.form(legacy: [1, 2, 3], corosync: [4, 5])
        cluster.expectHealth(of: Self.everybody, "formed")
        try cluster.endLegacy(3) { try $0.leave() }
        try cluster.restartBridge { try cluster.startCorosync(3) }
        cluster.expectHealth(of: Self.everybody, "node 3 has moved")
        expectNobodyLeft(cluster, "node 3 has moved")
        try cluster.endCorosync(3) { $0.stop() }
        try cluster.restartBridge { try cluster.startLegacy(3) }
        cluster.expectHealth(of: Self.everybody, "node 3 has moved back")
        expectNobodyLeft(cluster, "node 3 has moved back")
        cluster.expectNoComplaints()
    }

    /// The bridge's network is down for longer than the dead-node timeout.
    @Test func cutOff() throws {
        let cluster = try MixedCluster(nodes: Self.everybody.sorted(), transport: "udpu")
        defer { cluster.end() }
        try cluster.form(legacy: [1, 2, 3], corosync: [4, 5])
        cluster.expectHealth(of: Self.everybody, "formed")
        try cluster.cutBridge(for: 14)
        cluster.expectHealth(of: Self.everybody, "its network was away")
        expectNobodyLeft(cluster, "its network was away")
        cluster.expectNoComplaints()
    }

    /// The file system of the bridge's state and capture stalls for as long, without any effect on the cluster.
    @Test(.enabled(if: FreezableDisk.isPossible, "images cannot be mounted here"))
    func frozenFileSystem() throws {
        let cluster = try MixedCluster(nodes: Self.everybody.sorted(), transport: "udpu")
        defer { cluster.end() }
        let disk = try FreezableDisk(in: cluster.testbed.folder)
        try cluster.keepBridgeFiles(on: disk)
        try cluster.form(legacy: [1, 2, 3], corosync: [4, 5])
        cluster.expectHealth(of: Self.everybody, "formed")
        let (one, two) = (try #require(cluster.legacy[1]), try #require(cluster.legacy[2]))
        try one.burst(100, prefix: "frozen", port: 13)
        try disk.freeze(for: 12)
        cluster.expectHealth(of: Self.everybody, "its disk was frozen")
        #expect(two.messages.count { $0.text.hasPrefix("frozen") } == 100)
        let losses = cluster.bridge?.log.filter { $0.contains("is down on the") || $0.contains("was lost") }
        #expect(losses?.isEmpty == true, "\(losses ?? [])")
        cluster.expectNoComplaints()
    }
}
