/// State that a relay can learn only when a ring forms, and therefore passes on to the next relay process.
public struct RelayMemory: Codable, Sendable, Hashable {
    /// A ring and its members. They count only if a token of that ring still passes.
    struct Ring: Codable, Sendable, Hashable {
        var representative: UInt32
        var sequence: UInt64
        var members: [UInt32]
    }

    var ring: Ring?
    /// In an idle ring, most old nodes send nothing to this one.
    var oldNodes: [UInt32]
    /// The raw value of their `RingForm`.
    var oldForm: UInt8?
}
