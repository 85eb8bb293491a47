import Foundation
import LaboratorySupport
import TestSupport
import Testing

/// A bridge that fails at every step of an upgrade, between real corosync daemons and legacy members: nobody leaves who was not told to, and it
/// never calls a cluster healthy that is not. What the cman daemon of 2005 made of the same is told in docs/internals/interop.md#the-cman-of-2005.
@Suite(Lanes(8), .enabled(if: Requirements.missing == nil, Comment(rawValue: Requirements.missing ?? "")))
struct BridgeFailureInteropTests {
    private static let everybody: Set<UInt32> = [1, 2, 3, 4, 5]

    private func expectNobodyLeft(_ cluster: MixedCluster, _ what: String, at location: SourceLocation = #_sourceLocation) {
        for (node, member) in cluster.legacy {
            #expect(member.departure == nil, "\(what): legacy member \(node) lost its membership", sourceLocation: location)
        }
    }

    /// It is killed while a node moves, and while it moves back.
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

    /// Its network is away for longer than a member may be silent.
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

    /// The file system of its state and its recording stands still for as long: nobody notices.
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
