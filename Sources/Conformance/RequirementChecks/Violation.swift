import WireFormat

/// Whom a check holds responsible.
public enum Sender: Sendable, Hashable, Comparable, CustomStringConvertible {
    case node(UInt32)
    /// A sender that has no node id, or whose id the capture does not show.
    case address(IPAddress)

    public var description: String {
        switch self {
        case .node(let id): "node \(id)"
        case .address(let address): "\(address)"
        }
    }
}

/// The first time that a sender broke a requirement, and how often it did.
public struct Violation: Sendable, Hashable, CustomStringConvertible {
    public let requirement: RequirementID
    public internal(set) var sender: Sender
    /// The frame that completes the proof.
    public let frame: Int
    /// What the sender did, as a sentence without a capital or a full stop. It has no text from a packet.
    public let complaint: String
    public internal(set) var count = 1

    public var description: String {
        "\(sender) breaks \(requirement) in frame \(frame): \(complaint)" + (count > 1 ? " (\(count) times)" : "")
    }
}
