import WireFormat

// The tunnel headers that switches and clouds put around mirrored or overlay traffic. `Decapsulator` skips them.

/// A GRE header with what its flags announce (RFC 2784, RFC 2890).
struct GREHeader: WireStructure {
    /// Flags for fields that follow, and the version in the lowest three bits.
    var flags: UInt16 = 0
    var type: UInt16 = 0
    var checksum: UInt32 = 0
    var key: UInt32 = 0
    var sequence: UInt32 = 0

    var hasSequence: Bool { flags & 0x1000 != 0 }
    /// Version 1 belongs to PPTP and has another layout. The routing field is deprecated.
    var isRead: Bool { flags & 0x4007 == 0 }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("flags_and_version", &flags, order: .big, .hexadecimal)
        try visitor.field("proto", &type, order: .big, .hexadecimal)
        if visitor.includes(flags & 0x8000 != 0) {
            try visitor.field("checksum_offset", &checksum, order: .big, .hexadecimal)
        }
        if visitor.includes(flags & 0x2000 != 0) { try visitor.field("key", &key, order: .big, .hexadecimal) }
        if visitor.includes(hasSequence) { try visitor.field("sequence_number", &sequence, order: .big, .decimal) }
    }
}

/// The header that ERSPAN types II and III put after GRE (draft-foschiano-erspan). Type I has none.
struct ERSPANHeader: WireStructure {
    /// The version in the upper four bits, and the VLAN.
    var versionAndVLAN: UInt16 = 0
    /// The session in the lower ten bits.
    var session: UInt16 = 0
    /// Type II: the port. Type III: a time.
    var index: UInt32 = 0
    /// Type III: group, and flags of which the lowest announces eight more bytes.
    var flags: UInt32 = 0
    var platform = InlineArray<8, UInt8>(repeating: 0)

    private var isOfTypeIII: Bool { versionAndVLAN >> 12 == 2 }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("version_vlan", &versionAndVLAN, order: .big, .hexadecimal)
        try visitor.field("session", &session, order: .big, .hexadecimal)
        try visitor.field("index", &index, order: .big, .hexadecimal)
        if visitor.includes(isOfTypeIII) { try visitor.field("sgt_flags", &flags, order: .big, .hexadecimal) }
        if visitor.includes(isOfTypeIII && flags & 1 != 0) { try visitor.field("platform", &platform, .hexadecimal) }
    }
}

/// A VXLAN header (RFC 7348).
struct VXLANHeader: WireStructure {
    /// The fifth-highest bit marks the network identifier as valid.
    var flags: UInt32 = 0
    /// The network in the upper 24 bits.
    var network: UInt32 = 0

    /// Whether an Ethernet frame follows.
    var isRead: Bool { flags >> 24 == 0x08 || flags >> 24 == 0x88 }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("flags_group", &flags, order: .big, .hexadecimal)
        try visitor.field("vni_reserved", &network, order: .big, .hexadecimal)
    }
}

/// A Geneve header with its options (RFC 8926).
struct GeneveHeader: WireStructure {
    /// The version in the upper two bits, and the length of the options in words of four bytes.
    var versionAndLength: UInt8 = 0
    var flags: UInt8 = 0
    var type: UInt16 = 0
    /// The network in the upper 24 bits.
    var network: UInt32 = 0
    var options: [UInt8] = []

    /// Whether the version is known.
    var isRead: Bool { versionAndLength >> 6 == 0 }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("version_length", &versionAndLength, .hexadecimal)
        try visitor.field("flags", &flags, .hexadecimal)
        try visitor.field("proto_type", &type, order: .big, .hexadecimal)
        try visitor.field("vni_reserved", &network, order: .big, .hexadecimal)
        try visitor.field("options", &options, count: Int(versionAndLength & 0x3F) * 4, .hexadecimal)
    }
}

/// An entry of an MPLS label stack (RFC 3032).
struct MPLSEntry: WireStructure {
    var entry: UInt32 = 0

    var isLast: Bool { entry & 0x100 != 0 }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("entry", &entry, order: .big, .hexadecimal)
    }
}

/// The UDP ports of tunnels.
enum TunnelPort {
    static let vxlan: UInt16 = 4789
    /// Linux's default, which predates the assigned port.
    static let vxlanOfLinux: UInt16 = 8472
    static let geneve: UInt16 = 6081

    @inline(__always)
    static func contains(_ port: UInt16) -> Bool { port == vxlan || port == vxlanOfLinux || port == geneve }
}
