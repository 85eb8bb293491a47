import Captures
import Testing
import WireFormat

@Suite struct PcapngWriterTests {
    let folder = TemporaryFolder()

    /// Packets of several interfaces and link types round-trip, with their interface names.
    @Test func writtenAndRead() throws {
        let (bytes, expected) = CaptureFileBuilder.everyBlock()
        folder.write(bytes, to: "x.pcapng")
        let source = try PacketReader(path: folder.file("x.pcapng"))
        do {
            let writer = try PcapngWriter(path: folder.file("y.pcapng"))
            while let packet = try source.next() {
                try writer.write(packet, from: packet.interface.map { source.interfaces[$0] })
            }
        }
        let copy = try PacketReader(path: folder.file("y.pcapng"))
        var (names, times, contents): ([String], [Int64], [[UInt8]]) = ([], [], [])
        while let packet = try copy.next() {
            names.append(copy.interfaces[try #require(packet.interface)].name)
            times.append(packet.time)
            contents.append(Array(packet.bytes))
        }
        #expect(contents == expected.map(\.bytes) && times == expected.map(\.time))
        #expect(Set(names) == ["eth0", "any", "tun0", ""])
    }
}
