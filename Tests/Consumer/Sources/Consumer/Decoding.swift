import Captures
import Dissection
import Foundation
import TotemSecurity
import WireFormat

private let source = Endpoint(IPAddress(ipv4: 0x0A00_0001), 5405)
private let destination = Endpoint(IPAddress(ipv4: 0x0A00_0002), 5405)

func checkEnvelope() throws {
    let key = SecurityKey(name: "authkey", bytes: (0..<128).map { UInt8($0) })
    let scheme = SecurityScheme(.corosync23, cipher: .aes256, hash: .sha256)
    // An opener accepts plaintext only if it begins like a Totem packet.
    let plaintext: [UInt8] = [0, 0, 0x22, 0xFF, 2, 0, 0, 0] + (0..<100)
    var generator = SystemRandomNumberGenerator()
    var packet: [UInt8] = []
    let sealer = try EnvelopeSealer(scheme, key: key)
    try plaintext.withUnsafeBytes { try sealer.seal($0, salt: EnvelopeSalt(using: &generator), into: &packet) }
    try expect(packet.count == sealer.sealedSize(plaintext.count), "it has \(packet.count) bytes")
    var opener = SecurityOpener(keys: [key])
    try packet.withUnsafeBytes { bytes in
        guard case .opened(let content) = opener.open(bytes, from: source, to: destination, wholeCount: nil) else {
            throw Failure(description: "it cannot be opened again")
        }
        try expect(
            content.isAuthentic && Array(content.plaintext) == plaintext && content.scheme == scheme,
            "it holds something else"
        )
    }
}

func checkCapture() throws {
    let path = FileManager.default.temporaryDirectory.appendingPathComponent("consumer-\(UUID().uuidString).pcap").path
    defer { try? FileManager.default.removeItem(atPath: path) }
    do {
        let writer = try CaptureWriter(path: path)
        let from = Endpoint(IPAddress(ipv4: 0x0A00_0003), 6809)
        try hello.withUnsafeBytes {
            try writer.write($0, from: from, to: Endpoint(IPAddress(ipv4: 0x0A00_00FF), 6809), time: 1_000_000_000)
        }
    }
    try expect(try CaptureFile.datagrams(atPath: path).map(\.payload) == [hello], "the file holds something else")

    let reader = try PacketReader(path: path)
    var dissector = PacketDissector(source: reader)
    let dissection = Dissection()
    let catalogue = FieldCatalogue()
    var filter = try DisplayFilter("cman.generation == 9", catalogue: catalogue)
    dissector.selection = FieldSelection(filter.references)
    var text = TextBuffer()
    var json = NDJSONRenderer()
    while let packet = try reader.next() {
        dissector.dissect(packet, into: dissection)
        try expect(
            dissection.dialect?.generation == nil && filter.admits(dissection),
            "the filter refuses a \(dissection.message)"
        )
        TextRenderer().append(dissection, to: &text)
        json.append(dissection, to: &text)
    }
    let lines = String(decoding: text.bytes, as: UTF8.self).split(separator: "\n")
    try expect(lines.count == 2 && lines[0].contains("hello  members 3 generation 9"), "it says \(lines)")
    do {
        _ = try DisplayFilter("nonsense == 1", catalogue: catalogue)
        throw Failure(description: "a filter with nonsense is taken")
    } catch let error as FilterError {
        try expect(error.localizedDescription != "", "an error without words")
    }
}
