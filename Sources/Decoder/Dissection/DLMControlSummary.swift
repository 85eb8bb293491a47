import CmanWire
import WireFormat

extension TextBuffer {
    /// Appends a one-line summary of a dlm_controld message.
    mutating func append(_ message: DLMControlMessage) {
        append("dlm_controld: ")
        if let name = DLMControlMessage.typeLabel(UInt64(message.type)) {
            append(name)
        } else {
            append("type ", message.type)
        }
        switch message.content {
        case .versions:
            append(" max ", version: message.versions.daemonMax)
            if message.versions.daemonRun.major != 0 { append(" run ", version: message.versions.daemonRun) }
        case .change:
            append(" ", message.nodeID)
            append(":", message.data)
            append(" members {")
            for (index, member) in message.change.members.enumerated() { append(index == 0 ? "" : ",", member.nodeID) }
            append("} joined ", message.change.joined)
            append(" removed ", message.change.removed)
            append(" failed ", message.change.failed)
            append(flags: message.flags, DLMControlMessage.flagLabels)
        case .lock: append(lock: message.lock)
        case .file:
            append(" inode ", message.file.number)
            append(" locks ", message.file.locks.count)
        case .fence:
            append(" node ", message.fence.nodeID)
            append(" result ", result: message.fence.result)
            append(flags: message.fence.flags, DLMControlMessage.Fence.flagLabels)
        case .runRequest:
            append(padded: message.run.uuid)
            append(padded: message.command)
        case .runReply:
            append(padded: message.run.uuid)
            append(" result ", message.run.result)
        case .nothing: break
        }
    }

    private mutating func append(_ prefix: StaticString, version: DLMControlMessage.Version) {
        append(prefix, version.major)
        append(".", version.minor)
        append(".", version.patch)
    }

    private mutating func append(lock: DLMControlMessage.PosixLock) {
        append(" inode ", lock.number)
        append(" node ", lock.nodeID)
        // Messages about the ownership of a file name no process and no range.
        guard lock.pid != 0 else { return }
        append(" pid ", lock.pid)
        if let operation = DLMControlMessage.PosixLock.operationLabel(UInt64(lock.operation)) {
            append(" ")
            append(operation)
        }
        append(" ", lock.start)
        append("-", lock.end)
        if lock.isExclusive != 0 { append(" exclusive") }
    }

    private mutating func append(flags: UInt32, _ labels: [FlagLabel]) {
        guard flags != 0 else { return }
        append(" ")
        append(meaningOf: UInt64(flags), .flags(labels))
    }

    private mutating func append(padded text: [UInt8]) {
        append(" ")
        text.prefix { $0 != 0 }.withUnsafeBytes { append(foreign: $0) }
    }
}
