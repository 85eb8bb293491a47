import TotemSecurity
import WireFormat

/// The security envelope of a packet.
public struct TotemEnvelope: Sendable, Hashable {
    /// How it is protected.
    public var scheme: SecurityScheme
    /// The name of the key that fits; nil when none was needed, or none fits.
    public var keyName: String?
}

/// The evidence by which a packet was recognised.
public struct Recognition: Sendable {
    /// The feature of its bytes that identified it.
    public var form: StaticString
    /// The evidence against other generations with identical bytes; nil if there are none, or there is no evidence.
    public var choice: StaticString?
}
