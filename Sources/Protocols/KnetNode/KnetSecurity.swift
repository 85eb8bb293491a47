import TotemSecurity

/// How a host protects what it sends, and what it accepts (docs/protocol/totem-security.md#knet).
///
/// While a cluster changes its key or cipher, its hosts have two configurations: they send with one and accept both.
public struct KnetSecurity: Sendable {
    /// What is sent is sealed with it; nil for clear text.
    public var active: KnetEnvelope?
    /// What is accepted, too, when `active` does not fit.
    public var alternative: KnetEnvelope?
    /// Whether packets without an envelope are accepted.
    public var acceptsClearText: Bool

    /// Clear text in both directions.
    public static let none = KnetSecurity(active: nil, acceptsClearText: true)

    /// Sends with `active`, accepts it and `alternative`, and clear text only if that is said.
    public init(active: KnetEnvelope?, alternative: KnetEnvelope? = nil, acceptsClearText: Bool = false) {
        self.active = active
        self.alternative = alternative
        self.acceptsClearText = acceptsClearText
    }

    /// Whether anything is to be opened with a key.
    var hasKey: Bool { active != nil || alternative != nil }

    /// The packet in `datagram`; nil when it is not accepted. It lies in `room`, which is at least as long, or in the datagram itself.
    func open(_ datagram: UnsafeRawBufferPointer, to room: UnsafeMutableRawBufferPointer) -> UnsafeRawBufferPointer? {
        if let packet = active?.open(datagram, to: room) { return packet }
        if let packet = alternative?.open(datagram, to: room) { return packet }
        return acceptsClearText ? datagram : nil
    }
}
