import TotemWire
import WireFormat

/// Maps the identifiers of one dialect to another. Apart from the header, processors and rings, the messages are the
/// same (docs/protocol/totem-messages.md), so one description of each message serves both directions.
protocol DialectMapping {
    associatedtype Source: TotemDialect
    associatedtype Target: TotemDialect

    /// The form that `Source` has.
    static var form: RingForm { get }

    static func address(_ address: Source.Address, _ names: inout NameTable) throws(TranslationError) -> Target.Address
    static func ring(_ ring: Source.Ring, _ names: inout NameTable) throws(TranslationError) -> Target.Ring
    /// Records the `address` that the sender of a JOIN uses for itself.
    static func learn(_ address: Source.Address, _ names: inout NameTable)
}

/// Corosync 2 to corosync 3.
enum Upgrading: DialectMapping {
    typealias Source = Corosync2
    typealias Target = Corosync3

    static var form: RingForm { .addressed }

    static func address(_ address: Corosync2.Address, _ names: inout NameTable) throws(TranslationError)
        -> Corosync3.Address
    {
        // By address: a LEAVE has node id 0 in its place.
        guard let node = names.node(at: address.first) else { throw .unknownAddress(address.first.address) }
        return Corosync3.Address(node)
    }

    static func ring(_ ring: AddressedRingID, _ names: inout NameTable) throws(TranslationError) -> RingID {
        guard let known = names.numbered(ring) else { throw .unknownAddress(ring.representative.address) }
        return known
    }

    static func learn(_ address: Corosync2.Address, _ names: inout NameTable) { names.learn(address) }
}

/// Corosync 3 to corosync 2.
enum Downgrading: DialectMapping {
    typealias Source = Corosync3
    typealias Target = Corosync2

    static var form: RingForm { .numbered }

    static func address(_ address: Corosync3.Address, _ names: inout NameTable) throws(TranslationError)
        -> Corosync2.Address
    {
        guard let known = names.address(of: address.nodeID) else { throw .unknownNode(address.nodeID) }
        return known
    }

    static func ring(_ ring: RingID, _ names: inout NameTable) throws(TranslationError) -> AddressedRingID {
        guard let known = names.addressed(ring) else { throw .unknownNode(ring.representative) }
        return known
    }

    static func learn(_ address: Corosync3.Address, _ names: inout NameTable) {}
}
