import Configuration
import PacemakerPreflight
import TotemWire

/// The corosync.conf of nodes that use multicast discovery or list bare addresses, completed with their ring's
/// nodelist. `convert`, `check` and the relay need it; the running nodes do not.
public struct CompletedConfiguration: Sendable {
    /// The original text, with the missing parts appended.
    public let text: String

    /// Completes `text`, the corosync.conf of the old nodes, with `running`, and with names from `cib`, Pacemaker's own
    /// list. Nothing is guessed: throws if a node is missing, or if there is nothing to complete.
    public init(_ text: String, file: String, running: RunningMembers, cib: PacemakerCIB?) throws(ConfigurationError) {
        let old = try CorosyncConf(tolerating: text, file: file, generation: .corosync2, knownIDs: [:])
        if let node = old.nodeSections.first {
            throw ConfigurationError(
                node.place,
                "the file already has a nodelist",
                remedy: "convert it without --members and --old-copy"
            )
        }
        if let error = ConfigurationError(old.inlineKeys + Self.reasons(against: running, old, cib)) { throw error }
        var lines = ["", "# The nodes of the running ring."]
        // A nodelist adds to the token timeout; members that are found by multicast do not.
        if old.addressEntries.isEmpty { lines += ["totem {", "    token_coefficient: 0", "}"] }
        let names = cib?.namesByID ?? [:]
        lines.append("nodelist {")
        for member in running.members {
            var values = ["nodeid: \(member.id)"]
            if let name = names[member.id] { values.append("name: \(name)") }
            values += member.addresses.enumerated().map { "ring\($0)_addr: \($1)" }
            if let votes = member.votes, votes != 1 { values.append("quorum_votes: \(votes)") }
            lines += ["    node {"] + values.map { "        \($0)" } + ["    }"]
        }
        lines.append("}")
        self.text = text + (text.hasSuffix("\n") ? "" : "\n") + lines.map { "\($0)\n" }.joined()
    }

    /// Reports the nodes that are missing or incompletely known.
    private static func reasons(against running: RunningMembers, _ old: CorosyncConf, _ cib: PacemakerCIB?)
        -> [ConfigurationError]
    {
        var reasons = running.members.filter { !$0.isJoined }.map { member in
            ConfigurationError(
                member.place,
                "node \(member.id) (\(member.addresses[0])) has left the ring",
                remedy:
                    """
                    start it and save the output of `corosync-cmapctl` again; if it has been removed for good, \
                    delete its lines
                    """
            )
        }
        let ids = Set(running.members.map(\.id))
        for node in cib?.nodes ?? [] where !ids.contains(node.id) {
            reasons.append(
                ConfigurationError(
                    node.place,
                    "Pacemaker knows node \(node.id) (\(node.name)), which is not in the ring",
                    remedy:
                        """
                        start it and save the output of `corosync-cmapctl` again; if it has been removed for good, \
                        run `crm_node --remove \(node.name)`
                        """
                )
            )
        }
        // Without a nodelist each node has its votes in its own file.
        if let entry = old["quorum.votes"], running.members.contains(where: { $0.votes == nil }) {
            reasons.append(
                ConfigurationError(
                    entry.place,
                    "votes: \(entry.value) applies to this node only, and the votes of the other nodes are unknown",
                    remedy: "append the output of `corosync-quorumtool -l` to the --members file"
                )
            )
        }
        return reasons
    }
}
