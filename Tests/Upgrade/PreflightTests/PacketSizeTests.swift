import Configuration
import Testing
import TotemWire

@testable import Preflight

/// The `netmtu` that `convert` writes.
@Suite struct PacketSizeTests {
    private func netmtu(
        _ totem: String,
        isIPv6: Bool = false,
        rings: Int = 1,
        to transport: CorosyncConversion.Transport = .knet
    ) throws
        -> Int
    {
        let nodes: [String] = (1...2).map { node in
            let addresses: [String] = (0..<rings).map {
                "ring\($0)_addr: " + (isIPv6 ? "fd0\($0)::\(node)" : "10.\($0).0.\(node)")
            }
            return "nodeid: \(node)\nname: n\(node)\n" + addresses.joined(separator: "\n")
        }
        let text = OldConfiguration.text(totem: "transport: udpu\n\(totem)", nodes: nodes)
        let new = try CorosyncConversion(text, file: "old.conf", to: transport).text
        return try CorosyncConf(text: new, file: "new.conf").networkMTU
    }

    /// corosync 2 has room for 1270 bytes without encryption and 1202 with the default
    /// (docs/protocol/totem.md#packet-sizes). corosync 3 subtracts two headers of 45 bytes, and 32 bytes remain for
    /// what `sync` messages grow.
    @Test(arguments: [CorosyncConversion.Transport.knet, .udpu])
    func leavesTheRoomThatOldNodesHave(_ transport: CorosyncConversion.Transport) throws {
        let plain = try netmtu("secauth: off", to: transport)
        let encrypted = try netmtu("", to: transport)
        #expect(plain == 1328)
        #expect(encrypted == 1260)
    }

    @Test func followsTheOldFile() throws {
        #expect(try netmtu("secauth: off\nnetmtu: 9000") == 8828)
        #expect(try netmtu("secauth: off\nnetmtu: 1400") == 1228)
        #expect(try netmtu("secauth: off\nnetmtu: 600") == 576)
        #expect(try netmtu("secauth: off", isIPv6: true) == 1308)
        #expect(try netmtu("rrp_mode: passive", rings: 2) == 1160)
    }

    /// A full packet that is sent again in recovery, towards an old node and towards another relay.
    @Test(arguments: ["none", "3des", "aes128", "aes192", "aes256"], [false, true])
    func needsNoFragments(_ cipher: String, _ isIPv6: Bool) throws {
        let digests: [String: Int] = ["none": 0, "md5": 16, "sha1": 20, "sha256": 32, "sha384": 48, "sha512": 64]
        func encrypted(_ size: Int, block: Int) -> Int { 16 + (size / block + 1) * block }
        let headers = isIPv6 ? 48 : 28
        for (hash, digest) in digests {
            let size = try netmtu("crypto_cipher: \(cipher)\ncrypto_hash: \(hash)", isIPv6: isIPv6)
            let translated: Int = size - 90 + 198 + 32
            let body: Int = cipher == "none" ? translated : encrypted(translated, block: cipher == "3des" ? 8 : 16)
            let toOldNode: Int = headers + 4 + body + digest
            let toRelay: Int = headers + encrypted(14 + size, block: 16) + 64
            #expect(toOldNode <= 1500 && toRelay <= 1500, "\(hash): \(toOldNode) and \(toRelay) bytes")
        }
    }
}
