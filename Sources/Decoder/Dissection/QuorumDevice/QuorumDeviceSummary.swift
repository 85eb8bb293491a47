import WireFormat

extension TextBuffer {
    /// The options of a message that matter to an administrator, with the listed nodes last.
    mutating func append(_ message: QuorumDeviceMessage) {
        func separate() { if count > 0 { append(" ") } }
        for option in message.options {
            guard let kind = option.kind else { continue }
            switch kind {
            case .messages, .options, .algorithms, .requestLimit, .replyLimit, .nodeInfo: continue
            case .error where option.number == 0, .heuristics where option.number == 0: continue
            default: break
            }
            separate()
            append(kind.layout.name)
            append(" ")
            switch kind {
            case .clusterName: option.bytes.withUnsafeBytes { append(foreign: $0) }
            case .ring:
                append(option.node)
                append(".", option.number)
            default:
                append(meaningOf: option.number, kind.layout.format)
                if option.node != 0 { append(" ", option.node) }
            }
        }
        let nodes = message.options.filter { $0.kind == .nodeInfo }
        guard !nodes.isEmpty else { return }
        separate()
        for (index, node) in nodes.enumerated() {
            append(index == 0 ? "{" : ",", node.node)
            // The state is not shown for members and for nodes without one.
            guard node.number > 1 else { continue }
            append(" ")
            append(meaningOf: node.number, QuorumDeviceOption.Kind.nodeInfo.layout.format)
        }
        append("}")
    }
}
