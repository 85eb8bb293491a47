import EngineKit
import KnetNode
import Testing
import TotemSecurity
import TotemWire
import WireFormat

@Suite struct KnetSecurityTests {
    /// libknet's values for 1500 bytes, from `calc_max_data_outlen`.
    @Test(arguments: [
        (SecurityCipher.aes256, SecurityHash.sha256, 1397), (.aes128, .sha1, 1397), (.aes256, .sha512, 1365),
        (.none, .sha256, 1414),
    ])
    func packetsAreSealed(_ cipher: SecurityCipher, _ hash: SecurityHash, _ size: Int) throws {
        let network = try KnetNetwork(2, security: KnetSecurity(active: security(cipher, hash)))
        network.startAll()
        network.run(.seconds(1))
        #expect(network.hosts[1]?.status.first?.packetSize == size)
        for length in KnetMessageTests.lengths { #expect(network.send(message(length), from: 1)) }
        network.run(.milliseconds(1))
        #expect(network.deliveries[2]?.map(\.bytes) == KnetMessageTests.lengths.map { message($0) })
        #expect(network.sent.allSatisfy { $0.bytes.count <= 1472 })
        var opener = SecurityOpener(keys: [SecurityKey(name: "k", bytes: message(256, 1))])
        for datagram in network.sent.suffix(100) {
            datagram.bytes.withUnsafeBytes { bytes in
                guard
                    case .opened(let content) = opener.open(
                        bytes,
                        from: KnetNetwork.endpoint(1),
                        to: datagram.destination
                    )
                else {
                    Issue.record("the decoder does not open it")
                    return
                }
                #expect((try? KnetPacket(reading: content.plaintext)) != nil)
            }
        }
    }

    @Test func strangersAreRefused() throws {
        let network = try KnetNetwork(2, security: KnetSecurity(active: security(.aes256, .sha256)))
        try network.add(
            KnetNetwork.configuration(2, of: 2, security: KnetSecurity(active: security(.aes256, .sha256, key: 2)))
        )
        network.startAll()
        network.run(.seconds(1))
        #expect(network.changes.isEmpty)
        #expect(!network.refusals.isEmpty && network.refusals.allSatisfy { $0 == .unconfirmed })
        try network.add(KnetNetwork.configuration(2, of: 2))
        network.refusals = []
        network.start(2)
        network.run(.seconds(1))
        #expect(network.changes.isEmpty)
        #expect(network.refusals.contains(.unconfirmed))
    }

    /// corosync's key change in a running cluster: all nodes first accept both keys, and then send with the new one.
    @Test func twoConfigurationsAreAccepted() throws {
        let (old, new) = (try security(.aes128, .sha1), try security(.aes256, .sha256, key: 2))
        let network = try KnetNetwork(2, security: KnetSecurity(active: old, alternative: new))
        try network.add(KnetNetwork.configuration(2, of: 2, security: KnetSecurity(active: new, alternative: old)))
        network.startAll()
        network.run(.seconds(1))
        #expect(network.send([1], from: 1))
        #expect(network.send([2], from: 2))
        network.run(.milliseconds(1))
        #expect(network.deliveries[2]?.map(\.bytes) == [[1]])
        #expect(network.deliveries[1]?.map(\.bytes) == [[2]])
        #expect(network.refusals.isEmpty)
    }
}
