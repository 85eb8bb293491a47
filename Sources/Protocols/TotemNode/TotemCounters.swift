/// A processor's statistics since its creation.
public struct TotemCounters: Sendable, Hashable {
    /// Tokens accepted.
    public var tokens: UInt64 = 0
    /// Tokens ignored: copies, of another ring, or while none is expected.
    public var tokensDiscarded: UInt64 = 0
    /// Messages that this processor put on the ring.
    public var messagesSent: UInt64 = 0
    /// Messages received from the ring, not counting duplicates.
    public var messagesReceived: UInt64 = 0
    /// Messages that were duplicates, or did not belong to the current ring or state.
    public var messagesDiscarded: UInt64 = 0
    /// Messages retransmitted on request.
    public var retransmissions: UInt64 = 0
    /// Messages whose retransmission was requested.
    public var retransmissionRequests: UInt64 = 0
    /// Messages handed to the application.
    public var messagesDelivered: UInt64 = 0
    /// How often the token was lost, in any state.
    public var tokenLosses: UInt64 = 0
    /// Packets refused; each is reported as `TotemEvent.refused`.
    public var refused: UInt64 = 0
    /// JOINs dropped because they may have waited while the process was paused.
    public var joinsFlushed: UInt64 = 0
    /// Rings formed.
    public var ringsFormed: UInt64 = 0
}
