import BridgeConfiguration
import Bridging
import Configuration
import Reporting
import Sides
import WireFormat

/// The log messages for the bridge's events.
enum BridgeLogText {
    private static func name(of node: UInt32, _ nodes: [BridgeSettings.Node]) -> String {
        nodes.first { $0.id == node }.map { "\($0.name) (\(node))" } ?? "node \(node)"
    }

    /// The address and name of the other configured node at `holder` (an address with a port). That node is using the
    /// id of `node`, which is not at fault.
    private static func impostor(_ holder: String, of node: UInt32, _ nodes: [BridgeSettings.Node]) -> String? {
        for other in nodes where other.id != node {
            for address in [other.legacyAddress, other.totemAddress]
            where holder.hasPrefix("\(Endpoint(address, 0))".dropLast()) {
                return "\(address) (\(other.name))"
            }
        }
        return nil
    }

    static func describe(_ alarm: BridgeAlarm, nodes: [BridgeSettings.Node]) -> String {
        switch alarm {
        case .doubleIdentity(let node, let holder?) where impostor(holder, of: node, nodes) != nil:
            "\(impostor(holder, of: node, nodes) ?? "") claims to be node \(node): fix the nodeid in its corosync.conf"
        case .doubleIdentity(let node, let holder):
            """
            \(name(of: node, nodes)) is a native member of both sides: stop cman or corosync on that \
            node\(holder.map { " (\($0))" } ?? "")
            """
        case .addressRefused(let node, let side, let holder):
            "the \(side.name) address of \(name(of: node, nodes)) cannot be acquired: \(holder)"
        case .unknownNode(let node, let side):
            "node \(node) of the \(side.name) side is not in the configuration: it is not bridged"
        case .proxyLost(let node, let side, let loss):
            "the \(side.name) proxy of \(name(of: node, nodes)) was lost: \(describe(loss))"
        case .refused(let refusal, let side, let node, let count):
            """
            refused a message or request of \(name(of: node, nodes)) from the \(side.name) side: \(refusal.rawValue), \(count) so \
            far\(explain(refusal))
            """
        case .acknowledgedEarly(let side, let count):
            "messages of the \(side.name) side are acknowledged before the ring has ordered them, \(count) so far"
        case .gap(let node, let side, let count):
            """
            gap in the messages of \(name(of: node, nodes)), \(count) so far from the \(side.name) side: clients on the \
            \(side.other.name) side see that sender leave, and must resynchronise
            """
        case .unreachable(let node, _):
            "\(name(of: node, nodes)) does not answer the bridge: it has no proxy until it does"
        case .rivalMasters(let masters, _): describeRivalMasters(masters.map { name(of: $0, nodes) })
        }
    }

    static func describe(journalFailure: some Error) -> String {
        "\(journalFailure), so a crash of the bridge would lose its queued messages: free some space in /dev/shm"
    }

    static let missingJournal = """
        the previous bridge process left no journal that this one can use: \
        programs will see a gap on each port that had queued messages
        """

    static let yielding = """
        this host has lost contact with the ring's other members, although the standby's corosync runs: \
        the ring gets no proxies, so that the standby can fence this node; check its firewall and its ring network
        """

    static func describeLoss(of side: SideID, port: UInt16) -> String {
        "this host has lost the \(side.name) side, so the standby takes over: "
            + "check its network, and that its firewall allows UDP port \(port) in both directions"
    }

    static func describeInquorate(_ members: Set<UInt32>, nodes: [BridgeSettings.Node]) -> String {
        let missing = nodes.filter { !members.contains($0.id) }.map(\.name)
        let cause =
            missing.isEmpty
            ? "all nodes are in its ring, but some have no votes there" : "its ring lacks \(Phrase.list(missing))"
        return "corosync on this host has no quorum: \(cause)"
    }

    static let withheldVotes = """
        the ring does not get the legacy nodes' votes, because they have quorum and admit no proxy: \
        check the network between this host and each legacy node
        """

    static let busy = """
        messages would be lost, because a membership change, a fence or a backlog lasted 5 s: \
        wait until `ringbridge status` is healthy, or reduce the send rate, and try again
        """

    private static var page: String { Documentation.path("docs/upgrade/cman-programs.md") }

