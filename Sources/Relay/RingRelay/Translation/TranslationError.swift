import WireFormat

/// Why a packet cannot be translated.
public enum TranslationError: Error, Sendable, Hashable {
    /// The packet itself is unusable.
    case unreadable(WireError)
    /// It names an address that belongs to no node of the configuration.
    case unknownAddress(IPAddress?)
    /// It names a node id that the configuration does not have.
    case unknownNode(UInt32)
    /// It claims to come from an old node, while that node's relay is greeting.
    case notOld

    /// Wraps an error from a translation, which is a `TranslationError` or a `WireError`.
    init(_ error: any Error) {
        if let error = error as? TranslationError {
            self = error
        } else if let error = error as? WireError {
            self = .unreadable(error)
        } else {
            preconditionFailure("a translation threw \(error)")
        }
    }
}

extension TranslationError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .unreadable(let error): "\(error)"
        case .unknownAddress(let address?): "it contains the address \(address), which is not in the nodelist"
        case .unknownAddress(nil): "it contains a node without an address"
        case .unknownNode(let id): "it contains node id \(id), which is not in the nodelist"
        case .notOld: "it has the old format, but that node is upgraded: it is forged or replayed"
        }
    }
}
