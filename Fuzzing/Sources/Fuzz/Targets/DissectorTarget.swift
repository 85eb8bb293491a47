import Captures
import CompatWire
import Crossing
import Dissection
import RequirementChecks
import WireFormat

/// Frames of one capture, through the whole decoder, its renderers, the layout checks of `compat`, the crossing
/// check and the checks of the requirements.
struct DissectorTarget: FuzzTarget {
    func run(_ input: UnsafeRawBufferPointer) {
        var choices = ChoiceReader(input)
        let linkType: LinkType = choices.choice(2) == 0 ? .ethernet : .rawIP
        var dissector = PacketDissector()
        dissector.interest.formUnion(CrossingCheck.interest)
        dissector.interest.formUnion(DecryptedFrames.interest)
        dissector.interest.formUnion(RequirementJudge.interest)
        let judge = RequirementJudge()
        defer { _ = judge.finish() }
        var decrypted = DecryptedFrames()
        let crossing = CrossingCheck()
        defer { crossing.finish() }
        let dissection = Dissection()
        var renderer = NDJSONRenderer()
        var traffic = TrafficReader(capture: "", nodes: [1, 2, 3])
        var text = TextBuffer()
        for (index, bytes) in PacketRun(choices.rest).enumerated() {
            let packet = CapturedPacket(
                frame: index + 1,
                time: Int64(index) * 100_000_000,
                linkType: linkType,
                originalLength: bytes.count,
                bytes: bytes
            )
            dissector.dissect(packet, into: dissection)
            decrypted.withFrame(for: packet, dissection) {
                var decapsulator = Decapsulator()
                guard $0.bytes.baseAddress != bytes.baseAddress else { return }
                if decapsulator.decapsulate($0).source == nil { fatalError("a decrypted frame is no IP packet") }
            }
            crossing.process(dissection)
            judge.record(dissection)
            traffic.read(dissection, from: 1, step: "") { _ in "old" }
            text.removeAll()
            TextRenderer().append(dissection, to: &text)
            TreeRenderer().append(dissection, to: &text)
            renderer.append(dissection, to: &text)
            if String(validating: text.bytes, as: UTF8.self) == nil { fatalError("no text") }
        }
    }
}
