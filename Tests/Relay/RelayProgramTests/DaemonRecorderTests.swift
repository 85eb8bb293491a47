import ClusterTransport
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import TestSupport
import Testing
import TotemWire
import WireFormat

@testable import RelayProgram

@Suite struct DaemonRecorderTests {
    private static let secret = Array("passwd=canary".utf8)

    private func bytes(of message: some WireStructure) throws -> [UInt8] {
        var message = message
        var bytes = [UInt8](repeating: 0, count: 1024)
        let count = try bytes.withUnsafeMutableBytes { buffer in
            var writer = WireWriter(buffer, byteOrder: .little)
            try message.visit(&writer)
            return writer.offset
        }
        return Array(bytes[..<count])
    }

    @Test(arguments: [true, false]) func anEncryptedRingLeavesOnlyItsHeaders(keepsPayloads: Bool) throws {
        var mcast = Mcast<Corosync3>()
        mcast.header.type = TotemMessageKind.mcast.rawValue
        mcast.sequence = 0x5151_5151
        var token = OrfToken<Corosync3>()
        token.header.type = TotemMessageKind.token.rawValue
        token.sequence = 0x5252_5252
        let headers = try [bytes(of: mcast), bytes(of: token)]

        let folder = try TemporaryFolder()
        let logger = Logger(label: "test")
        let flight = FlightRecorder(directory: folder.path, name: "relay-daemon", logger: logger)
        let recorder = try DaemonRecorder(flight, keepsPayloads: keepsPayloads, logger: logger)
        let ends = [1, 2].map { Endpoint(IPAddress(ipv4: 0x0A00_0000 + $0), 5405) }
        // The last one is no Totem packet.
        for packet in [headers[0] + Self.secret, headers[1], Self.secret] {
            packet.withUnsafeBytes { recorder.add($0, from: ends[0], to: ends[1]) }
        }
        flight.record("request", at: .zero)
        while flight.isWriting { usleep(1000) }
        let file = try SmallFile.read(try #require(flight.latestFile))
        #expect((file.firstRange(of: Self.secret) != nil) == keepsPayloads)
        for header in headers { #expect(file.firstRange(of: header) != nil) }
    }
}
