import CmanWire
import TotemWire
import WireFormat

/// A layout that only this program has.
private struct Greeting: WireStructure, Equatable {
    var version: UInt8 = 1
    var count: UInt32 = 0
    var names: [Name] = []
    var rest = ByteRange()

    struct Name: WireStructure, Equatable {
        var id: UInt16 = 0

        mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("id", &id, order: .big, .decimal)
        }
    }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("version", &version)
        try visitor.field("count", &count, order: .little, .decimal)
        try visitor.list("names", &names, count: Int(count))
        try visitor.payload("rest", &rest)
    }
}

func checkOwnLayout() throws {
    let bytes: [UInt8] = [1, 2, 0, 0, 0, 0, 7, 1, 0, 0xAA]
    var greeting = try bytes.withUnsafeBytes { try Greeting(reading: $0) }
    try expect(greeting.names == [Greeting.Name(id: 7), Greeting.Name(id: 256)], "the names are \(greeting.names)")
    try expect(greeting.rest.range == 9..<10, "the rest is \(greeting.rest.range)")
    var written = [UInt8](repeating: 0, count: bytes.count)
    try written.withUnsafeMutableBytes { buffer in
        var writer = WireWriter(buffer)
        try greeting.visit(&writer)
        try writer.append([0xAA])
    }
    try expect(written == bytes, "it was written as \(written)")
    do {
        _ = try bytes.prefix(4).withUnsafeBytes { try Greeting(reading: $0) }
        throw Failure(description: "four bytes are enough")
    } catch is WireError {}
    try expect(IPAddress("10.0.0.1") == IPAddress(ipv4: 0x0A00_0001), "an address is not what its text says")
}

/// A HELLO of node 3: three members, generation 9.
let hello: [UInt8] = [
    1, 1, 7, 0, 0, 0, 0x34, 0x12, 0, 0, 0x19, 0, 3, 0, 0, 0, 0, 0, 0, 0,
    4, 2, 3, 0, 9, 0, 0, 0,
]

func checkCmanPacket() throws {
    let packet = try hello.withUnsafeBytes { try CmanPacket(reading: $0) }
    guard case .hello(let body) = packet.body else { throw Failure(description: "it is read as \(packet.body.name)") }
    try expect(packet.header.sequence == 7 && body.generation == 9, "\(packet)")
    try expect(try packet.bytes(payload: []) == hello, "it is written otherwise")
    try expect(CmanGeneration.allCases.contains(.cman5) && CmanMessageKind.allCases.count > 10, "kinds are missing")
}

/// Round-trips a MERGE DETECT of the dialect that has only the header's default values.
private func checkRoundTrip<Dialect: TotemDialect>(_ dialect: Dialect.Type) throws {
    for kind in TotemMessageKind.allCases {
        var message = TotemMessage<Dialect>(kind)
        var datagram = [UInt8](repeating: 0, count: 4096)
        let count = try datagram.withUnsafeMutableBytes { buffer in
            var writer = WireWriter(buffer)
            try message.visit(&writer)
            return writer.offset
        }
        try expect(count > 0 && message.kind == kind, "\(Dialect.generation.name) writes no \(kind)")
    }
}

func checkTotemPackets() throws {
    try checkRoundTrip(OpenAIS2005.self)
    try checkRoundTrip(OpenAIS080.self)
    try checkRoundTrip(Corosync1.self)
    try checkRoundTrip(Corosync2.self)
    try checkRoundTrip(Corosync3.self)
    try expect(TotemGeneration.allCases.count == 5, "generations are \(TotemGeneration.allCases)")
}
