import EngineKit
import KnetNode
import TestSupport
import Testing
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat

@testable import Configuration

/// The knet settings that `ringbridge node` reads.
@Suite struct KnetConfigurationTests {
    private static func totem(_ text: String, name: String? = "co2") throws -> NodeConfiguration.Totem {
        let folder = try TemporaryFolder()
        let path = try folder.write("file", text)
        guard case .totem(let totem) = try NodeConfiguration(contentsOf: path, name: name).side else {
            throw NodeConfigurationTests.UnexpectedSide()
        }
        return totem
    }

    @Test func takesTheRecordedFile() throws {
        let text = try CorosyncConfTests.recorded("3.1.7-knet")
        let totem = try Self.totem(text)
        let knet = try #require(totem.knet)
        // A token of 1000 ms, and 650 ms for the third node.
        #expect(knet.timers == KnetTimers(token: .milliseconds(1650)))
        #expect(knet.timers.pingTimeout == .milliseconds(825))
        #expect(knet.mtu == nil)
        #expect(totem.security == nil)
        #expect(totem.networks.map(\.port) == [5405])
        // knet is the default transport.
        #expect(try Self.totem(text.replacing("transport: knet", with: "")).knet != nil)
    }

    @Test func readsWhatOnlyKnetHas() throws {
        let text = try CorosyncConfTests.recorded("3.1.7-knet").replacing(
            "token: 1000",
            with: """
                token: 1000
                knet_pmtud_interval: 5
                knet_mtu: 1400
                interface {
                    linknumber: 0
                    knet_pong_count: 3
                    knet_ping_interval: 100
                    mcastport: 5415
                }
                """
        )
        let totem = try Self.totem(text)
        let knet = try #require(totem.knet)
        #expect(knet.timers.pingTimeout == .milliseconds(550))
        #expect(knet.timers.pingInterval == .milliseconds(100))
        #expect(knet.timers.pongCount == 3)
        #expect(knet.timers.pathMTUInterval == .seconds(5))
        #expect(knet.mtu == 1400 && !knet.isCompressed)
        for model in ["zlib", "zstd"] {
            let compressed = text.replacing("knet_mtu: 1400", with: "knet_compression_model: \(model)")
            #expect(try Self.totem(compressed).knet?.isCompressed == true)
        }
        #expect(totem.networks.map(\.port) == [5415])
    }

    @Test func readsKeyAndCipher() throws {
        let key = TestSupport.path(of: "corosync/keys/authkey-256.bin")
        let text = try CorosyncConfTests.recorded("3.1.7-knet-aes256-sha256").replacing(
            "token: 1000",
            with: "keyfile: \(key)"
        )
        let security = try #require(try Self.totem(text).security)
        #expect(security.scheme == SecurityScheme(.knet, cipher: .aes256, hash: .sha256))
        #expect(security.key.bytes.count == 256)
        let short = text.replacing("crypto_cipher: aes256", with: "secauth: on").replacing(
            "crypto_hash: sha256",
            with: ""
        )
        #expect(try Self.totem(short).security == security)
    }

