import ClusterTransport
import Configuration
import EngineKit
import LinuxRuntime
import Logging
import TotemSecurity
import WireFormat

/// The envelopes around packets of the ring, all proxies' the same. A ring of corosync 3 over udp or udpu has none, and knet has its own.
final class RingEnvelopes {
    private let sealer: EnvelopeSealer
    private let opener: EnvelopeOpener
    private let logger: Logger
    private var salts = SaltSource()
    private var sealed: [UInt8] = []
    private var refusals = RefusalLog()

    /// Datagrams that the key does not confirm.
    private(set) var unconfirmed: UInt64 = 0

    /// What `security` says.
    init(_ security: RingSecurity, logger: Logger) throws {
        sealer = try EnvelopeSealer(security.scheme, key: security.key)
        opener = EnvelopeOpener(for: sealer)
        self.logger = logger
    }

    /// Hands `packet` to `body` in an envelope of its own.
    func seal(_ packet: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Void) {
        sealed.removeAll(keepingCapacity: true)
        do throws(EnvelopeSealer.Failure) {
            try sealer.seal(packet, salt: EnvelopeSalt(using: &salts), into: &sealed)
        } catch {
            return logger.error("cannot send a packet: \(error)")
        }
        sealed.withUnsafeBytes(body)
    }

    /// What is in `datagram`, valid until the next one is opened; nil when the key does not confirm it.
    func open(_ datagram: UnsafeRawBufferPointer, from source: Endpoint, at now: Instant) -> UnsafeRawBufferPointer? {
        if let packet = opener.open(datagram) { return packet }
        unconfirmed += 1
        if let others = refusals.admit(at: now) {
            logger.warning("refused a datagram from \(source) that failed authentication (\(others) more suppressed)")
        }
        return nil
    }
}
