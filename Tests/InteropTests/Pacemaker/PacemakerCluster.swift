import Foundation
import LaboratorySupport

/// A cluster with Pacemaker whose nodes are upgraded, one after the other, while every node sends messages.
final class PacemakerCluster {
    let nodes: [PacemakerNode]
    /// What went otherwise than it has to while nodes moved.
    private(set) var surprises: Set<String> = []

    private let testbed: Testbed
    private let voters: Int
    private let quorumServer: QuorumServer?

    /// Starts the old cluster and waits until its resources run.
    init(_ configuration: PacemakerConfiguration) throws {
        testbed = try Testbed()
        let client = try CPGClient.compile(into: testbed.folder)
        try configuration.resources.write(toFile: testbed.sharedFolder + "/resources.xml", atomically: true, encoding: .utf8)
        voters = configuration.voters
        quorumServer = configuration.hasQuorumDevice ? try QuorumServer(of: configuration, in: testbed) : nil
        nodes = try (1...configuration.nodes).map { [testbed] in
            try PacemakerNode($0, of: configuration, in: testbed, client: client)
        }
        for node in nodes { try node.startCorosync() }
        try wait("a ring of all", for: nodes) { try self.isWhole() }
        for node in nodes {
            try node.startPacemaker()
            try node.join()
        }
        try wait("Pacemaker on all nodes", for: nodes) { try self.nodes[0].picture().online.count == self.nodes.count }
        // Before everybody is there a node that starts late would be fenced.
        for command in [
            ["crm_attribute", "--name", "stonith-enabled", "--update", "true"],
            ["crm_attribute", "--type", "rsc_defaults", "--name", "resource-stickiness", "--update", "1"],
            ["crm_attribute", "--name", "dc-deadtime", "--delete"],
            ["cibadmin", "--replace", "--scope", "resources", "--xml-file", "/mnt/resources.xml"],
        ] { try nodes[0].administer(command) }
        try wait("the resources", for: nodes) { try self.isSettled() }
    }

    /// Who was fenced by whom, in order.
    var fencing: [String] {
        ((try? String(contentsOfFile: testbed.sharedFolder + "/fencing.log", encoding: .utf8)) ?? "").split(separator: "\n").map(
            String.init
        )
    }

    /// Upgrades `node` as an operator does, and waits until it is back and everything runs.
    func upgrade(_ node: PacemakerNode) throws {
        let others = nodes.filter { $0 !== node }
        let before = try others[0].picture()
        let watch = { [self] in
            let picture = try others[0].picture()
            for (resource, place) in before.places where place != node.name && picture.places[resource] != place {
                surprises.insert("\(resource) left \(place) while \(node.name) moved: \(picture)")
            }
        }
        // Names of processes have 15 characters.
        for daemon in ["pacemakerd"] + (quorumServer == nil ? [] : ["corosync-qdevic"]) + ["corosync"] {
            if daemon == "corosync" { node.leave() }
            node.stop(daemon)
            try wait("the end of \(daemon) on \(node.name)", for: [node]) {
                try watch()
                return !node.runs(daemon)
            }
        }
        try node.upgrade()
        try node.startCorosync()
        try wait("\(node.name) in the ring", for: nodes) {
            try watch()
            return try self.isWhole()
        }
        try node.startPacemaker()
        try node.join()
        try wait("\(node.name) in the cluster", for: nodes) {
            try watch()
            return try self.isSettled()
        }
    }

    /// Waits until `condition` holds, and has every node send messages each time that it is asked.
    func wait(_ what: String, for concerned: [PacemakerNode], _ condition: () throws -> Bool) throws {
        // On a busy host, Pacemaker can take more than a minute to bring all nodes online.
        let holds = try waitUntil(within: 240) {
            for node in nodes { try node.send() }
            return try condition()
        }
        guard !holds else { return }
        let views = try concerned.map { "\($0.name): \(try $0.quorum()); \(try $0.picture()); \($0.relay?.errorLines.suffix(5) ?? [])" }
        throw CommandError(description: "waited in vain for \(what)\n" + views.joined(separator: "\n"))
    }

    /// Whether every corosync has all nodes as members, the vote of their quorum device, and quorum.
    private func isWhole() throws -> Bool {
        try nodes.allSatisfy { node in
            let quorum = try node.quorum()
            return quorum.isQuorate && quorum.votes.count == voters && quorum.totalVotes == voters
        }
    }

    /// Whether every Pacemaker says that all nodes are online and all resources run.
    private func isSettled() throws -> Bool {
        let pictures = try nodes.map { try $0.picture() }
        guard let first = pictures.first, pictures.allSatisfy({ $0 == first }) else { return false }
        return first.online.count == nodes.count && Set(first.places.keys) == PacemakerConfiguration.single
            && first.unpromoted.count == nodes.count - 1
    }
}
