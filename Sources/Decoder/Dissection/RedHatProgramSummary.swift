import TotemWire
import WireFormat

// One-line summaries for the programs of Red Hat's cluster suite.

extension TextBuffer {
    /// The group that has stopped or started, and the reason.
    mutating func append(_ notice: GroupdNotice) {
        append("groupd: ")
        if notice.type == GroupdNotice.Kind.globalID.rawValue {
            append("highest group id of a node that is back: ")
            return append(hexadecimal: UInt64(notice.groupID))
        }
        append(meaningOf: UInt64(notice.level), .labelled(GroupdNotice.levelLabel))
        append(" ")
        notice.name.withUnsafeBytes { append(foreign: $0) }
        append(" ")
        append(meaningOf: UInt64(notice.type), .labelled(GroupdNotice.Kind.label))
        append(" for the ")
        append(meaningOf: UInt64(notice.event), .labelled(GroupdNotice.eventLabel))
        append(" of node ")
        append(notice.nodeID)
    }

    /// The operation and its service, and the result unless it is success.
    mutating func append(_ request: RgmanagerRequest) {
        append("rgmanager: ")
        append(meaningOf: UInt64(request.action), .labelled(RgmanagerRequest.actionLabel))
        append(" ")
        request.name.withUnsafeBytes { append(foreign: $0) }
        if request.owner != 0 {
            append(", node ")
            append(request.owner)
        }
        if request.result != 0 {
            append(", result ")
            append(request.result)
        }
    }
}
