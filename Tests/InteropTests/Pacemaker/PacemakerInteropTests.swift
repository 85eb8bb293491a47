import LaboratorySupport
import TestSupport
import Testing

/// Clusters with Pacemaker and fencing, which are upgraded from Debian 12 to Debian 13 through relays (docs/interop.md#pacemaker).
@Suite(Lanes(2), .enabled(if: PacemakerSystems.missing == nil, Comment(rawValue: PacemakerSystems.missing ?? "")))
struct PacemakerInteropTests {
    /// Nobody is fenced, quorum is never lost, and resources leave only the node that moves.
    @Test func upgradesNodeByNode() throws {
        let cluster = try PacemakerCluster(PacemakerConfiguration(nodes: 5))
        for node in cluster.nodes.reversed() {
            try cluster.upgrade(node)
            #expect(cluster.fencing.isEmpty, "when \(node.name) moved")
        }
        #expect(cluster.surprises.isEmpty)
        #expect(try cluster.nodes.allSatisfy { try !$0.hasLostQuorum() })
        for node in cluster.nodes { node.leave() }
        let logs = cluster.nodes.flatMap(\.logs)
        #expect(Set(logs.flatMap(\.messages)).count > 1000 && logs.allSatisfy { !$0.messages.isEmpty })
        #expect(MessageOrder.problems(logs).isEmpty)

        // This silence means something: a node that dies is fenced, and those whom too many leave lose quorum.
        let (first, victim) = (cluster.nodes[0], cluster.nodes[4])
        victim.cutPower()
        try cluster.wait("the fencing of \(victim.name)", for: [first]) { !cluster.fencing.isEmpty }
        #expect(cluster.fencing.allSatisfy { $0.hasSuffix(" fences \(victim.name)") })
        for node in cluster.nodes[2...3] { node.cutPower() }
        try cluster.wait("the loss of quorum", for: [first]) { try first.hasLostQuorum() }
    }

    /// Cut off but running, either of two nodes would be quorate, and have the other one fenced.
    @Test func guardEndsANodeWhoseRelayIsGone() throws {
        let cluster = try PacemakerCluster(PacemakerConfiguration(nodes: 2))
        let (old, upgraded) = (cluster.nodes[0], cluster.nodes[1])
        try cluster.upgrade(upgraded)
        #expect(cluster.fencing.isEmpty)
        upgraded.leave()
        // No stand-in can start without these.
        try upgraded.administer(["rm", "/run/ringbridge/relay-settings.json", "/etc/corosync/corosync-old.conf"])
        upgraded.relay?.killAndWait()
        try cluster.wait("the fencing of \(upgraded.name)", for: [old]) { !cluster.fencing.isEmpty }
        #expect(!upgraded.runs("corosync"))
        try cluster.wait("all resources on \(old.name)", for: [old]) {
            let places = try old.picture().places
            return Set(places.keys) == PacemakerConfiguration.single && places.values.allSatisfy { $0 == old.name }
        }
        #expect(cluster.fencing == ["\(old.name) fences \(upgraded.name)"])
        #expect(try old.quorum().isQuorate)
    }

    /// The device's vote counts in both versions, and quorum never depends on the node that moves.
    @Test func quorumDeviceComesAlong() throws {
        let cluster = try PacemakerCluster(PacemakerConfiguration(nodes: 2, hasQuorumDevice: true))
        for node in cluster.nodes.reversed() { try cluster.upgrade(node) }
        #expect(cluster.fencing.isEmpty)
        #expect(cluster.surprises.isEmpty)
        #expect(try cluster.nodes.allSatisfy { try !$0.hasLostQuorum() })
    }
}

@Test func pacemakerIsNotSkippedInCI() {
    #expect(!Requirements.mustRun || PacemakerSystems.missing == nil)
}
