import WireFormat

/// Labels for the values in lock messages (docs/protocol/cman-services.md#requests and #next-generation).
public enum DLMLabels {
    @usableFromInline static let lockFlags = [
        FlagLabel(0x1, "NOQUEUE"), FlagLabel(0x2, "CANCEL"), FlagLabel(0x4, "CONVERT"), FlagLabel(0x8, "VALBLK"),
        FlagLabel(0x10, "QUECVT"),
        FlagLabel(0x20, "IVVALBLK"), FlagLabel(0x40, "CONVDEADLK"), FlagLabel(0x80, "PERSISTENT"),
        FlagLabel(0x100, "NODLCKWT"),
        FlagLabel(0x200, "NODLCKBLK"), FlagLabel(0x400, "EXPEDITE"), FlagLabel(0x800, "NOQUEUEBAST"),
        FlagLabel(0x1000, "HEADQUE"),
        FlagLabel(0x2000, "NOORDER"), FlagLabel(0x4000, "ORPHAN"), FlagLabel(0x8000, "ALTPR"),
        FlagLabel(0x1_0000, "ALTCW"),
        FlagLabel(0x2_0000, "FORCEUNLOCK"), FlagLabel(0x4_0000, "TIMEOUT"),
    ]

    /// The stages of recovery that a node has completed, from dlm-2 on.
    package static let recoveryStages = [
        FlagLabel(0x1, "NODES"), FlagLabel(0x2, "NODES_ALL"), FlagLabel(0x4, "DIR"), FlagLabel(0x8, "DIR_ALL"),
        FlagLabel(0x10, "LOCKS"),
        FlagLabel(0x20, "LOCKS_ALL"), FlagLabel(0x40, "DONE"), FlagLabel(0x80, "DONE_ALL"),
    ]

    /// Marks an unset field that is signed or holds bytes. Listings mark `padding` only on unsigned numbers.
    @usableFromInline static let unset = FieldFormat.labelled { _ in "not set" }

    /// Name of a mode of locking.
    public static func mode(_ value: UInt64) -> StaticString? {
        switch value {
        case 0: "NL"
        case 1: "CR"
        case 2: "CW"
        case 3: "PR"
        case 4: "PW"
        case 5: "EX"
        // -1, as an unsigned byte or as a signed number.
        case 0xFF, .max: "IV"
        default: nil
        }
    }

    /// Name of the queue that a lock is on.
    public static func state(_ value: UInt64) -> StaticString? {
        switch value {
        case 0: "none"
        case 1: "waiting"
        case 2: "granted"
        case 3: "converting"
        default: nil
        }
    }

    /// Name of a result, given as the bit pattern of an `Int64`: 0, or a negative error number
    /// (docs/protocol/cman-services.md#results).
    public static func result(_ value: UInt64) -> StaticString? {
        switch Int64(bitPattern: value) {
        case 0: "OK"
        case -1: "EPERM"
        case -2: "ENOENT"
        case -3: "ESRCH"
        case -4: "EINTR"
        case -7: "E2BIG"
        case -11: "EAGAIN"
        case -12: "ENOMEM"
        case -15: "ENOTBLK"
        case -16: "EBUSY"
        case -17: "EEXIST"
        case -22: "EINVAL"
        case -35: "EDEADLK"
        case -53: "EBADR"
        case -57: "EBADSLT"
        case -61: "ENODATA"
        case -71: "EPROTO"
        case -95: "EOPNOTSUPP"
        case -105: "ENOBUFS"
        case -110: "ETIMEDOUT"
        case -115: "EINPROGRESS"
        case -125: "ECANCELED"
        case -0x1_0001: "ECANCEL"
        case -0x1_0002: "EUNLOCK"
        default: nil
        }
    }
}

/// The results on which the meaning of other fields depends. These are the wire values, independent of the host's
/// errno.h.
package enum DLMError {
    package static let tooBig: Int32 = -7
    package static let again: Int32 = -11
    package static let exists: Int32 = -17
    package static let deadlock: Int32 = -35
}

// The DLM has one structure for many messages, and each sender fills in only the fields that its message needs.
extension WireVisitor {
    /// A little-endian number that has a meaning only if `isSet`.
    @inlinable
    mutating func field<T: WireInteger>(_ name: StaticString, _ value: inout T, _ format: FieldFormat, isSet: Bool)
        throws(WireError)
    {
        let shown: FieldFormat = includes(isSet) ? format : T.isSigned ? DLMLabels.unset : .padding
        try field(name, &value, order: .little, shown)
    }

    /// A lock value block that has a meaning only if `isSet`.
    @inlinable
    mutating func valueBlock(_ name: StaticString, _ value: inout InlineArray<32, UInt8>, isSet: Bool) throws(WireError)
    {
        let shown: FieldFormat = includes(isSet) ? .hexadecimal : DLMLabels.unset
        try field(name, &value, shown)
    }

    /// The `status` of dlm-0 and dlm-1, which is declared unsigned and holds a negative error number.
    @inlinable
    mutating func status(_ value: inout UInt32, isSet: Bool) throws(WireError) {
        // A describer gets the declared type: released field lists give `dlm.status` as u32|u8|i32, which covers both
        // forms.
        guard isSet, Self.purpose != .describe else { return try field("status", &value, order: .little, .padding) }
        var signed = Int32(bitPattern: value)
        try field("status", &signed, order: .little, .labelled(DLMLabels.result))
        value = UInt32(bitPattern: signed)
    }
}
