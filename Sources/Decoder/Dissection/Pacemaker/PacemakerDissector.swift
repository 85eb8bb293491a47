import TotemWire
import WireFormat

/// Dissects the messages between Pacemaker's daemons.
final class PacemakerDissector {
    private let inflater = PacemakerInflater()
    private var content = PacemakerContent()

    /// Dissects the message that begins at `start`. Compressed XML follows the other fields as a separate run of bytes.
    func dissect(_ bytes: UnsafeRawBufferPointer, _ start: Int, _ byteOrder: ByteOrder, into result: Dissection) {
        guard result.wantsFields || result.interest.contains(.text) else { return }
        var message = PacemakerMessage()
        result.tree.beginProtocol(PacemakerMessage.protocolName, at: start)
        var dissector = WireDissector(bytes, offset: start, byteOrder: byteOrder, sink: result.tree)
        do throws(WireError) {
            defer { result.tree.endProtocol(at: dissector.offset) }
            try message.visit(&dissector)
            if message.isCompressed == 0 {
                let xml = ByteRange(start: start + PacemakerMessage.prefixCount, count: message.text.count)
                return dissectXML(of: message, bytes, xml, into: result)
            }
        } catch {
            return result.problems.add { $0.append(error.description) }
        }
        dissectCompressed(message, UnsafeRawBufferPointer(rebasing: bytes[message.compressed.range]), into: result)
    }

    private func dissectCompressed(
        _ message: PacemakerMessage,
        _ compressed: UnsafeRawBufferPointer,
        into result: Dissection
    ) {
        let size = Int(message.textSize)
        switch inflater.inflate(compressed, size: size) {
        case .text(let xml):
            return xml.withUnsafeBytes { bytes in
                let range = ByteRange(start: 0, count: bytes.count)
                result.tree.beginBytes(bytes, .decompressed)
                result.tree.beginProtocol(PacemakerMessage.protocolName, at: 0)
                result.tree.field("xml", .bytes(range), at: range, .text)
                dissectXML(of: message, bytes, range, into: result)
                result.tree.endProtocol(at: bytes.count)
            }
        case .skipped(let reason): result.notes.add { $0.append(reason) }
        case .damaged: result.problems.add("Pacemaker's XML is not bzip2 data of the announced ", size, " bytes")
        }
        if result.interest.contains(.text) { result.notes.add { $0.append(message) } }
    }

    private func dissectXML(
        of message: PacemakerMessage,
        _ bytes: UnsafeRawBufferPointer,
        _ xml: ByteRange,
        into result: Dissection
    ) {
        do throws(XMLTags.Failure) {
            try content.read(bytes, xml)
        } catch {
            switch error {
            case .malformed(let offset):
                result.problems.add { $0.append("Pacemaker's XML is malformed at byte ", offset - xml.start) }
            case .exceeds(let limit):
                let note = "the rest of the XML is not read: it has more than \(limit)"
                result.notes.add { $0.append(note) }
            }
        }
        if result.wantsFields { content.report(to: result.tree) }
        guard result.interest.contains(.text) else { return }
        result.notes.add {
            $0.append(message)
            $0.append(content, in: bytes)
        }
    }
}
