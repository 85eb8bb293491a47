import Captures
import Dissection
import Fixtures
import WireFormat

/// Delivers a node's joins of earlier rings again, as a network that delays or duplicates packets would. An operational
/// node must ignore them (`ignore_join_under_operational` in `exec/totemsrp.c`).
struct LateJoins {
    /// In a frame with Ethernet and IPv4 headers.
    private static let udpChecksum = 40..<42

    let cluster: Cluster
    let traffic: CheckedTraffic

    func replay(from sender: Int) throws {
        let nodes = cluster.nodes.keys.sorted()
        func formations() -> [Int] { nodes.map { cluster.nodes[$0]?.member.formations ?? 0 } }
        let frames = try Self.frames(from: sender, in: cluster.capturePath, keys: cluster.keyPaths)
        guard !frames.isEmpty else {
            throw RunFailure(.unsupported, "the decoder finds no join of \(cluster.name(sender)) to replay")
        }
        let earlier = formations()
        for frame in frames { try cluster.inject(frame) }
        cluster.note("\(frames.count) joins were replayed")
        try cluster.idle(for: .milliseconds(200))
        try traffic.exchange(count: 1, size: 100, among: nodes)
        guard formations() == earlier else { throw RunFailure(.failed, "an outdated join has caused a new ring") }
    }

    private static func frames(from sender: Int, in capture: String, keys: [String]) throws -> [[UInt8]] {
        let reader = try PacketReader(path: capture)
        var frames: [[UInt8]] = []
        try CaptureReading.forEachPacket(of: [capture], keys: keys) { packet in
            // On every link, an address ends with the number of its node.
            guard let recorded = try reader.next(), packet.message.description == "join",
                packet.content.source?.description.hasSuffix(".\(sender)") == true
            else { return }
            var frame = Array(recorded.bytes)
            // A veth leaves the checksum unfinished, and zero means that there is none.
            frame.replaceSubrange(udpChecksum, with: [0, 0])
            frames.append(frame)
        }
        return frames
    }
}
