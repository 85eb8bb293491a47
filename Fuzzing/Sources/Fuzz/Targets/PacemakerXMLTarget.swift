import Captures
import Dissection
import TotemWire

/// The XML of a Pacemaker message, in a packet of corosync 3 whose lengths all fit.
struct PacemakerXMLTarget: FuzzTarget {
    private static let xmlLimit = 60_000

    func run(_ input: UnsafeRawBufferPointer) {
        var dissector = PacketDissector()
        let result = Dissection()
        Self.frame(around: Array(input.prefix(Self.xmlLimit)) + [0]).withUnsafeBytes { bytes in
            let packet = CapturedPacket(frame: 1, time: 0, linkType: .rawIP, originalLength: bytes.count, bytes: bytes)
            dissector.dissect(packet, into: result)
        }
        var text = TextBuffer()
        var renderer = NDJSONRenderer()
        TreeRenderer().append(result, to: &text)
        renderer.append(result, to: &text)
        guard let output = String(validating: text.bytes, as: UTF8.self) else { fatalError("no text") }
        if !output.contains("Pacemaker: ") { fatalError("the XML was not reached") }
    }

    /// The offsets are those of docs/protocol/totem-messages.md and docs/protocol/cpg.md.
    private static func frame(around xml: [UInt8]) -> [UInt8] {
        let size = PacemakerMessage.prefixCount + xml.count
        let message = header(PacemakerMessage.prefixCount, [8: size, 16: 1, 584: xml.count]) + xml
        let cpg = header(CPGMulticast.prefixCount, [0: 3, 2: 2, 8: CPGMulticast.prefixCount + size, 152: size])
        let group: [UInt8] = [1, 0, 1, 0, UInt8(ascii: "a")]
        let piece = group + cpg + message
        let mcast = header(55, [0: 0xC070, 2: 0x0103, 4: 0x0102, 13: 1, 17: 1, 25: 1, 29: 1, 51: 1, 53: piece.count])
        let count = mcast.count + piece.count
        let udp = header(8, [0: 5405, 2: 5405, 4: count + 8], isBigEndian: true)
        let ip = header(20, [0: 0x4500, 2: count + 28, 8: 0x4011, 14: 1, 18: 2], isBigEndian: true)
        return ip + udp + mcast + piece
    }

    /// Zeros, with 16-bit numbers at the given offsets.
    private static func header(_ count: Int, _ numbers: [Int: Int], isBigEndian: Bool = false) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        for (offset, number) in numbers {
            bytes[offset] = UInt8(number & 0xFF)
            bytes[offset + 1] = UInt8(number >> 8)
            if isBigEndian { bytes.swapAt(offset, offset + 1) }
        }
        return bytes
    }

    /// Has every element that the decoder reads.
    static let seed = """
        <?xml version="1.0"?><m crm_task="join_ack_nack" version="3.20.0" join_ack_nack="true" cib_section="@value">
        <!-- --><![CDATA[ ]]><ping_response/><cib validate-with='pacemaker-3.9'><configuration/></cib>
        <node_state uname="a"><lrm_resource id="r"><lrm_rsc_op operation="start" operation_key="r_start_0"
        transition-key="1:2:0:u" rc-code="7" op-status="0" exit-reason="x"/></lrm_resource></node_state>
        <rsc_op><primitive id="r"/><attributes/></rsc_op><f st_target="a" st_rc="-61" st_state="4"/>
        <op attr_name="n" attr_value="v"/></m>
        """
}
