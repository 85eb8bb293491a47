import WireFormat

/// The protocol of a datagram on a ring's port, judging by its first bytes. This is enough to explain to an operator
/// why a node is not in the ring.
package enum DetectedProtocol: Sendable, Hashable, CustomStringConvertible {
    /// corosync 3 over udp or udpu.
    case corosync3
    /// corosync 3 over knet, plain.
    case knet
    /// corosync 2, in whichever envelope.
    case corosync2
    /// openais or corosync 1, plain.
    case corosync1
    /// Indistinguishable from random bytes: encrypted, usually by knet.
    case encrypted
    /// Something else.
    case unknown

    package init(_ datagram: UnsafeRawBufferPointer) {
        self =
            switch EnvelopeRecognition(datagram) {
            case .plain: EnvelopeRecognition.isTotemHeader(datagram, at: 0) ? .corosync1 : .corosync3
            case .knet: .knet
            case .corosync2: .corosync2
            case .random: .encrypted
            case .other: .unknown
            }
    }

    package var description: String {
        switch self {
        case .corosync3: "corosync 3 over udp or udpu"
        case .knet: "corosync 3 over knet"
        case .corosync2: "corosync 2"
        case .corosync1: "openais or corosync 1"
        case .encrypted: "something encrypted"
        case .unknown: "something that is not Totem"
        }
    }
}
