import TotemSecurity

/// The feature by which a packet was recognised as Totem.
enum RecognisedForm {
    case magicNumber, layoutOf2005, addressFamily, endianDetector, knetHeader
    case envelope(SecurityEnvelope)

    var text: StaticString {
        switch self {
        case .magicNumber: "magic number C070"
        case .layoutOf2005: "endian detector at byte 2, layout of 2005"
        case .addressFamily: "endian detector at byte 2, address family"
        case .endianDetector: "endian detector at byte 2"
        case .knetHeader: "knet header, version 1"
        case .envelope(.openais): "digest of SOBER-128 and HMAC-SHA1"
        case .envelope(.corosync1): "digest, and the crypto type behind it"
        case .envelope(.corosync20): "header of corosync 2.0"
        case .envelope(.corosync22): "header of corosync 2.2 (FF FF 00 00)"
        case .envelope(.corosync23): "header of corosync 2 (FE FE 00 00)"
        case .envelope(.knet): "digest of knet"
        }
    }
}