    @Test func readsAMemberWithoutDaemonsFiles() throws {
        let text = """
            protocol: corosync
            cluster: alpha
            id: 2
            transport: knet
            nodes:
              - { id: 1, address: 127.9.1.1 }
              - { id: 2, address: 127.9.1.2 }
            timers: { token: 400 }
            security: { keyFile: \(TestSupport.path(of: "corosync/keys/authkey-256.bin")), hash: sha512 }
            """
        let totem = try Self.totem(text, name: nil)
        #expect(totem.knet?.timers == KnetTimers(token: .milliseconds(400)))
        #expect(totem.security?.scheme == SecurityScheme(.knet, cipher: .aes256, hash: .sha512))
        let large = #expect(throws: ConfigurationError.self) {
            try Self.totem(text.replacing("id: 1,", with: "id: 65536,"), name: nil)
        }
        #expect(large?.problem.contains("65536") == true)
        let old = #expect(throws: ConfigurationError.self) { try Self.totem("dialect: corosync-2\n" + text, name: nil) }
        #expect(old?.remedy == "write udpu, udp or broadcast")
    }

    @Test func readsSeveralLinks() throws {
        let text = try CorosyncConfTests.recorded("3.1.7-knet").replacing(
            "token: 1000",
            with: """
                token: 1000
                link_mode: rr
                knet_pmtud_interval: 5
                interface {
                    linknumber: 1
                    knet_link_priority: 7
                    knet_ping_timeout: 300
                }
                interface {
                    linknumber: 2
                    mcastport: 6000
                }
                interface {
                    linknumber: 3
                }
                """
        )
        let links = (1...3).reduce(text) { text, node in
            let first = "ring0_addr: 10.77.2.\(node)"
            return text.replacing(first, with: "\(first)\nring1_addr: fd78::\(node)\nring2_addr: 10.79.2.\(node)")
        }
        let totem = try Self.totem(links)
        let knet = try #require(totem.knet)
        #expect(totem.networks.map(\.port) == [5405, 5406, 6000])
        #expect(totem.peers.first?.addresses.map(\.description) == ["10.77.2.1", "fd78::1", "10.79.2.1"])
        #expect(knet.linkMode == .roundRobin)
        #expect(knet.links.map(\.priority) == [1, 7, 1])
        #expect(knet.links.map(\.timers.pingTimeout) == [.milliseconds(825), .milliseconds(300), .milliseconds(825)])
        #expect(knet.links.allSatisfy { $0.timers.pathMTUInterval == .seconds(5) })
        let missing = #expect(throws: ConfigurationError.self) {
            try Self.totem(links.replacing("ring1_addr: fd78::2", with: ""))
        }
        #expect(missing?.problem == "this node has ring2_addr but no ring1_addr")
        let repeated = #expect(throws: ConfigurationError.self) {
            try Self.totem(links.replacing("fd78::2", with: "fd78::1"))
        }
        #expect(repeated?.problem.hasPrefix("ring1_addr: fd78::1 is used twice") == true)
    }

    @Test func readsEverySetOfLinksAndJoinsOnlyThoseWithoutGaps() throws {
        for mask in 1..<256 {
            let links = (0..<8).filter { mask >> $0 & 1 == 1 }
            let last = try #require(links.last)
            let nodes = (1...3).map { id in
                "node {\nname: n\(id)\nnodeid: \(id)\n\(links.map { "ring\($0)_addr: 10.0.\($0).\(id)\n" }.joined())}\n"
            }
            let interface = "interface {\nlinknumber: \(last)\nknet_link_priority: 9\n}"
            let text = "totem {\nversion: 2\n\(interface)\n}\nnodelist {\n\(nodes.joined())}\n"
            let conf = try CorosyncConf(tolerating: text, file: "c", generation: .corosync3, knownIDs: [:])
            #expect(conf.linkNumbers == links && conf.unread.isEmpty && conf.refusals.isEmpty && conf.warnings.isEmpty)
            #expect(conf.nodes.map(\.addresses) == (1...3).map { id in links.map { "10.0.\($0).\(id)" } })
            #expect(conf.networks.map { Int($0.port) } == links.map { 5405 + $0 })
            #expect(conf.knet?.links.map(\.priority) == links.map { $0 == last ? 9 : 1 })
            #expect(conf.timers.token == .milliseconds(links[0] == 0 ? 3650 : 3000))
            #expect(conf.faults.map { $0.problem.contains("without gaps") } == (last < links.count ? [] : [true]))
        }
    }

    @Test func readsSeveralLinksWithoutDaemonsFiles() throws {
        let text = """
            protocol: corosync
            cluster: alpha
            id: 2
            transport: knet
            linkMode: active
            port: 6000
            nodes:
              - { id: 1, addresses: [127.9.1.1, 127.9.2.1, 127.9.3.1] }
              - { id: 2, addresses: [127.9.1.2, 127.9.2.2, 127.9.3.2] }
            """
        let totem = try Self.totem(text, name: nil)
        #expect(totem.networks.map(\.port) == [6000, 6001, 6002])
        #expect(totem.knet?.links.count == 3 && totem.knet?.linkMode == .active)
        let both = text.replacing(
            "addresses: [127.9.1.1, 127.9.2.1, 127.9.3.1]",
            with: "addresses: [127.9.1.1], address: 127.9.1.1"
        )
        #expect(
            #expect(throws: ConfigurationError.self) { try Self.totem(both, name: nil) }?.problem
                == "address cannot be combined with addresses"
        )
        let fewer = text.replacing(", 127.9.3.2", with: "")
        #expect(
            #expect(throws: ConfigurationError.self) { try Self.totem(fewer, name: nil) }?.problem.contains(
                "2 addresses"
            ) == true
        )
        let udpu = text.replacing("transport: knet", with: "transport: udpu")
        #expect(
            #expect(throws: ConfigurationError.self) { try Self.totem(udpu, name: nil) }?.remedy
                == "remove it, or use transport: knet"
        )
    }

    static let faults: [(old: String, new: String, part: String)] = [
        ("token: 1000", "knet_compression_model: lz4", "lz4"),
        ("token: 1000", "interface {\nknet_transport: sctp\n}", "sctp"),
        ("token: 1000", "interface {\nlinknumber: 8\n}", "linknumber: 8"),
        ("token: 1000", "link_mode: fastest", "fastest"),
        ("ring0_addr: 10.77.2.1", "ring0_addr: 10.77.2.1\nring1_addr: 10.78.2.1", "addresses, but there are 2 "),
        ("nodeid: 1", "nodeid: 70000", "70000"),
        ("crypto_hash: none", "crypto_hash: crc", "crc"),
    ]

    @Test(arguments: faults) func refusesWhatIsNotSpoken(_ fault: (old: String, new: String, part: String)) throws {
        let text = try CorosyncConfTests.recorded("3.1.7-knet")
        #expect(text.contains(fault.old))
        let error = #expect(throws: ConfigurationError.self) {
            try Self.totem(text.replacing(fault.old, with: fault.new))
        }
        #expect(error?.problem.contains(fault.part) == true, "\(error.map(String.init(describing:)) ?? "")")
    }
}
