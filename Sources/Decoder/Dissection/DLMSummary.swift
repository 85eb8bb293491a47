import CmanWire
import WireFormat

/// Summarises a DLM record on one line, from the fields that its sender sets.
enum DLMSummary {
    /// Appends the summary of `record`, with its name unless the packet is already named after it.
    static func append(_ record: DLMRecord, isFirst: Bool, to text: inout TextBuffer) {
        if !isFirst {
            text.append(", ")
            text.append(record.kind?.name ?? "dlm.unknown")
            text.append(" ")
        }
        if case .nothing = record.body {
            text.append("from ")
            text.append(record.header.nodeID)
            text.append(record.kind == .acknowledgement ? " expects seq " : " seq ")
            return text.append(record.options?.sequence ?? record.header.sequence)
        }
        text.append("lockspace ")
        text.append(hexadecimal: UInt64(record.header.lockspace))
        if record.generation >= .second {
            text.append(" from ")
            text.append(record.header.nodeID)
            if let options = record.options {
                text.append(" seq ")
                text.append(options.sequence)
            }
        } else if record.header.hasLockID {
            text.append(" lkid ")
            text.append(hexadecimal: UInt64(record.header.lockID))
        }
        append(record.body, of: record.kind, to: &text)
        let name = record.resourceName
        guard !name.isEmpty else { return }
        text.append(" ")
        name.withUnsafeBytes { text.append(foreign: $0) }
    }

    private static func append(_ body: DLMRecord.Body, of kind: DLMMessageKind?, to text: inout TextBuffer) {
        switch body {
        case .request(let request): append(request, of: kind, to: &text)
        case .reply(let reply):
            text.append(" status ", result: Int32(bitPattern: reply.status))
            if reply.answer == .master {
                text.append(" node ", reply.nodeID)
            } else if reply.status == 0 {
                text.append(" ")
                text.append(meaningOf: UInt64(reply.lockState), .labelled(DLMLabels.state))
            }
        case .recovery(let recovery):
            text.append(" ")
            text.append(meaningOf: UInt64(recovery.subcommand), .labelled(DLMRecoveryCommand.label))
            text.append(" id ", recovery.messageID)
        case .query(let query): lock(" of lock ", query.masterLockID, to: &text)
        case .queryReply(let reply):
            text.append(" ", reply.count)
            text.append(" locks")
            if reply.status != 0 { text.append(" status ", result: Int32(bitPattern: reply.status)) }
        case .message(let message): append(message, of: kind, to: &text)
        case .recoveryMessage(let message): append(message, of: kind, to: &text)
        case .nothing, .unknown: break
        }
    }

    private static func append(_ request: DLMRequest, of kind: DLMMessageKind?, to text: inout TextBuffer) {
        switch kind {
        case .lookup, .lockRequest, .convertRequest, .sendBlockingAST: mode(request.requestedMode, to: &text)
        case .sendCompletionAST: text.append(" status ", result: Int32(bitPattern: request.status))
        // A grant does not repeat the mode that was asked for.
        default: break
        }
    }

    private static func append(_ message: DLMMessage, of kind: DLMMessageKind?, to text: inout TextBuffer) {
        if kind == .messageRemove { return }
        if kind == .messagePurge {
            text.append(" node ", message.nodeID)
            return text.append(" pid ", message.pid)
        }
        if message.isRefusal {
            lock(" remid ", message.remoteLockID, to: &text)
        } else {
            lock(" lkid ", message.lockID, to: &text)
        }
        switch kind {
        case .messageRequest, .messageConvert, .messageLookup: mode(message.requestedMode, to: &text)
        case .messageGrant: mode(message.grantedMode, to: &text)
        case .messageBlockingAST: mode(message.blockingMode, to: &text)
        case .messageRequestReply, .messageConvertReply:
            if message.result == 0 {
                mode(message.grantedMode, to: &text)
            } else if !message.isRefusal, message.requestedMode >= 0 {
                mode(message.requestedMode, to: &text)
            }
        case .messageLookupReply where message.result == 0 || message.result == DLMError.exists:
            text.append(" master ", message.nodeID)
        default: break
        }
        if message.result != 0 { text.append(" result ", result: message.result) }
    }

    private static func append(_ message: DLMRecoveryMessage, of kind: DLMMessageKind?, to text: inout TextBuffer) {
        switch kind {
        case .recoveryStatusReply, .recoveryLookupReply:
            if message.result < 0 { return text.append(" result ", result: message.result) }
            if kind == .recoveryLookupReply { return text.append(" master ", message.result) }
            text.append(" result ", message.result)
            guard message.result != 0 else { return }
            text.append(" (")
            text.append(meaningOf: UInt64(message.result), .flags(DLMLabels.recoveryStages))
            text.append(")")
        case .recoveryNamesReply where message.nameCount != nil:
            text.append(" names ", message.resources.count)
            if message.hasMoreNames { text.append(", more follow") }
        case .recoveryLock:
            lock(" lkid ", message.lock.lockID, to: &text)
            mode(message.lock.grantedMode >= 0 ? message.lock.grantedMode : message.lock.requestedMode, to: &text)
        case .recoveryLockReply:
            lock(" lkid ", message.lock.lockID, to: &text)
            text.append(" result ", result: message.lock.result)
        default: break
        }
    }

    private static func lock(_ prefix: StaticString, _ id: UInt32, to text: inout TextBuffer) {
        text.append(prefix)
        text.append(hexadecimal: UInt64(id))
    }

    private static func mode(_ number: some BinaryInteger, to text: inout TextBuffer) {
        text.append(" mode ")
        if let name = DLMLabels.mode(UInt64(truncatingIfNeeded: number)) {
            text.append(name)
        } else {
            text.append(number)
        }
    }
}

extension TextBuffer {
    /// `prefix`, a result of the DLM, and its name if it is an error.
    mutating func append(_ prefix: StaticString, result: Int32) {
        append(prefix, result)
        guard result != 0, let name = DLMLabels.result(UInt64(truncatingIfNeeded: result)) else { return }
        append(" (")
        append(name)
        append(")")
    }
}
