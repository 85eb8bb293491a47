import Captures
import CmanWire
import WireFormat

/// Dissects SCTP packets and the kernel DLM records in them. Each message holds complete records
/// (docs/protocol/cman-services.md#sctp), so a record appears in the frame that completes its message.
struct SCTPDissector {
    private var messages = SCTPMessages()

    mutating func dissect(_ bytes: UnsafeRawBufferPointer, into result: Dissection) {
        let packet = Self.read(bytes, into: result)
        let data = packet.chunks.filter(\.isData)
        guard isOfDLM(packet, data) else { return Self.summarise(packet, to: &result.detail) }
        result.upperProtocols.append(DLMRecord.protocolName)
        let abandoned = messages.abandoned
        var takenApart: Set<Int> = []
        var isRepeated = false
        for chunk in data {
            switch messages.insert(chunk, of: packet) {
            case .whole:
                let message = UnsafeRawBufferPointer(
                    rebasing: bytes[chunk.valueOffset..<chunk.valueOffset + chunk.value.count]
                )
                if Self.dissectRecords(of: message, into: result) { takenApart.insert(chunk.valueOffset) }
            case .completed(let message): _ = message.withUnsafeBytes { Self.dissectRecords(of: $0, into: result) }
            case .fragment: break
            case .repeated: isRepeated = true
            }
        }
        result.tree.markAsDissected(fields: SCTPChunk.valueName, at: takenApart, among: result.ownNodes)
        if result.carries.isEmpty {
            result.message = DLMDissector.segmentName
            result.detail.append(data.reduce(0) { $0 + $1.value.count })
            result.detail.append(" bytes")
        }
        if isRepeated { result.notes.add { $0.append("repeats an earlier chunk") } }
        if messages.abandoned > abandoned {
            result.notes.add("", messages.abandoned - abandoned, " SCTP fragments discarded")
        }
    }

    private static func read(_ bytes: UnsafeRawBufferPointer, into result: Dissection) -> SCTPPacket {
        result.upperProtocols.append(SCTPPacket.protocolName)
        result.tree.beginBytes(bytes, .datagram)
        result.tree.beginProtocol(SCTPPacket.protocolName, at: 0)
        var packet = SCTPPacket()
        var dissector = WireDissector(bytes, byteOrder: .big, sink: result.tree)
        do throws(WireError) {
            try packet.visit(&dissector)
        } catch {
            // The truncation of the frame has already been reported.
            if !result.isCut { result.problems.add { $0.append(error.description) } }
        }
        result.tree.endProtocol(at: dissector.offset)
        result.ownNodes = result.tree.nodes.count
        return packet
    }

    private func isOfDLM(_ packet: SCTPPacket, _ data: [SCTPChunk]) -> Bool {
        guard !data.isEmpty else { return false }
        return packet.sourcePort == DLMGeneration.usualPort || packet.destinationPort == DLMGeneration.usualPort
            || messages.follows(packet)
            || data.contains { $0.begins && $0.value.withUnsafeBytes(DLMDissector.beginsWithVersion) }
    }

    /// Adds the records of `message` to the packet's carried messages. Returns false if some bytes belong to no record.
    private static func dissectRecords(of message: UnsafeRawBufferPointer, into result: Dissection) -> Bool {
        var rest = message
        while !rest.isEmpty {
            // The layouts before dlm-2 were never sent over SCTP.
            let generation: DLMGeneration = rest.count > 2 && rest[2] == 2 ? .second : .third
            guard case .record(_, let length) = DLMFraming(next: rest, in: generation), length <= rest.count else {
                result.problems.add {
                    $0.append(rest.count)
                    $0.append(" bytes of an SCTP message are not a complete DLM record")
                }
                return false
            }
            DLMDissector.dissect(UnsafeRawBufferPointer(rebasing: rest[..<length]), generation, into: result)
            rest = UnsafeRawBufferPointer(rebasing: rest[length...])
        }
        return true
    }

    /// The ports and the types of the chunks.
    private static func summarise(_ packet: SCTPPacket, to text: inout TextBuffer) {
        text.append("SCTP")
        guard !packet.chunks.isEmpty else { return }
        text.append(" ", packet.sourcePort)
        text.append("→", packet.destinationPort)
        for (index, chunk) in packet.chunks.enumerated() {
            text.append(index == 0 ? " " : ",")
            text.append(meaningOf: UInt64(chunk.type), .labelled(SCTPChunk.label))
        }
    }
}
