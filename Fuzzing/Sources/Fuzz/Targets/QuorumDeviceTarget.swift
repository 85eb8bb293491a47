/// TCP segments between corosync-qdevice and corosync-qnetd, through the whole decoder and its renderers. The first
/// byte of each chooses the direction, the second has its flags, and the third moves its sequence number.
struct QuorumDeviceTarget: FuzzTarget {
    /// A preinit, and a reply with a vote.
    static let seed = PacketRun.bytes(of: [
        [0, 0x18, 0, 0, 0, 0, 0, 0, 13, 0, 0, 0, 4, 0, 0, 0, 1, 0, 1, 0, 1, 0x61],
        [1, 0x18, 0, 0, 11, 0, 0, 0, 5, 0, 19, 0, 1, 1],
    ])

    func run(_ input: UnsafeRawBufferPointer) {
        var frames: [[UInt8]] = []
        var next: [UInt32] = [0, 0]
        for packet in PacketRun(input) where packet.count >= 3 && packet.count <= 60_000 {
            let side = Int(packet[0] & 1)
            let payload = [UInt8](packet.dropFirst(3))
            let sequence = next[side] &+ UInt32(truncatingIfNeeded: Int8(bitPattern: packet[2]))
            next[side] = sequence &+ UInt32(payload.count)
            let length = payload.count + 40
            var frame: [UInt8] = [0x45, 0, UInt8(length >> 8), UInt8(length & 255), 0, 0, 0, 0, 64, 6, 0, 0]
            frame += [10, 0, 0, UInt8(1 + side), 10, 0, 0, UInt8(2 - side)] as [UInt8]
            // 40000 and 5403.
            frame += Self.bytes(side == 0 ? 0x9C40_151B : 0x151B_9C40)
            frame += Self.bytes(sequence)
            frame += Self.bytes(next[1 - side])
            frame += [0x50, packet[1], 0, 0, 0, 0, 0, 0] as [UInt8]
            frames.append(frame + payload)
        }
        // The first byte chooses raw IP.
        let run: [UInt8] = [1] + PacketRun.bytes(of: frames)
        run.withUnsafeBytes { DissectorTarget().run($0) }
    }

    private static func bytes(_ number: UInt32) -> [UInt8] { withUnsafeBytes(of: number.bigEndian) { [UInt8]($0) } }
}
