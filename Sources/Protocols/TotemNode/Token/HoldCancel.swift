import EngineKit
import TotemWire

extension TotemNode {
    /// Makes an idle ring's token circulate because there is something to send (token_hold_cancel_send,
    /// docs/protocol/totem-ring.md#hold-cancel).
    mutating func cancelHold(into effects: inout Output) {
        guard passing.isHeld else { return }
        passing.isHeld = false
        var cancel = HoldCancel<Dialect>()
        cancel.header = header(.holdCancel)
        cancel.ring = ringID
        multicast(&cancel, into: &effects)
        if ownHoldCancel != .never { ownCopies.append(.holdCancel(ringID)) }
        if ownHoldCancel == .never { ownHoldCancel = .atOnce }
    }

    /// A service waits for the token, and has nothing to send before it comes (totemsrp_callback_token_create).
    package mutating func awaitToken(at now: Instant, into effects: inout Output) {
        cancelHold(into: &effects)
        handleOwnCopies(at: now, into: &effects)
    }

    /// message_handler_token_hold_cancel.
    mutating func receiveHoldCancel(for ring: Dialect.Ring, at now: Instant, into effects: inout Output) {
        guard ring == ringID else { return }
        passing.unchangedVisits = 0
        if isRepresentative { resendToken(at: now, into: &effects) }
    }
}
