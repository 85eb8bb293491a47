import Testing
import WireFormat

@testable import Captures

@Suite struct DatagramCopyTests {
    @Test(arguments: [LinkType.ethernet, .linuxCooked, .linuxCooked2, .loopback, .rawIP], ["10.0.0.1", "fd00::1"])
    func aCopyDiffersOnlyInItsPayload(_ linkType: LinkType, _ host: String) throws {
        let address = try #require(IPAddress(host))
        let type: [UInt8] = address.family == .ipv4 ? [8, 0] : [0x86, 0xDD]
        func filler(_ count: Int) -> [UInt8] { Array(repeating: 7, count: count) }
        let link: [UInt8] =
            switch linkType {
            case .ethernet: filler(12) + [0x81, 0, 0, 5] + type
            case .linuxCooked: filler(14) + type
            case .linuxCooked2: type + filler(18)
            case .loopback: [address.family == .ipv4 ? 2 : 24, 0, 0, 0]
            default: []
            }
        func frame(of payload: [UInt8]) -> [UInt8] {
            var frame = DatagramFrame()
            let (source, destination) = (Endpoint(address, 5404), Endpoint(address, 5405))
            _ = payload.withUnsafeBytes { frame.make($0, from: source, to: destination, on: .rawIP) }
            return link + frame.bytes
        }
        var copier = DatagramFrame()
        var decapsulator = Decapsulator()
        frame(of: filler(40)).withUnsafeBytes {
            let packet = CapturedPacket(frame: 1, time: 0, linkType: linkType, originalLength: $0.count, bytes: $0)
            for count in 0..<40 as Range<UInt8> {
                let payload = Array(0..<count)
                var copy: [UInt8] = []
                copier.withCopy(of: packet, decapsulator.decapsulate(packet), payload: payload, missing: 0) {
                    copy = Array($0.bytes)
                }
                #expect(copy == frame(of: payload))
            }
        }
    }
}
