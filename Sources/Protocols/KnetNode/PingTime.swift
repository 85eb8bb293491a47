import EngineKit
import TotemWire

/// The sender's clock in its pings (docs/protocol/knet.md#ping-and-pong), as libknet writes it: a `timespec`.
extension KnetPing {
    /// A ping that is sent at `now`.
    init(link: Int, sequence: UInt16, isTimed: Bool, at now: Instant) {
        self.init()
        self.link = UInt8(link)
        self.sequence = sequence
        timed = isTimed ? 1 : 0
        let (seconds, nanoseconds) = now.nanoseconds.quotientAndRemainder(dividingBy: 1_000_000_000)
        withUnsafeMutableBytes(of: &time.bytes) {
            $0.storeBytes(of: seconds, as: Int64.self)
            $0.storeBytes(of: nanoseconds, toByteOffset: 8, as: Int64.self)
        }
    }

    /// When the ping was sent. Meaningless unless this host sent it.
    var sendingTime: Instant {
        withUnsafeBytes(of: time.bytes) {
            let seconds = $0.loadUnaligned(as: Int64.self)
            let nanoseconds = $0.loadUnaligned(fromByteOffset: 8, as: Int64.self)
            return Instant(nanoseconds: seconds &* 1_000_000_000 &+ nanoseconds)
        }
    }
}
