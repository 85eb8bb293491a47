import ClusterTransport
import Configuration
import EngineKit
import LinuxRuntime
import Logging
import TotemSecurity
import WireFormat

/// The security envelopes of the ring's packets, shared by all proxies. A corosync 3 ring over udp or udpu has none,
/// and knet has its own.
final class RingEnvelopes {
    private let sealer: EnvelopeSealer
    private let opener: EnvelopeOpener
    private let logger: Logger
    private var salts = SaltSource()
    private var sealed: [UInt8] = []
    private var refusals = RefusalLog()

    /// Datagrams that failed authentication.
    private(set) var unconfirmed: UInt64 = 0

    init(_ security: RingSecurity, logger: Logger) throws {
        sealer = try EnvelopeSealer(security.scheme, key: security.key)
        opener = EnvelopeOpener(for: sealer)
        self.logger = logger
    }

    /// Calls `body` with `packet` in a new envelope.
    func seal(_ packet: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Void) {
        sealed.removeAll(keepingCapacity: true)
        do throws(EnvelopeSealer.Failure) {
            try sealer.seal(packet, salt: EnvelopeSalt(using: &salts), into: &sealed)
        } catch {
            return logger.error("cannot send a packet: \(error)")
        }
        sealed.withUnsafeBytes(body)
    }

    /// The plaintext of `datagram`, valid until the next call; nil if it fails authentication.
    func open(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, at now: Instant) -> UnsafeRawBufferPointer? {
        if let packet = opener.open(datagram) { return packet }
        unconfirmed += 1
        if let others = refusals.admit(at: now) {
            logger.warning("refused a datagram from \(source) that failed authentication (\(others) more suppressed)")
        }
        return nil
    }
}
