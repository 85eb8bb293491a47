import Captures

/// Counts the cluster packets that fit no known layout. Truncation and a missing key do not count, because they are
/// faults of the capture.
package struct Decodability: Sendable {
    /// Fewer packets say nothing about a wire format.
    private static let leastEvidence = 10

    package static let advice =
        "check whether the nodes run a development or debug build of corosync or knet, with another wire format"

    package private(set) var firstFrame: Int?
    private var decoded = 0
    private var undecodable = 0

    package init() {}

    package mutating func count(_ packet: Dissection) {
        guard packet.content.kind == .datagram, packet.content.problem == nil else { return }
        if packet.message.isEqual(to: TotemDissector.encryptedMessage) {
            // Such a packet is authentic, but has an unknown content.
            if packet.envelope != nil, packet.problems.isEmpty { countFailure(packet) }
        } else if packet.dialect != nil {
            if packet.problems.isEmpty { decoded += 1 } else { countFailure(packet) }
        } else if packet.message.isEqual(to: "unknown") {
            let port = packet.content.destinationPort
            if ClusterPorts.totem.contains(port) || port == ClusterPorts.cman { countFailure(packet) }
        }
    }

    /// Nil unless most packets are undecodable.
    package var warning: String? {
        guard undecodable >= Self.leastEvidence, undecodable > decoded else { return nil }
        return "\(undecodable) of \(decoded + undecodable) cluster packets cannot be decoded"
    }

    private mutating func countFailure(_ packet: Dissection) {
        undecodable += 1
        if firstFrame == nil { firstFrame = packet.frame }
    }
}
