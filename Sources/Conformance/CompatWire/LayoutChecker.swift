/// The first place at which a message departs from the decoder's layout.
struct Deviation: Sendable {
    enum Kind: Sendable {
        case unknownMessage
        case impossibleValue(SentMessage.Field, expected: String)
        case unreadable(String)
        /// Bytes that no field or count accounts for.
        case surplus(Int)
    }

    var kind: Kind
    var offset: Int
    var message: SentMessage
    /// The ids of the cluster's nodes.
    var nodes: Set<UInt32> = []
}

/// Checks the messages of one capture, in order, against the layouts and the rules for their fields.
struct LayoutChecker {
    /// The representative has one path in corosync 3, and another in corosync 2.
    private static let tokenIdentity = ["token_seq", "ring_id.seq", "ring_id.rep", "ring_id.rep.nodeid"]

    let nodes: Set<UInt32>
    private var latestTokens: [UInt32: SentMessage] = [:]

    init(nodes: Set<UInt32>) { self.nodes = nodes }

    mutating func deviation(of message: SentMessage) -> Deviation? {
        var deviation = firstDeviation(of: message)
        deviation?.nodes = nodes
        return deviation
    }

    private mutating func firstDeviation(of message: SentMessage) -> Deviation? {
        if message.isUnknown { return Deviation(kind: .unknownMessage, offset: 0, message: message) }
        if let (field, expected) = brokenRule(in: message) ?? brokenRelation(in: message) {
            let kind = Deviation.Kind.impossibleValue(field, expected: expected)
            return Deviation(kind: kind, offset: field.range.lowerBound, message: message)
        }
        return Self.misfit(of: message)
    }

    /// Where the length of a message contradicts its layout.
    static func misfit(of message: SentMessage) -> Deviation? {
        // A payload extends to the end of the message, so a field that was added before it shows only in the lengths.
        let payload = message["message"] ?? message["totempg.data"]
        let offset = payload?.range.lowerBound ?? message.layoutEnd
        if let problem = message.problem {
            return Deviation(kind: .unreadable(problem), offset: offset, message: message)
        }
        let surplus = message.length - offset - Self.announcedLength(of: payload, in: message)
        return surplus > 0 ? Deviation(kind: .surplus(surplus), offset: offset, message: message) : nil
    }

    private static func announcedLength(of payload: SentMessage.Field?, in message: SentMessage) -> Int {
        guard let payload else { return 0 }
        return (message.number("fraglen") ?? message.number("msglen")).map { Int(clamping: $0) } ?? payload.range.count
    }

    func brokenRule(in message: SentMessage) -> (SentMessage.Field, String)? {
        let rules = FieldRule.rules(for: message)
        // A node writes one entry of a commit token, and forwards the entries of other builds.
        let members = message.fields.filter { $0.path == "addr.nodeid" }
        let ownEntry = members.firstIndex { $0.value == .number(UInt64(message.sender)) }
        var entry = -1
        for (index, field) in message.fields.enumerated() {
            if field.path == "memb_list.ring_id.rep" { entry += 1 }
            if field.path.hasPrefix("memb_list."), entry != ownEntry { continue }
            if let expected = rules[field.path]?.expectation(ofField: index, in: message, nodes: nodes) {
                return (field, expected)
            }
        }
        return nil
    }

    /// Counters look alike, so only their relations show that two of them have changed places.
    private mutating func brokenRelation(in message: SentMessage) -> (SentMessage.Field, String)? {
        func broken(_ path: String, _ expected: String) -> (SentMessage.Field, String)? {
            message[path].map { ($0, expected) }
        }
        // Only knet sets this field, and it routes the tokens by it.
        if message.isInsideKnet, message.name.hasSuffix("token"), let target = message.number("target_nodeid"),
            !nodes.contains(UInt32(clamping: target))
        {
            return broken("target_nodeid", "a node id")
        }
        switch message.name {
        case "join" where message.number("proc_list_entries") == 0 && message.number("nodeid") != 0:
            return broken("proc_list_entries", "at least 1")
        case "token":
            defer { latestTokens[message.sender] = message }
            let isUnchanged = latestTokens.values.contains { earlier in
                earlier.sender != message.sender
                    && Self.tokenIdentity.allSatisfy { earlier.number($0) == message.number($0) }
            }
            return isUnchanged ? broken("token_seq", "an increment at every hop") : nil
        default: return nil
        }
    }
}
