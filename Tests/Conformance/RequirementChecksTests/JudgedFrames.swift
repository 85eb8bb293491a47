import Captures
import Dissection
import RequirementChecks
import TestSupport
import TotemSecurity

/// The frames of a capture, which a test can drop or truncate before they are judged.
struct JudgedFrames {
    struct Frame {
        var number: Int
        var time: Int64
        var linkType: LinkType
        var length: Int
        var bytes: [UInt8]
    }

    var frames: [Frame] = []
    var keys: [SecurityKey] = []

    init(path: String, keys: [SecurityKey] = []) throws {
        self.keys = keys
        let reader = try PacketReader(path: path)
        while let packet = try reader.next() {
            let bytes = Array(packet.bytes)
            let length = packet.originalLength
            frames.append(
                Frame(number: packet.frame, time: packet.time, linkType: packet.linkType, length: length, bytes: bytes)
            )
        }
    }

    init(_ datagrams: [CapturedDatagram], keys: [SecurityKey] = []) throws {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let path = folder.path + "/altered.pcap"
        do {
            let writer = try CaptureWriter(path: path)
            for datagram in datagrams {
                try datagram.payload.withUnsafeBytes {
                    try writer.write($0, from: datagram.source, to: datagram.destination, time: datagram.time)
                }
            }
        }
        try self.init(path: path, keys: keys)
    }

    func report() -> RequirementReport {
        var dissector = PacketDissector(keys: keys)
        dissector.interest = RequirementJudge.interest
        let dissection = Dissection()
        let judge = RequirementJudge()
        for frame in frames {
            frame.bytes.withUnsafeBytes { bytes in
                let packet = CapturedPacket(
                    frame: frame.number,
                    time: frame.time,
                    linkType: frame.linkType,
                    originalLength: frame.length,
                    bytes: bytes
                )
                dissector.dissect(packet, into: dissection)
            }
            judge.record(dissection)
        }
        return judge.finish()
    }
}
