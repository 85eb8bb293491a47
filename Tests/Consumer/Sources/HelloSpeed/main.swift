import CmanWire
import Foundation
import WireFormat

// Compares the cost of reading a HELLO through its layout with a hand-written parser. Layouts are defined in the
// library and walked here, so without cross-module specialisation the cost is a hundred times higher.

/// The fields that a hand-written parser extracts from a HELLO.
struct PlainHello {
    var targetPort: UInt8
    var sourcePort: UInt8
    var sequence: UInt16
    var acknowledgement: UInt16
    var cluster: UInt16
    var flags: UInt32
    var sourceID: Int32
    var targetID: Int32
    var helloFlags: UInt8
    var members: UInt16
    var generation: UInt32

    @inline(never)
    init?(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count >= 28, bytes[0] == 1, bytes[20] == 4 else { return nil }
        targetPort = bytes[0]
        sourcePort = bytes[1]
        sequence = UInt16(littleEndian: bytes.loadUnaligned(fromByteOffset: 2, as: UInt16.self))
        acknowledgement = UInt16(littleEndian: bytes.loadUnaligned(fromByteOffset: 4, as: UInt16.self))
        cluster = UInt16(littleEndian: bytes.loadUnaligned(fromByteOffset: 6, as: UInt16.self))
        flags = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: 8, as: UInt32.self))
        sourceID = Int32(littleEndian: bytes.loadUnaligned(fromByteOffset: 12, as: Int32.self))
        targetID = Int32(littleEndian: bytes.loadUnaligned(fromByteOffset: 16, as: Int32.self))
        helloFlags = bytes[21]
        members = UInt16(littleEndian: bytes.loadUnaligned(fromByteOffset: 22, as: UInt16.self))
        generation = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: 24, as: UInt32.self))
    }
}

/// The same through the layouts: header, command, body.
struct VisitedHello: WireStructure {
    var header = CmanHeader()
    var command: UInt8 = 0
    var hello = CmanHello()

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try header.visit(&visitor)
        try visitor.field("cmd", &command)
        try hello.visit(&visitor)
    }
}

/// Nanoseconds per call of `body`, in the fastest of several rounds. `body` gets the iteration number and returns a
/// value that depends on all its work, so that the optimiser cannot remove any.
@inline(__always)
func nanoseconds(_ body: (Int) -> UInt32) -> Double {
    let count = 1_000_000
    var fastest = Duration.seconds(1000)
    var checksum: UInt32 = 0
    for _ in 0..<8 {
        fastest = min(fastest, ContinuousClock().measure { for run in 0..<count { checksum &+= body(run) } })
    }
    if checksum == 0 { print("nothing was read") }
    return fastest / .nanoseconds(count)
}

/// A ratio above this indicates lost specialisation; with specialisation it is below 9.
let limit = 12.0
let datagram: [UInt8] = [
    1, 1, 7, 0, 0, 0, 0x34, 0x12, 0, 0, 0x19, 0, 3, 0, 0, 0, 0, 0, 0, 0,
    4, 2, 3, 0, 9, 0, 0, 0,
]
// Each iteration reads a different datagram.
let datagrams = (0..<UInt8(64)).flatMap { number -> [UInt8] in datagram.dropLast(4) + [number, 0, 0, 0] }
let (plain, visited) = datagrams.withUnsafeBytes { all in
    func part(_ run: Int) -> UnsafeRawBufferPointer {
        let start = run % 64 * 28
        return UnsafeRawBufferPointer(rebasing: all[start..<start + 28])
    }
    return (
        nanoseconds { run in
            guard let hello = PlainHello(part(run)) else { return 0 }
            return hello.generation &+ UInt32(hello.sequence) &+ hello.flags
        },
        nanoseconds { run in
            guard let message = try? VisitedHello(reading: part(run)) else { return 0 }
            return message.hello.generation &+ UInt32(message.header.sequence) &+ message.header.flags.rawValue
        }
    )
}
print("HELLO through its layout: \(visited) ns, by hand \(plain) ns, ratio \(visited / plain)")
exit(visited / plain <= limit ? 0 : 1)
