import EngineKit
import Foundation
import LaboratorySupport
import LinuxRuntime
import Testing
import WireFormat

@testable import GatewayProgram

@Suite struct SecureLinkTests {
    /// One end on the loopback interface, and its events.
    private final class End {
        let link: SecureLink
        private var seen: [SecureLink.Event] = []

        init(key: UInt8, connectingTo port: UInt16? = nil) throws {
            let endpoint = Endpoint(IPAddress(ipv4: 0x7F00_0001), port ?? 0)
            link = try SecureLink(
                .init(endpoint: endpoint, listens: port == nil, key: .init(repeating: key, count: 256)),
                timeout: .seconds(120)
            )
            try link.start()
        }

        deinit { link.stop() }

        var port: UInt16 {
            var (address, length) = (sockaddr_in(), socklen_t(MemoryLayout<sockaddr_in>.size))
            _ = withUnsafeMutableBytes(of: &address) {
                getsockname(link.listener.number, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), &length)
            }
            return UInt16(bigEndian: address.sin_port)
        }

        var events: [SecureLink.Event] {
            seen += link.takeEvents()
            return seen
        }

        var opened: Int { events.count { if case .opened = $0 { true } else { false } } }
        var hasFailed: Bool {
            events.contains { if case .failed(let reason) = $0 { reason.contains("TLS") } else { false } }
        }
        var received: [[UInt8]] { events.compactMap { if case .received(let bytes) = $0 { bytes } else { nil } } }
    }

    @Test func aPeerWithAnotherKeyGetsNothingAndDisturbsNothing() throws {
        let server = try End(key: 1)
        let client = try End(key: 1, connectingTo: server.port)
        try #require(waitUntil(within: 120) { server.opened == 1 && client.opened == 1 })
        let other = try End(key: 2, connectingTo: server.port)
        #expect(waitUntil(within: 120) { other.hasFailed && server.hasFailed })
        let bytes = (0..<1_000_000).map { UInt8(truncatingIfNeeded: $0 % 251) }
        server.link.send(bytes, on: 1)
        #expect(waitUntil(within: 120) { client.received.map(\.count).reduce(0, +) == bytes.count })
        let isIntact = client.received.flatMap { $0 } == bytes
        #expect(isIntact && server.opened == 1 && other.opened == 0 && other.received.isEmpty)
    }

    @Test func bytesForAClosedConnectionDoNotReachTheNextOne() throws {
        let server = try End(key: 1)
        let client = try End(key: 1, connectingTo: server.port)
        try #require(waitUntil(within: 120) { server.opened == 1 && client.opened == 1 })
        server.link.close(1)
        try #require(waitUntil(within: 120) { server.opened == 2 && client.opened == 2 })
        server.link.send([1], on: 1)
        server.link.send([2], on: 2)
        #expect(waitUntil(within: 120) { client.received == [[2]] })
    }
}
