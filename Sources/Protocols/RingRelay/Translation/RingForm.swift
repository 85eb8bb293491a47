import TotemWire

/// The two wire forms between which a relay translates.
enum RingForm: UInt8, Sendable, Hashable {
    /// That of corosync 2: processors and rings have addresses.
    case addressed = 2
    /// That of corosync 3: they have node ids.
    case numbered = 3

    var other: RingForm { self == .addressed ? .numbered : .addressed }

    /// The form of `datagram`, which is out of its security envelope.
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
