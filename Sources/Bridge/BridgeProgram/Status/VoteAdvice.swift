import BridgeStatusAPI
import Reporting
import UpgradeModel

extension StatusDocument {
    /// The next step if a node has failed on which the shifted votes make quorum depend. The commands that return the
    /// votes come only once that node is known to be off.
    func returnToQuorum(_ circumstances: UpgradeCircumstances, hearsOthers: Bool) -> String? {
        guard let shift = shiftedVotes else { return nil }
        let lost = fencing?.nodes.filter { shift.quorumDependsOn.contains($0.name) } ?? []
        guard let node = lost.first(where: { !$0.isFenced }) ?? lost.first else { return nil }
        let apply = "`\(Shell.line(["ringbridge", "upgrade", "apply", "DIRECTORY", "--confirm-fenced", node.name]))`"
        guard node.isFenced else {
            let confirmation = circumstances.isDriven ? apply : node.confirmation(config: circumstances.config)
            return (hearsOthers ? "" : "check the network of the bridge's host first; ")
                + ShiftedVotes.silence(of: node.name, confirmation: confirmation)
        }
        guard !circumstances.isDriven else { return "keep \(node.name) off, and run \(apply) to restore quorum" }
        let commands = shift.nodes.filter { $0.votes < $0.configuredVotes && $0.name != node.name }.map { lowered in
            legacy.natives.contains { $0.name == lowered.name }
                ? "on \(lowered.name), run `cman_tool votes -v \(lowered.configuredVotes)`"
                : "on \(lowered.name), set `quorum_votes: \(lowered.configuredVotes)` in its own `node` section of "
                    + "corosync.conf, and run `corosync-cfgtool -R`"
        }
        return commands.isEmpty ? nil : "\(node.name) is off, so restore quorum: \(commands.joined(separator: "; "))"
    }

    /// The problem if two sides with the same members count or need different votes. The next failure could then leave
    /// only one of them quorate, or a partition both.
    func voteDifference(_ circumstances: UpgradeCircumstances) -> String? {
        // A quorum disk's votes count on one side only, and two_node has a warning of its own.
        guard !circumstances.hasQuorumDisk, !circumstances.isTwoNode, !legacy.natives.isEmpty, !totem.natives.isEmpty,
            let old = legacy.quorum, let ring = totem.quorum
        else { return nil }
        guard old.votes == ring.votes else {
            let needs = old.needed == ring.needed ? "" : ", and they need \(old.needed) and \(ring.needed) for quorum"
            return """
                the legacy side counts \(Phrase.count(Int(old.votes), "vote")), and the totem side \(ring.votes)\
                \(needs): if this lasts, compare `cman_tool nodes` with `\(circumstances.totemTool)`; a change of a \
                node's votes crosses only from its own side, and only while all legacy nodes answer
                """
        }
        guard old.needed != ring.needed else { return nil }
        let remedy =
            old.needed > ring.needed
            ? "run `cman_tool expected -e \(ring.expected)` on a legacy node, or raise the ring's expected votes"
            : "start the nodes that are down, or lower the ring's expected votes to \(max(old.expected, old.votes))"
        return """
            the legacy side needs \(Phrase.count(Int(old.needed), "vote")) for quorum, and the totem side \
            \(ring.needed): \(remedy)
            """
    }
}
