import WireFormat

/// The messages of cman on Totem: cman's own on port 0, or an application's (docs/protocol/cman-on-totem.md#messages).
public enum CmanOnTotemKind: Sendable, Hashable, CaseIterable {
    /// Never sent.
    case ack
    case portOpened
    case portClosed
    case barrier
    case transition
    case killNode
    case leave
    case reconfigure
    case portEnquiry
    case portStatus
    case fenceStatus
    /// Of the first cman only.
    case joinRequest
    /// Of the first cman only.
    case joinConfirmation
    /// An application message.
    case data

    /// Its name in listings.
    public var name: StaticString { ServiceMessageKind.cman(self).name }

    /// The message of port 0 that starts with `command`; nil when cman of `generation` has none.
    public init?(command: UInt8, of generation: TotemGeneration) {
        guard case .cman(let kind) = ServiceMessageIndex.standard.kind(ofCommand: command, in: generation) else {
            return nil
        }
        self = kind
    }

    /// Number of the command on port 0; nil for an application message.
    public var command: UInt8? {
        switch self {
        case .ack: 1
        case .portOpened: 2
        case .portClosed: 3
        case .barrier: 4
        case .transition, .joinRequest: 5
        case .killNode: 6
        case .leave: 7
        case .reconfigure: 8
        case .portEnquiry, .joinConfirmation: 9
        case .portStatus: 10
        case .fenceStatus: 11
        case .data: nil
        }
    }

    /// Names of the commands of port 0.
    @inlinable
    static func commandLabels(of generation: TotemGeneration) -> FieldFormat {
        generation == .totem2005 ? commandsOf2005 : commands
    }

    @usableFromInline static let commandsOf2005 = FieldFormat.labelled { label($0, .totem2005) }
    @usableFromInline static let commands = FieldFormat.labelled { label($0, .openais080) }

    /// The protocol's own name of a command, in capitals.
    private static func label(_ command: UInt64, _ generation: TotemGeneration) -> StaticString? {
        switch UInt8(exactly: command).flatMap({ CmanOnTotemKind(command: $0, of: generation) }) {
        case .ack: "ACK"
        case .portOpened: "PORTOPENED"
        case .portClosed: "PORTCLOSED"
        case .barrier: "BARRIER"
        case .transition: "TRANSITION"
        case .killNode: "KILLNODE"
        case .leave: "LEAVE"
        case .reconfigure: "RECONFIGURE"
        case .portEnquiry: "PORTENQ"
        case .portStatus: "PORTSTATUS"
        case .fenceStatus: "FENCESTATUS"
        case .joinRequest: "JOINREQ"
        case .joinConfirmation: "JOINCONF"
        case .data, nil: nil
        }
    }
}
