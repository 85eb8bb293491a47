/// SCTP packets between two hosts, through the whole decoder and its renderers.
struct SCTPTarget: FuzzTarget {
    func run(_ input: UnsafeRawBufferPointer) {
        var frames: [[UInt8]] = []
        for packet in PacketRun(input) where packet.count <= 60_000 {
            let length = packet.count + 20
            let header: [UInt8] = [
                0x45, 0, UInt8(length >> 8), UInt8(length & 255), 0, 1, 0, 0, 64, 132, 0, 0, 10, 0, 0, 1, 10, 0, 0, 2,
            ]
            frames.append(header + packet)
        }
        // The first byte chooses raw IP.
        let run: [UInt8] = [1] + PacketRun.bytes(of: frames)
        run.withUnsafeBytes { DissectorTarget().run($0) }
    }
}
