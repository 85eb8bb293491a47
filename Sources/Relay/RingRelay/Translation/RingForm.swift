import TotemWire

/// The two wire forms between which a relay translates.
enum RingForm: UInt8, Sendable, Hashable {
    /// corosync 2: processors and rings are identified by address.
    case addressed = 2
    /// corosync 3: they are identified by node id.
    case numbered = 3

    var other: RingForm { self == .addressed ? .numbered : .addressed }

    /// The format of `datagram`, which has no security envelope.
    init(of datagram: UnsafeRawBufferPointer) {
        self = Corosync3.byteOrder(of: datagram) == nil ? .addressed : .numbered
    }
}

/// Something in both wire forms.
struct BothForms<Value: Sendable>: Sendable {
    var addressed: Value
    var numbered: Value

    subscript(form: RingForm) -> Value {
        get { form == .addressed ? addressed : numbered }
        set { if form == .addressed { addressed = newValue } else { numbered = newValue } }
    }
}
