import Captures
import CompatWire
import Dissection
import TestSupport

@testable import Compat

/// A capture of corosync over plain udpu, changed as another build would have sent it.
struct AlteredCapture {
    typealias Change = (inout [UInt8]) -> Void

    /// `header.id` of some messages.
    enum ServiceID: UInt32 {
        case cmapMcast = 0x0_0000
        case cpgMcast = 0x2_0003
        case cpgDownlist = 0x2_0005
        case nodeinfo = 0x5_0000
    }

    static let typeOffset = 3

    /// Ethernet, IPv4 and UDP.
    private static let headersLength = 42
    /// The offsets of totempg's `fragmented`, `msg_count` and `msg_len` in an mcast.
    private static let fragmentedOffset = 49
    private static let countOffset = 51
    private static let lengthsOffset = 53
    /// The offset of `header.size` in a service message.
    private static let sizeOffset = 8
    private static let serviceGroup: [UInt8] = [1, 0, 1, 0, UInt8(ascii: "a")]

    private var datagrams: [(name: String, headers: [UInt8], payload: [UInt8])] = []

    init(_ scenario: String = "form", version: String = "3.1.7") throws {
        let reader = try PacketReader(path: "\(TestSupport.folder)/corosync/\(version)-udpu-\(scenario).pcap.gz")
        var dissector = PacketDissector()
        let result = Dissection()
        while let packet = try reader.next() {
            dissector.dissect(packet, into: result)
            guard result.dialect != nil, packet.bytes.count == Self.headersLength + result.content.length else {
                continue
            }
            let headers = Array(packet.bytes[..<Self.headersLength])
            datagrams.append(("\(result.message)", headers, Array(packet.bytes[Self.headersLength...])))
        }
    }

    /// Changes every Totem message of this name.
    func changing(_ name: String, _ change: Change) -> AlteredCapture {
        var copy = self
        for index in datagrams.indices where datagrams[index].name == name { change(&copy.datagrams[index].payload) }
        return copy
    }

    /// Changes the messages with these ids that begin in an mcast, and corrects the lengths around them.
    func changing(_ ids: ServiceID..., change: Change) -> AlteredCapture {
        changing("mcast") { packet in
            let count = packet[short: Self.countOffset]
            var start = Self.lengthsOffset + 2 * count
            for index in 0..<count {
                let lengthOffset = Self.lengthsOffset + 2 * index
                let range = start..<start + packet[short: lengthOffset]
                defer { start += packet[short: lengthOffset] }
                let isContinued = index == 0 && packet[Self.fragmentedOffset + 1] != 0
                guard !isContinued, packet[range].starts(with: Self.serviceGroup) else { continue }
                var message = Array(packet[range.dropFirst(Self.serviceGroup.count)])
                guard ids.map(\.rawValue).contains(message.word(at: 0)) else { continue }
                change(&message)
                let growth = Self.serviceGroup.count + message.count - range.count
                message[short: Self.sizeOffset] += growth
                packet[short: lengthOffset] += growth
                packet.replaceSubrange(range, with: Self.serviceGroup + message)
            }
        }
    }

    func sending(to port: UInt16) -> AlteredCapture {
        var copy = self
        for index in datagrams.indices { copy.datagrams[index].headers[short: 36] = Int(port.byteSwapped) }
        return copy
    }

    /// Swaps two kinds of messages.
    func exchanging(_ one: ServiceID, _ other: ServiceID) -> AlteredCapture {
        var examples: [UInt32: [UInt8]] = [:]
        _ = changing(one, other) { examples[$0.word(at: 0)] = $0 }
        return changing(one, other) { message in
            let size = message[short: Self.sizeOffset]
            message = examples[message.word(at: 0) == one.rawValue ? other.rawValue : one.rawValue] ?? message
            message[short: Self.sizeOffset] = size
        }
    }

    var traffic: Traffic {
        var reader = TrafficReader(capture: "capture.pcap", nodes: [1, 2, 3])
        forEachPacket { packet, source in reader.read(packet, from: source, step: "") { _ in "" } }
        return reader.traffic[""] ?? Traffic()
    }

    /// `body` also gets the node that has sent the packet.
    func forEachPacket(_ body: (Dissection, UInt32) -> Void) {
        var dissector = PacketDissector()
        let result = Dissection()
        for (index, datagram) in datagrams.enumerated() {
            var frame = datagram.headers + datagram.payload
            // The lengths in the headers of IPv4 and UDP.
            frame[short: 16] = Int(UInt16(datagram.payload.count + 28).byteSwapped)
            frame[short: 38] = Int(UInt16(datagram.payload.count + 8).byteSwapped)
            frame.withUnsafeBytes { bytes in
                let packet = CapturedPacket(
                    frame: index + 1,
                    time: Int64(index) * 1_000_000,
                    linkType: .ethernet,
                    originalLength: bytes.count,
                    bytes: bytes
                )
                dissector.dissect(packet, into: result)
            }
            let lastByteOfSource = frame[29]
            body(result, UInt32(lastByteOfSource))
        }
    }

    func compared(with new: AlteredCapture) -> WireComparison {
        WireComparison(old: .init(build: "old", traffic: traffic), new: .init(build: "new", traffic: new.traffic))
    }
}

extension [UInt8] {
    /// Two bytes, little-endian.
    fileprivate subscript(short offset: Int) -> Int {
        get { Int(self[offset]) | Int(self[offset + 1]) << 8 }
        set { replaceSubrange(offset..<offset + 2, with: [UInt8(newValue & 0xFF), UInt8(newValue >> 8)]) }
    }

    mutating func insertZeros(_ count: Int, at offset: Int) {
        insert(contentsOf: repeatElement(0, count: count), at: offset)
    }

    /// Exchanges the 32-bit word at `offset` with the next one.
    mutating func swapWords(at offset: Int) {
        for index in offset..<offset + 4 { swapAt(index, index + 4) }
    }
}
