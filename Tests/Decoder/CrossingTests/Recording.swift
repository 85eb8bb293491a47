import Captures
import Crossing
import Dissection
import TestSupport
import TotemSecurity
import WireFormat

/// A capture in memory, which a test can change before it is checked.
struct Recording {
    struct Frame {
        var time: Int64
        var linkType: LinkType
        var bytes: [UInt8]
    }

    struct Result {
        var summary: CrossingSummary
        var passages: [Passage]
        var members: [Member]

        var faults: [String] { passages.filter(\.outcome.isFault).map(\.text) }

        /// Such as `legacy 1 native`, for the members that are there at the end.
        var roles: [String] {
            summary.members.filter(\.isPresent).map { "\($0.side.name) \($0.node) \($0.role.rawValue)" }
        }
    }

    var frames: [Frame] = []
    var keys: [SecurityKey] = []

    /// One of `captures/bridge`.
    init(fixture name: String, isEncrypted: Bool = false) throws {
        try self.init(path: TestSupport.path(of: "bridge/\(name).pcap"))
        if isEncrypted { keys = [try SecurityKeyFile.load(path: TestSupport.path(of: "bridge/\(name).key")).key] }
    }

    /// One of `Tests/Captures/bridge`.
    init(_ file: String) throws { try self.init(path: "\(TestSupport.folder)/../Tests/Captures/bridge/\(file).gz") }

    init(path: String) throws {
        let reader = try PacketReader(path: path)
        while let packet = try reader.next() {
            frames.append(Frame(time: packet.time, linkType: packet.linkType, bytes: Array(packet.bytes)))
        }
    }

    /// Removes a side's packets in a range of seconds from the first frame.
    mutating func hide(_ side: Side, during seconds: Range<Int64>) {
        let start = frames[0].time
        var decapsulator = Decapsulator()
        frames.removeAll { frame in
            let content = frame.bytes.withUnsafeBytes {
                decapsulator.decapsulate(
                    CapturedPacket(frame: 0, time: 0, linkType: frame.linkType, originalLength: $0.count, bytes: $0)
                )
            }
            let isLegacy = content.destinationPort == 6809
            return isLegacy == (side == .legacy) && seconds.contains((frame.time - start) / 1_000_000_000)
        }
    }

    func checked(_ description: BridgeDescription = BridgeDescription()) -> Result {
        let check = CrossingCheck(description)
        var passages: [Passage] = []
        var members: [Member] = []
        check.onPassage = { passages.append($0) }
        check.onMember = { members.append($0) }
        var dissector = PacketDissector(keys: keys)
        dissector.interest = CrossingCheck.interest
        let dissection = Dissection()
        for (number, frame) in zip(1..., frames) {
            frame.bytes.withUnsafeBytes { bytes in
                let packet = CapturedPacket(
                    frame: number,
                    time: frame.time,
                    linkType: frame.linkType,
                    originalLength: bytes.count,
                    bytes: bytes
                )
                dissector.dissect(packet, into: dissection)
            }
            check.process(dissection)
        }
        check.finish()
        return Result(summary: check.summary, passages: passages, members: members)
    }
}
