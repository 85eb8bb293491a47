import TotemSecurity

/// How a host protects what it sends, and what it accepts (docs/protocol/totem-security.md#knet).
///
/// While a cluster changes its key or cipher, its hosts have two configurations: they send with one and accept both.
public struct KnetSecurity: Sendable {
    /// Protects outgoing packets; nil for plaintext.
    public var active: KnetEnvelope?
    /// Also accepted, if `active` does not match.
    public var alternative: KnetEnvelope?
    /// Whether packets without an envelope are accepted.
    public var acceptsClearText: Bool

    /// Clear text in both directions.
    public static let none = KnetSecurity(active: nil, acceptsClearText: true)

    /// Sends with `active`, and accepts it and `alternative`. Plaintext is accepted only if `acceptsClearText` is set.
    public init(active: KnetEnvelope?, alternative: KnetEnvelope? = nil, acceptsClearText: Bool = false) {
        self.active = active
        self.alternative = alternative
        self.acceptsClearText = acceptsClearText
    }

    var hasKey: Bool { active != nil || alternative != nil }

    /// The packet in `datagram`; nil if it is refused. The result points into `room`, which must be at least as long,
    /// or into the datagram.
    func open(_ datagram: UnsafeRawBufferPointer, to room: UnsafeMutableRawBufferPointer) -> UnsafeRawBufferPointer? {
        if let packet = active?.open(datagram, to: room) { return packet }
        if let packet = alternative?.open(datagram, to: room) { return packet }
        return acceptsClearText ? datagram : nil
    }
}
