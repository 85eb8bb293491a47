import WireFormat

/// What one XML element says about a resource, a node or a request (docs/protocol/services.md#pacemaker).
struct PacemakerItem {
    enum Kind: UInt64 {
        case resource, fencing, attribute, join, reply

        var name: StaticString {
            switch self {
            case .resource: "resource"
            case .fencing: "fencing"
            case .attribute: "attribute"
            case .join: "join"
            case .reply: "reply"
            }
        }
    }

    enum Outcome: UInt64 {
        case ok, failed, pending, cancelled, refused

        var name: StaticString {
            switch self {
            case .ok: "ok"
            case .failed: "failed"
            case .pending: "pending"
            case .cancelled: "cancelled"
            case .refused: "refused"
            }
        }
    }

    struct Number {
        var value: Int
        var range: ByteRange
    }

    var kind: Kind
    var range: ByteRange
    var resource: ByteRange?
    var action: ByteRange?
    var node: ByteRange?
    var delegate: ByteRange?
    var attribute: ByteRange?
    var value: ByteRange?
    var reason: ByteRange?
    var returnCode: Number?
    /// Nil in a request.
    var outcome: Outcome?
}

/// Pacemaker's `enum pcmk_exec_status`. All other values are failures.
private enum ExecutionStatus: Int {
    case pending = -1
    case done = 0
    case cancelled = 1
}

/// The exit statuses of an OCF agent that describe a state, and not an error.
private enum AgentStatus: Int {
    case ok = 0
    case notRunning = 7
    case promoted = 8
    case degraded = 190
    case degradedPromoted = 191

    var effective: AgentStatus { self == .degraded ? .ok : self == .degradedPromoted ? .promoted : self }
}

/// The final values of the fencer's `enum op_state`.
private enum FencingState: Int {
    case done = 2
    case failed = 4
}

extension XMLTags {
    /// `-EINPROGRESS` on Linux.
    private static let inProgress = -115
    /// As many as a 32-bit number has.
    private static let digitLimit = 10

    /// The current element as an item, if it is one. Most elements are named after the C function that made them, so
    /// their attributes identify them.
    var item: PacemakerItem? {
        if isNamed("lrm_rsc_op") || isNamed("rsc_op") { return resourceItem }
        if let target = self["st_target"] { return fencingItem(target) }
        if let name = self["attr_name"] {
            let node = self["attr_host"]
            return PacemakerItem(kind: .attribute, range: range, node: node, attribute: name, value: self["attr_value"])
        }
        guard depth == 0 else { return nil }
        if let answer = self["join_ack_nack"] {
            let isAccepted = bytes.holds("true", at: answer)
            let node = self["crm_host_to"]
            return PacemakerItem(kind: .join, range: range, node: node, outcome: isAccepted ? .ok : .refused)
        }
        guard let code = number(at: self["cib_rc"] ?? self["st_rc"]) else { return nil }
        return PacemakerItem(kind: .reply, range: range, returnCode: code, outcome: Self.outcome(of: code))
    }

    private static func outcome(of code: PacemakerItem.Number) -> PacemakerItem.Outcome {
        code.value == inProgress ? .pending : code.value < 0 ? .failed : .ok
    }

    private var reason: ByteRange? { self["exit-reason"].flatMap { $0.count > 0 ? $0 : nil } }

    private func fencingItem(_ target: ByteRange) -> PacemakerItem {
        var item = PacemakerItem(kind: .fencing, range: range, action: self["st_device_action"], node: target)
        item.delegate = self["st_delegate"]
        item.reason = reason
        item.returnCode = number(at: self["st_rc"])
        item.outcome = item.returnCode.map(Self.outcome)
        // The history also lists unfinished operations, whose return code means nothing yet.
        if let state = number(at: self["st_state"]) {
            switch FencingState(rawValue: state.value) {
            case .done: item.outcome = .ok
            case .failed: item.outcome = .failed
            case nil: item.outcome = .pending
            }
        }
        return item
    }

    private var resourceItem: PacemakerItem {
        var item = PacemakerItem(kind: .resource, range: range, action: self["operation"], node: self["on_node"])
        item.resource = resourceInKey
        item.reason = reason
        item.returnCode = number(at: self["rc-code"])
        guard let code = item.returnCode, let status = number(at: self["op-status"]) else { return item }
        switch ExecutionStatus(rawValue: status.value) {
        case .pending: item.outcome = .pending
        case .cancelled: item.outcome = .cancelled
        case .done: item.outcome = isExpected(code.value) ? .ok : .failed
        case nil: item.outcome = .failed
        }
        return item
    }

    /// A probe may find any state. For other actions, the transition key is `ACTION:TRANSITION:EXPECTED:UUID`.
    private func isExpected(_ code: Int) -> Bool {
        guard let status = AgentStatus(rawValue: code)?.effective else { return false }
        if bytes.holds("monitor", at: self["operation"]), bytes.holds("0", at: self["interval"]) { return true }
        guard let key = self["transition-key"] else { return status == .ok }
        let colon = UInt8(ascii: ":")
        let afterAction = bytes[key.range].drop { $0 != colon }.dropFirst()
        let expected = afterAction.drop { $0 != colon }.dropFirst().prefix { $0 != colon }
        let value = number(at: ByteRange(start: expected.startIndex, count: expected.count))?.value
        return status == value.flatMap(AgentStatus.init) ?? .ok
    }

    /// The operation key is `RESOURCE_ACTION_INTERVAL`, and both names can have underscores.
    private var resourceInKey: ByteRange? {
        guard let key = self["operation_key"], let action = self["operation"],
            let end = bytes[key.range].lastIndex(of: UInt8(ascii: "_"))
        else { return nil }
        let start = end - action.count
        guard start > key.start, bytes[start..<end].elementsEqual(bytes[action.range]) else { return nil }
        return ByteRange(start: key.start, count: start - 1 - key.start)
    }

    private func number(at range: ByteRange?) -> PacemakerItem.Number? {
        guard let range else { return nil }
        let isNegative = bytes[range.range].first == UInt8(ascii: "-")
        let digits = bytes[range.range].dropFirst(isNegative ? 1 : 0)
        guard (1...Self.digitLimit).contains(digits.count) else { return nil }
        var value = 0
        for digit in digits {
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(digit) else { return nil }
            value = 10 * value + Int(digit - UInt8(ascii: "0"))
        }
        return PacemakerItem.Number(value: isNegative ? -value : value, range: range)
    }
}
