// cman leaves many fields uninitialised in some uses of a message. Those have no rule.
extension FieldRule {
    /// Kernel cman assigns node ids at run time (docs/protocol/cman.md#node-ids).
    private static let highestCmanID: UInt64 = 4096
    private static let member = within(1...highestCmanID)
    private static let memberOrNone = within(0...highestCmanID)

    private static func comparing(_ paths: String..., and others: [String: FieldRule] = [:]) -> [String: FieldRule] {
        paths.reduce(into: others) { $0[$1] = overlapping }
    }

    static let kernelCmanHeader = comparing(
        "target_port",
        "cluster",
        "flags",
        and: ["source_id": memberOrNone, "target_id": memberOrNone]
    )

    private static let nodeList = comparing(
        "seqflags",
        "entries.state",
        "entries.votes",
        "entries.expected_votes",
        "entries.addresses.family",
        "entries.addresses.port",
        and: ["entries.node_id": memberOrNone]
    )

    static let kernelCman = table(
        common: kernelCmanHeader,
        [
            "cman.ack": comparing("remote_port"),
            "cman.listenreq": comparing("port"),
            "cman.listenresp": comparing("port", "listening"),
            "cman.portclosed": comparing("port"),
            "cman.barrier": comparing("subcmd"),
            "cman.joinreq": comparing(
                "votes",
                "expected_votes",
                "major",
                "minor",
                "patch",
                "config_version",
                "addr_len",
                "cluster_name",
                "addresses.family",
                "addresses.port"
            ),
            "cman.joinack": comparing("type"),
            "cman.joinconf": nodeList,
            "cman.masterview": nodeList,
            "cman.hello": comparing("hello.flags", "members", and: ["source_id": member, "generation": counter]),
            "cman.leave": comparing("reason"),
            "cman.starttrans": comparing("reason", and: ["generation": counter]),
            "cman.startack": ["generation": counter],
            "cman.viewack": comparing("opinion"),
            "cman.endtrans": comparing("total_votes", and: ["generation": counter]),
            "cman.reconfig": ["param": same, "value": same],
            "cman.nominate": comparing("reason"),
            "cman.nodedown": comparing("reason", and: ["node_id": member]),
            "cman.sm-join-req": comparing("level", "data_JOIN_REQ"),
            "cman.sm-join-rep": comparing("status"),
            "cman.sm-jstop-req": comparing("level", "data_JSTOP_REQ"),
            "cman.sm-jstop-rep": comparing("status"),
            "cman.sm-leave-req": comparing("level"),
            "cman.sm-leave-rep": comparing("status"),
        ]
    )

    private static let announcement = comparing(
        "cluster_id",
        "votes",
        "expected_votes",
        "major",
        "minor",
        "patch",
        "config_version",
        "clustername"
    )

    static let cmanOnTotem = table(
        common: comparing("tgtport", "srcport", "flags", "srcid"),
        [
            "cman.data": [:],
            "cman.transition": announcement,
            "cman.joinreq": announcement,
            "cman.joinconf": comparing("nodes.votes", "nodes.expected_votes", "nodes.state"),
            "cman.portopened": comparing("port"),
            "cman.portclosed": comparing("port"),
            "cman.barrier": comparing("subcmd", "name"),
            "cman.killnode": comparing("reason", "nodeid"),
            "cman.leave": comparing("reason"),
            "cman.reconfigure": ["param": same, "value": same],
            "cman.fencestatus": comparing("nodeid", "fenced", "agent"),
        ]
    )
}
