import Configuration
import TotemWire

/// The corosync.conf of nodes that find each other by multicast, or list bare addresses, with the nodelist that their ring has. It is for
/// `convert`, `check` and the relay; the running nodes need none.
public struct CompletedConfiguration: Sendable {
    /// The old text as it was, and what it lacks behind it.
    public let text: String

    /// Completes `text`, the corosync.conf of the old nodes, with `running`, and with names from `cib`, Pacemaker's own list. Nothing is
    /// guessed: throws `UnusableConfigurations` when somebody is missing, `ConfigurationError` when there is nothing to complete.
    public init(_ text: String, file: String, running: RunningMembers, cib: PacemakerCIB?) throws {
        let settings = try CorosyncSettings(text: text, file: file, generation: .corosync2)
        if let node = settings.nodes.first {
            throw ConfigurationError(
                node.sections.first?.place ?? settings.place,
                "the file has a nodelist",
                remedy: "leave out --members and --old-copy"
            )
        }
        let reasons = settings.inlineKeyRefusals + Self.reasons(against: running, settings, cib)
        guard reasons.isEmpty else { throw UnusableConfigurations(reasons: reasons) }
        var lines = ["", "# What the running ring says of its nodes."]
        // A nodelist adds to the time for the token; members that are found by multicast do not.
        if settings.memberCount == 0 { lines += ["totem {", "    token_coefficient: 0", "}"] }
        lines.append("nodelist {")
        for member in running.members {
            var values = ["nodeid: \(member.id)"]
            if let name = cib?.nodes.first(where: { $0.id == member.id })?.name { values.append("name: \(name)") }
            values += member.addresses.enumerated().map { "ring\($0)_addr: \($1)" }
            if let votes = member.votes, votes != 1 { values.append("quorum_votes: \(votes)") }
            lines += ["    node {"] + values.map { "        \($0)" } + ["    }"]
        }
        lines.append("}")
        self.text = text + (text.hasSuffix("\n") ? "" : "\n") + lines.map { "\($0)\n" }.joined()
    }

    /// Who is missing, or not known well enough.
    private static func reasons(against running: RunningMembers, _ settings: CorosyncSettings, _ cib: PacemakerCIB?) -> [ConfigurationError]
    {
        var reasons = running.members.filter { !$0.isJoined }.map { member in
            ConfigurationError(
                member.place,
                "node \(member.id) (\(member.addresses[0])) has left the ring",
                remedy: "start it, and write the file anew; if it is gone for good, take its lines out"
            )
        }
        for node in cib?.nodes ?? [] where !running.members.contains(where: { $0.id == node.id }) {
            reasons.append(
                ConfigurationError(
                    node.place,
                    "Pacemaker knows node \(node.id) (\(node.name)), which is not in the ring",
                    remedy: "start it, and write the file of --members anew; if it is gone for good, run `crm_node --remove \(node.name)`"
                )
            )
        }
        // Without a nodelist each node has its votes in its own file.
        if let entry = settings["quorum.votes"], running.members.contains(where: { $0.votes == nil }) {
            reasons.append(
                ConfigurationError(
                    entry.place,
                    "votes: \(entry.value) are those of one node",
                    remedy: "add what `corosync-quorumtool -l` prints to the file of --members"
                )
            )
        }
        return reasons
    }
}
