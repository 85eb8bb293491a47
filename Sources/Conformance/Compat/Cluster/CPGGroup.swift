/// What a CPG client has learnt from its daemon's events (`include/corosync/ipc_cpg.h`).
struct CPGGroup {
    /// `lib_cpg_partial_types`.
    enum Part: UInt32 {
        case first = 1
        case continued
        case last

        init(_ range: Range<Int>, of length: Int) {
            self = range.lowerBound == 0 ? .first : range.upperBound < length ? .continued : .last
        }
    }

    private enum Event: UInt32 {
        case membership = 4
        case delivery = 5
        case partialDelivery = 17
    }

    /// `CPG_REASON_LEAVE` and `CPG_REASON_PROCDOWN`.
    static let processLeft: UInt32 = 2
    static let processDown: UInt32 = 5

    /// The response header and the group name precede the fields of an event.
    private static let fieldsOffset = 24 + 136
    private static let fieldLength = 8
    /// Bounds the reassembly if a daemon announces a nonsensical length.
    private static let longestMessage = 1 << 20

    let ownProcess: UInt32
    /// The process ids of the members, by node.
    private(set) var processes: [UInt32: [UInt32]] = [:]
    /// The reason given for the latest departure from the group.
    private(set) var leaveReason: UInt32?
    private var incomplete: [UInt32: [UInt8]] = [:]

    init(ownProcess: UInt32) { self.ownProcess = ownProcess }

    /// The membership or the complete message that an event delivers; nil for other events and for truncated ones.
    mutating func read(_ event: [UInt8]) throws(RunFailure) -> DeliveryLog.Entry? {
        func offset(_ index: Int) -> Int { Self.fieldsOffset + index * Self.fieldLength }
        func field(_ index: Int) -> UInt32 { event.word(at: offset(index)) }
        func content(at index: Int, length: UInt32) -> ArraySlice<UInt8>? {
            offset(index) + Int(length) <= event.count ? event[offset(index)...].prefix(Int(length)) : nil
        }
        switch Event(rawValue: event.word(at: 0)) {
        case .membership:
            // Three counts, then node id, process id and reason of each member, and of each process that has left.
            let leftList = 3 + 3 * Int(field(0))
            guard offset(leftList) <= event.count else { return nil }
            let members = stride(from: 3, to: leftList, by: 3).map { (field($0), field($0 + 1)) }
            processes = Dictionary(grouping: members, by: \.0).mapValues { $0.map(\.1) }
            if field(2) > 0 { leaveReason = field(leftList + 2) }
            return .view(members.map(\.0).sorted())
        case .delivery:
            // msglen, nodeid, pid, message.
            guard let content = content(at: 3, length: field(0)) else { return nil }
            try check(process: field(2), of: field(1))
            return Self.message(content, from: field(1))
        case .partialDelivery:
            // msglen, fraglen, nodeid, pid, type, message.
            guard let content = content(at: 5, length: field(1)) else { return nil }
            try check(process: field(3), of: field(2))
            return try assemble(content, type: field(4), length: Int(field(0)), from: field(2))
        case nil: return nil
        }
    }

    private func check(process: UInt32, of sender: UInt32) throws(RunFailure) {
        guard let known = processes[sender], !known.contains(process) else { return }
        throw RunFailure(.failed, "a CPG message of node \(sender) is delivered with the wrong process id")
    }

    private mutating func assemble(_ part: ArraySlice<UInt8>, type: UInt32, length: Int, from sender: UInt32)
        throws(RunFailure) -> DeliveryLog.Entry?
    {
        let content = (incomplete.removeValue(forKey: sender) ?? []) + part
        let expected = Part(content.count - part.count..<content.count, of: length)
        guard type == expected.rawValue, content.count <= min(length, Self.longestMessage) else {
            throw RunFailure(.failed, "a part of a CPG message of node \(sender) has the wrong type or length")
        }
        if expected == .last { return Self.message(content[...], from: sender) }
        incomplete[sender] = content
        return nil
    }

    private static func message(_ content: ArraySlice<UInt8>, from sender: UInt32) -> DeliveryLog.Entry {
        content.withUnsafeBytes { .message(DeliveryLog.Message(sender: sender, content: $0)) }
    }
}
