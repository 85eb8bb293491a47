import EngineKit
import TotemWire
import WireFormat

/// Translates the packets of one ring between the wire formats of corosync 2 and corosync 3.
///
/// Membership, token, total order and the services above are the same protocol in both; only identifiers and envelopes
/// differ (docs/internals/relay-design.md#translation). It keeps only soft state: a new translator can take over from
/// another.
public struct RingTranslator: Sendable {
    var memory: TranslationMemory
    private var upgrading = DatagramTranslator<Upgrading>()
    private var downgrading = DatagramTranslator<Downgrading>()

    /// A translator for a ring of `nodes`; packets that name others are refused.
    public init(_ nodes: [RelayNode]) {
        memory = TranslationMemory(names: NameTable(nodes))
    }

    /// Puts `datagram` of corosync 2, without its security envelope, into the store of `effects` as corosync 3 writes
    /// it. Returns nil when it has to wait until the sender's previous packet has come, which the daemons ask for
    /// again.
    public mutating func upgrade<Destination, Event>(
        _ datagram: UnsafeRawBufferPointer,
        into effects: inout Effects<Destination, Event>
    ) throws(TranslationError) -> ByteRange? {
        do {
            return try upgrading.translate(datagram, &memory, into: &effects)
        } catch {
            throw TranslationError(error)
        }
    }

    /// Puts `datagram` of corosync 3 into the store of `effects` as corosync 2 writes it, without a security envelope;
    /// nil as in `upgrade`.
    public mutating func downgrade<Destination, Event>(
        _ datagram: UnsafeRawBufferPointer,
        into effects: inout Effects<Destination, Event>
    ) throws(TranslationError) -> ByteRange? {
        do {
            return try downgrading.translate(datagram, &memory, into: &effects)
        } catch {
            throw TranslationError(error)
        }
    }
}
