import Captures
import CmanWire
import Dissection
import RequirementChecks
import TestSupport
import WireFormat

/// A stored capture of kernel cman, whose datagrams a test can alter.
struct CmanRecording {
    typealias Kind = CmanMessageKind

    var datagrams: [CapturedDatagram]

    init(_ name: String) throws { datagrams = try TestSupport.datagrams(of: name + ".pcap") }

    /// The positions of the messages that the node whose address ends in `node` has sent; all kinds if `kind` is nil.
    func positions(_ kind: Kind?, from node: UInt8) -> [Int] {
        datagrams.indices.filter { index in
            let datagram = datagrams[index]
            return datagram.payload.count > CmanHeader.size && datagram.source.address.networkBytes.last == node
                && (kind == nil || Self.kind(of: datagram) == kind)
        }
    }

    static func kind(of datagram: CapturedDatagram) -> Kind? {
        Kind(port: datagram.payload[0], command: datagram.payload[CmanHeader.size])
    }

    mutating func change(_ kind: Kind?, from node: UInt8, _ edit: (inout CapturedDatagram) -> Void) {
        for index in positions(kind, from: node) { edit(&datagrams[index]) }
    }

    /// `offset` counts from the beginning of the header.
    mutating func set(_ kind: Kind?, from node: UInt8, at offset: Int, _ bytes: UInt8...) {
        change(kind, from: node) { $0.payload.replaceSubrange(offset..<offset + bytes.count, with: bytes) }
    }

    mutating func redirect(_ kind: Kind?, from node: UInt8, to last: UInt8) {
        change(kind, from: node) { datagram in
            let bytes = datagram.source.address.networkBytes.dropLast() + [last]
            datagram.destination.address = IPAddress(networkBytes: Array(bytes)) ?? datagram.destination.address
        }
    }

    /// Removes messages and their ACKs, and closes the gaps in the numbers, as if the node had never sent them.
    mutating func omit(_ kind: Kind, from node: UInt8, where isChosen: ([UInt8]) -> Bool = { _ in true }) {
        let chosen = positions(kind, from: node).filter { isChosen(datagrams[$0].payload) }
        let numbers = Set(chosen.map { datagrams[$0].payload.word(at: 2) }).subtracting([0])
        func renumbered(_ number: UInt16) -> UInt16 { number - UInt16(numbers.count { $0 <= number }) }
        var removed = Set(chosen)
        for index in positions(nil, from: node) {
            datagrams[index].payload.setWord(renumbered(datagrams[index].payload.word(at: 2)), at: 2)
        }
        for (index, datagram) in datagrams.enumerated() where datagram.payload.count > CmanHeader.size {
            let isAck = Self.kind(of: datagram) == .ack
            guard isAck ? datagram.destination.address.networkBytes.last == node : datagram.payload[16] == node else {
                continue
            }
            let number = datagram.payload.word(at: 4)
            if isAck, numbers.contains(number) { removed.insert(index) }
            var earlier = renumbered(number)
            // The header then acknowledges the node's reliable message before the omitted one.
            while numbers.contains(number), earlier > 0, !isReliable(earlier, of: node, except: removed) {
                earlier -= 1
            }
            datagrams[index].payload.setWord(earlier, at: 4)
        }
        datagrams = datagrams.indices.filter { !removed.contains($0) }.map { datagrams[$0] }
    }

    private func isReliable(_ number: UInt16, of node: UInt8, except removed: Set<Int>) -> Bool {
        positions(nil, from: node).contains {
            !removed.contains($0) && datagrams[$0].payload.word(at: 2) == number && datagrams[$0].payload[10] & 1 == 0
        }
    }

    func violations() throws -> [Violation] {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let path = folder.path + "/altered.pcap"
        let writer = try CaptureWriter(path: path)
        for datagram in datagrams {
            try datagram.payload.withUnsafeBytes {
                try writer.write($0, from: datagram.source, to: datagram.destination, time: datagram.time)
            }
        }
        return try CmanFrames(path: path).violations()
    }
}

/// The frames of a capture, which a test can drop or truncate.
struct CmanFrames {
    struct Frame {
        var number: Int
        var time: Int64
        var linkType: LinkType
        var length: Int
        var bytes: [UInt8]
    }

    var frames: [Frame] = []

    init(path: String) throws {
        let reader = try PacketReader(path: path)
        while let packet = try reader.next() {
            frames.append(
                Frame(
                    number: packet.frame,
                    time: packet.time,
                    linkType: packet.linkType,
                    length: packet.originalLength,
                    bytes: Array(packet.bytes)
                )
            )
        }
    }

    func violations() -> [Violation] {
        var dissector = PacketDissector()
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
        return judge.finish().violations.filter { $0.requirement.description.hasPrefix("CMAN-") }
    }
}

extension [UInt8] {
    fileprivate func word(at offset: Int) -> UInt16 { UInt16(self[offset]) | UInt16(self[offset + 1]) << 8 }

    fileprivate mutating func setWord(_ value: UInt16, at offset: Int) {
        (self[offset], self[offset + 1]) = (UInt8(value & 0xFF), UInt8(value >> 8))
    }
}