    static func describeMisnamed(
        _ group: String,
        on hosts: Set<UInt32>,
        nodes: [BridgeSettings.Node],
        ports: [BridgeSettings.Port]
    ) -> String {
        let remedy =
            if group.contains("\0" as Character) {
                "leave the final NUL out of the name's length"
            } else if let port = ports.first(where: { group == "cman.\($0.number)" }) {
                "join \"\(port.group.visible)\", which bridge.yaml gives that port"
            } else {
                "join cman.PORT for a port from 3 to 255, or the group that bridge.yaml gives that port"
            }
        return """
            a program on \(Phrase.list(hosts.sorted().map { name(of: $0, nodes) })) is in the CPG group \
            "\(group.visible)", which is not bridged: \(remedy) (\(page))
            """
    }

    static func describeRivalMasters(_ names: [String]) -> String {
        """
        the legacy transition is stalled by \(names.count == 2 ? "two" : "\(names.count)") masters, \
        \(names.joined(separator: " and ")): the bridge normally ends this within a minute; otherwise reboot one of them
        """
    }

    /// The meaning and remedy of a refusal, if the operator can act on it
    /// (docs/upgrade/bridge-messages.md#what-is-refused).
    static func explain(_ refusal: Refusal) -> String {
        switch refusal {
        case .tooLarge: "; cman carries 1480 bytes at most: make the application split the message"
        case .unicastOnRawPort: "; give its port the mapping cman, so that a message can be addressed to one node"
        case .unmappedPort: "; ports below 3 belong to cman itself"
        case .queueFull: "; the other side cannot keep up: reduce the application's send rate"
        case .unsafeSize:
            """
            ; a message of 731 to 1460 bytes can crash kernel cman: send 730 bytes or less, \
            or set legacy.allowUnsafeSizes if no legacy node has that bug
            """
        case .barrier:
            "; stop the program that uses the barrier before you upgrade its node, or run it on one side only"
        case .unknownNode: "; add it to cluster.conf, corosync.conf and bridge.yaml, and restart the bridge"
        case .reconfiguration: "; change the votes on the other side, too"
        case .sourceMismatch:
            "; begin it with the header, whose bytes 8 to 11 have the sender's id, little-endian (\(page))"
        case .portMismatch: "; put the port of the group into byte 0 of the header (\(page))"
        case .malformed: "; begin each message with the 16-byte header, or give its port the mapping raw (\(page))"
        case .noSuchTarget:
            "; its target is no member, which is normal just after a node has left; otherwise check its id (\(page))"
        case .sourceNotMember, .proxyLost, .senderGone: ""
        }
    }

    static func describe(_ note: BridgeNote, nodes: [BridgeSettings.Node]) -> String {
        switch note {
        case .memberUp(let member, let side): "\(name(of: member.id, nodes)) is up on the \(side.name) side"
        case .memberDown(let node, let departure, let side):
            "\(name(of: node, nodes)) is down on the \(side.name) side: \(departure.rawValue)"
        case .proxy(let node, let phase, let side): "\(side.name) proxy of \(name(of: node, nodes)): \(phase.rawValue)"
        case .operational(let isOperational, let side):
            """
            the \(side.name) side is \(isOperational ? "operational" : "not operational: it cannot order messages now")
            """
        case .quorum(let quorum, let side):
            """
            \(side.name) side \(quorum.isQuorate ? "quorate" : "not quorate"): \
            \(quorum.totalVotes) votes of \(quorum.expectedVotes), \(quorum.quorum) needed
            """
        case .killed(let node, let by, let side):
            "\(name(of: node, nodes)) is to be killed, by order of \(name(of: by, nodes)) on the \(side.name) side"
        }
    }

    static func describe(_ loss: ProxyLoss) -> String {
        switch loss {
        case .withdrawn: "withdrawn"
        case .joinFailed(let reason): "could not join: \(reason)"
        case .expelled(let reason): "expelled: \(reason)"
        case .killed: "killed"
        case .doubleIdentity: "the real node has joined this side"
        }
    }
}

extension BridgeLogText {
    static func describe(_ outcome: ResumeOutcome) -> String {
        let rejoin = "the legacy proxies cannot resume, and will join again"
        return switch outcome {
        case .resumed: "the legacy proxies have resumed without a transition"
        case .unsettled: "\(rejoin): the previous process ended during a membership change or an unanswered request"
        case .reconfigured: "\(rejoin): their names or addresses have changed in the configuration"
        case .viewChanged: "\(rejoin): the membership has changed"
        case .unconfirmed: "\(rejoin): an address is unavailable, or no legacy member has answered"
        }
    }
}
