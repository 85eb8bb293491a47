import Dissection

/// What is known about a field's value in a test cluster. A field that has moved still fits the layout, but its old
/// place then holds a value that breaks the rule.
enum FieldRule: Sendable {
    /// Both builds must send the same value for the same action.
    case same
    /// Timing decides which values occur, but two runs of a scenario have one in common.
    case overlapping
    case sender
    case node
    /// A node id, or one of the two ways to name no node.
    case nodeOrNone
    case within(ClosedRange<UInt64>)
    /// At most the value of the latest field with this path.
    case atMost(String)
    /// The length of the message.
    case length

    /// No run lasts long enough to count further, and a 1 in the wrong byte order exceeds it.
    private static let counterLimit: UInt64 = (1 << 24) - 1
    static let counter = within(0...counterLimit)
    private static let positive = within(1...counterLimit)
    static let flag = within(0...1)
    /// Leaves room for new flags, but not for the known ones in the wrong byte order.
    private static let lowBits = within(0...0xFFFF)
    /// `PROCESSOR_COUNT_MAX`.
    private static let memberLimit: UInt64 = 384
    /// `KNET_MAX_LINK` - 1.
    private static let highestLink: UInt64 = 7

    /// The rules for a message, by the path of the field.
    static func rules(for message: SentMessage) -> [String: FieldRule] {
        switch message.layer {
        case .knet: knet
        case .totem where message.dialect == .totem2005 || message.dialect == .openais080: openais[message.name] ?? [:]
        case .totem: totem[message.name] ?? [:]
        case .kernelCman: kernelCman[message.name] ?? kernelCmanHeader
        case .service: services[message.name] ?? cmanOnTotem[message.name] ?? [:]
        }
    }

    private static let knet: [String: FieldRule] = [
        "version": same, "node": sender, "link": within(0...highestLink), "timed": flag, "bcast": flag,
        "frag_num": positive, "frag_seq": atMost("frag_num"), "channel": overlapping,
    ]

    private static let totem = table(
        common: [
            "version": same, "nodeid": sender, "system_from.nodeid": sender, "ring_id.rep": node,
            "ring_id.seq": positive, "token_seq": counter,
        ],
        [
            "token": [
                "seq": counter, "aru": atMost("seq"), "aru_addr": nodeOrNone, "retrans_flg": flag,
                "rtr_list.ring_id.rep": node, "rtr_list.ring_id.seq": atMost("ring_id.seq"),
                "rtr_list.seq": atMost("seq"), "fcc": counter, "backlog": counter,
            ],
            // A receiver only asks whether `encapsulated` is 1, so 0 does as well as the usual 2.
            "mcast": [
                "encapsulated": within(0...2), "seq": positive, "totempg.version": same,
                "totempg.msg_count": positive, "guarantee": overlapping,
            ],
            // A join that announces a leave has no node id in its header, and may list no processor.
            "join": [
                "nodeid": nodeOrNone, "proc_list_entries": within(0...memberLimit),
                "failed_list_entries": within(0...memberLimit), "ring_seq": counter, "proc_list.nodeid": node,
                "failed_list.nodeid": node,
            ],
            "commit-token": [
                "retrans_flg": same, "memb_index": within(0...memberLimit), "addr_entries": within(1...memberLimit),
                "addr.nodeid": node, "memb_list.ring_id.rep": nodeOrNone, "memb_list.ring_id.seq": counter,
                "memb_list.received_flg": flag,
            ],
            "merge-detect": [:],
            "hold-cancel": [:],
        ]
    )

    /// openais does not initialise totempg's version, and retransmits a token under the id of its first sender.
    private static let openais = totem.mapValues { rules in
        var rules = rules
        rules["totempg.version"] = nil
        rules["nodeid"] = nodeOrNone
        return rules
    }

    private static let services = table(
        common: [
            "header.size": length, "ring_id.rep": node, "ring_id.seq": positive, "source.nodeid": sender,
            "group_name.length": same, "group_name.value": same, "pid": positive,
        ],
        [
            "sync.barrier": [:],
            "sync.service-build": ["service_list_entries": positive],
            "cpg.procjoin": ["reason": same],
            "cpg.procleave": ["reason": same],
            "cpg.joinlist": [
                "entries.pid": positive, "entries.group_name.length": overlapping,
                "entries.group_name.value": overlapping,
            ],
            "cpg.mcast": [:],
            "cpg.partial-mcast": ["msglen": same, "fraglen": same, "type": same],
            "cpg.downlist": ["left_nodes": atMost("old_members"), "nodeids": node],
            "votequorum.nodeinfo": ["nodeid": same, "votes": same, "expected_votes": same, "flags": lowBits],
            "votequorum.reconfigure": ["nodeid": same, "value": same, "param": same],
            "votequorum.qdevice-reg": ["operation": same, "name": same],
            "votequorum.qdevice-reconfigure": ["oldname": same, "newname": same],
            "cfg.killnode": ["nodeid": same, "reason.length": same, "reason.value": same],
            "cfg.shutdown": [:],
            "cfg.reload": [:],
            "cfg.crypto-reconfig": ["phase": same],
            "cmap.mcast": [
                "reason": same, "no_items": same, "items.key.length": same, "items.key.value": same,
                "items.value_type": same, "items.value_len": same, "items.value": same,
            ],
        ]
    )

    static func table(common: [String: FieldRule], _ messages: [String: [String: FieldRule]])
        -> [String: [String: FieldRule]]
    {
        messages.mapValues { $0.merging(common) { own, _ in own } }
    }

    /// What the field at `index` should be, if its value breaks the rule.
    func expectation(ofField index: Int, in message: SentMessage, nodes: Set<UInt32>) -> String? {
        guard case .number(let value) = message.fields[index].value else { return nil }
        var isNode: Bool { UInt32(exactly: value).map(nodes.contains) ?? false }
        switch self {
        case .same, .overlapping: return nil
        case .sender: return value == message.sender ? nil : "the sender's node id"
        case .node: return isNode ? nil : "a node id"
        case .nodeOrNone: return isNode || value == 0 || value == UInt32.max ? nil : "a node id"
        case .within(let range):
            if range.contains(value) { return nil }
            return value < range.lowerBound ? "at least \(range.lowerBound)" : "at most \(range.upperBound)"
        case .atMost(let path):
            guard case .number(let limit) = message.fields[..<index].last(where: { $0.path == path })?.value else {
                return nil
            }
            // The `aru` of a new ring starts at -1.
            return value <= limit || value == UInt32.max ? nil : "at most \(path)"
        case .length: return value == message.length ? nil : "the length of the message"
        }
    }
}
