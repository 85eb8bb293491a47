import Testing
import WireFormat

@testable import BridgeProgram

@Suite struct FirewallProbeTests {
    /// The example of RFC 1071, section 3.
    @Test func computesTheInternetChecksum() {
        #expect(RawPackets.checksum(of: [0x00, 0x01, 0xF2, 0x03, 0xF4, 0xF5, 0xF6, 0xF7]) == 0xFFFF - 0xDDF2)
    }

    /// The checksum for 10.0.193.162 would be 1.
    @Test(arguments: [(0x0A00_0002, 1), (0x0A00_C1A2, 2)] as [(UInt32, UInt8)])
    func theChecksumIsNeverRight(target: UInt32, checksum: UInt8) {
        let probe = FirewallProbe(source: IPAddress(ipv4: 0x0A00_0001), target: IPAddress(ipv4: target), port: 5405)
        #expect(probe.datagram == [0x15, 0x1D, 0x15, 0x1D, 0, 8, 0, checksum])
    }
}
