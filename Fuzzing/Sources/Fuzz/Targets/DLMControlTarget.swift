import CmanWire
import WireFormat

/// A message of dlm_controld.
struct DLMControlTarget: FuzzTarget {
    func run(_ input: UnsafeRawBufferPointer) {
        guard var message = try? DLMControlMessage(reading: input) else { return }
        var written = [UInt8](repeating: 0, count: input.count + 64)
        let rest = message.rest
        let count = written.withUnsafeMutableBytes { buffer -> Int? in
            var writer = WireWriter(buffer)
            guard (try? message.visit(&writer)) != nil, (try? writer.append(input[rest.range])) != nil else {
                return nil
            }
            return writer.offset
        }
        guard let count else { fatalError("cannot be written") }
        expectSame(Array(written[..<count]), input, "dlm_controld")
    }
}
