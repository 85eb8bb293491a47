import EngineKit
import RingGateway

/// The byte stream from a far gateway, in pieces whose size the first byte chooses.
struct GatewayTarget: FuzzTarget {
    /// A hello, a gap, a message, a ping, a pong and an acknowledgement.
    static var seed: [UInt8] {
        let one: [UInt8] = [1, 0, 0, 0, 0, 0, 0, 0]
        let zero = [UInt8](repeating: 0, count: 8)
        let frames: [[[UInt8]]] = [
            [[1, 1], one, [0, 16, 0, 0, 1, 1, 119, 1, 97]], [[3], one, [1], zero], [[2, 2], zero, one, [120]],
            [[5], one, [3, 0, 0, 0, 0], one],
            [[6], zero], [[4], zero],
        ]
        var bytes: [UInt8] = [7]
        for frame in frames.map({ Array($0.joined()) }) { bytes += [UInt8(frame.count), 0, 0, 0] + frame }
        return bytes
    }

    func run(_ input: UnsafeRawBufferPointer) {
        var choices = ChoiceReader(input)
        let size = 1 + choices.choice(256)
        let stream = Array(choices.rest)
        var (reader, written) = (FrameReader(), [UInt8]())
        reader.append(stream)
        while let frame = try? reader.next() { frame.write(to: &written) }
        guard stream.starts(with: written) else { fatalError("frames are not written as they were read") }

        var configuration = GatewayConfiguration(ring: "near", groups: ["a"])
        configuration.queueLimit = 1 << 21
        var channel = GatewayChannel(configuration, incarnation: 1)
        channel.connect(at: .zero)
        for start in stride(from: 0, to: stream.count, by: size) {
            try? channel.receive(Array(stream[start..<min(start + size, stream.count)]), at: .zero)
            guard channel.waitingBytes <= configuration.queueLimit else { fatalError("the queue exceeds its limit") }
            if channel.nextIncoming != nil { channel.removeIncoming() }
        }
    }
}
