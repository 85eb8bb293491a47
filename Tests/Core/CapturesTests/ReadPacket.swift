import Captures
import Testing

/// A packet as the reader returned it.
struct ReadPacket: Equatable {
    var time: Int64
    var linkType: LinkType
    var interface: String?
    var bytes: [UInt8]
    var original: Int

    init(_ time: Int64, _ linkType: LinkType, _ interface: String?, _ bytes: [UInt8], original: Int? = nil) {
        self.time = time
        self.linkType = linkType
        self.interface = interface
        self.bytes = bytes
        self.original = original ?? bytes.count
    }

    /// All packets of a file, and the error that ends it. The result must not depend on how many are read with
    /// `receiveHeld`.
    static func all(inFile path: String) throws -> (packets: [ReadPacket], error: CaptureError?) {
        let single = all(of: try PacketReader(path: path))
        for held in [1, 1000] {
            let quick = all(of: try PacketReader(path: path), held: held)
            #expect(quick.packets == single.packets)
            #expect(quick.error?.description == single.error?.description)
        }
        return single
    }

    /// All packets of a source, numbered from 1, and the error that ends it. After each call of `next`, up to `held`
    /// more are read with `receiveHeld`.
    static func all(of source: any PacketSource, held: Int = 0) -> (packets: [ReadPacket], error: CaptureError?) {
        var result: [ReadPacket] = []
        var disorder: CaptureError?
        func keep(_ packet: CapturedPacket) {
            if packet.frame != result.count + 1 {
                disorder = CaptureError(path: "", reason: "frame \(packet.frame) follows \(result.count)")
            }
            let interface = packet.interface.map { source.interfaces[$0].name }
            result.append(
                ReadPacket(
                    packet.time,
                    packet.linkType,
                    interface,
                    Array(packet.bytes),
                    original: packet.originalLength
                )
            )
        }
        do throws(CaptureError) {
            while disorder == nil, let packet = try source.next() {
                keep(packet)
                guard held > 0 else { continue }
                let last = result.count + held
                _ = source.receiveHeld {
                    keep($0)
                    return result.count < last
                }
            }
            return (result, disorder)
        } catch {
            return (result, error)
        }
    }
}
