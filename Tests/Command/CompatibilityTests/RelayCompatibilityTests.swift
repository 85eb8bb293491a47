import ClusterTransport
import Configuration
import EngineKit
import Foundation
import LinuxRuntime
import RelayConfiguration
import StatusAPI
import TestSupport
import Testing
import TotemSecurity
import WireFormat

@testable import RingRelay

/// Relays of different versions work in one cluster, and `ringbridge status` works with a relay of another version.
@Suite(.slow, Lanes(2)) struct RelayCompatibilityTests {
    /// The released three-node cluster on the loopback interface, with ports of its own. Greetings cover the addresses,
    /// but not the ports.
    private struct Cluster {
        let folder: TemporaryFolder
        let site: LoopbackSite
        let settings: RelaySettings
        private let release: Release
        private let protection: String
        private let envelope: KnetEnvelope?

        /// `protection` is `plain` or `sealed`.
        init(_ release: Release, _ protection: String) throws {
            folder = try TemporaryFolder()
            site = try LoopbackSite()
            try release.copy("configuration", to: "\(folder.path)/configuration")
            let old = try release.text(of: "relay/old.conf").replacing("5405", with: "\(site.totemPort)")
            // The relay also takes the port above the new one, so neighbouring sites must be two apart.
            let new = try release.text(of: "relay/\(protection).conf").replacing(
                "5406",
                with: "\(site.legacyPort * 2 - 30_000)"
            )
            .replacing("keyfile: ", with: "keyfile: \(folder.path)/")
            settings = try RelaySettings(old: try folder.write("old.conf", old), new: try folder.write("new.conf", new))
            self.release = release
            self.protection = protection
            envelope = try settings.newSecurity.map { try KnetEnvelope($0.scheme, key: $0.key) }
        }

        /// What the released relay of `node` sent.
        func released(_ name: String, from node: Int) throws -> [UInt8] {
            let datagrams = try release.rows(of: "relay/datagrams.txt").filter { $0[0] == protection }
            let row = try #require(datagrams.first { $0[1] == "\(node)" && $0[2] == name })
            return try bytes(hexadecimal: row[3])
        }

        /// The plain text of a datagram between relays.
        func open(_ datagram: [UInt8]) throws -> [UInt8] {
            guard let envelope else { return datagram }
            var room = [UInt8](repeating: 0, count: 65_536)
            let plain = room.withUnsafeMutableBytes { room in
                datagram.withUnsafeBytes { envelope.open($0, to: room).map { Array($0) } }
            }
            return try #require(plain, "the key does not authenticate the datagram")
        }

        func relayEndpoint(of node: Int) -> Endpoint { Endpoint(settings.nodes[node - 1].address, settings.relayPort) }

        func startRelay(of node: Int) throws -> ChildProcess {
            let relay = try Program.start(
                ["relay", "--old", "old.conf", "--new", "new.conf", "--node", "node\(node)"],
                in: folder.path
            )
            try Program.wait(for: "the relay's status", in: folder.path) { status != nil }
            return relay
        }

        /// The answer of the running relay.
        var status: JSONValue? {
            (try? StatusEndpoint.ask("\(folder.path)/relay.sock")).flatMap {
                try? JSONValue(String(decoding: $0, as: UTF8.self))
            }
        }
    }

    private static let protections = ["plain", "sealed"]
    private static let recorded = Release.having("relay/datagrams.txt")

    @Test(arguments: recorded, protections)
    func greetingsKeepTheirBytes(_ release: Release, _ protection: String) throws {
        let cluster = try Cluster(release, protection)
        let meanings: [(name: String, progress: RelayProgress, oldForm: RingForm?)] = [
            ("mixed", .mixed, nil), ("complete", .complete, nil), ("aside", .aside, nil),
            ("old-form", .mixed, .addressed),
        ]
        for meaning in meanings {
            let released = try cluster.open(try cluster.released(meaning.name, from: 2))
            var greeting = try released.withUnsafeBytes { try RelayGreeting(reading: $0) }
            #expect(
                greeting.node == 2 && greeting.progress == meaning.progress && greeting.oldForm == meaning.oldForm,
                "\(meaning.name)"
            )
            var effects = RelayEffects()
            let range = try effects.keep(&greeting)
            // Released relays ignore what follows their last field.
            #expect(effects.withBytes(range) { Array($0.prefix(released.count)) } == released, "\(meaning.name)")
        }
    }

    @Test(arguments: recorded, protections)
    func aRelayAndAReleasedOneRecogniseEachOther(_ release: Release, _ protection: String) throws {
        let cluster = try Cluster(release, protection)
        let peer = try DatagramSocket(bindingTo: cluster.relayEndpoint(of: 2), role: .node)
        let relay = try cluster.startRelay(of: 3)
        defer { relay.send(signal: SIGKILL) }
        let (greeting, expected) = (
            try cluster.released("mixed", from: 2), try cluster.open(try cluster.released("mixed", from: 3))
        )
        var hasGreeted = false
        try Program.wait(for: "greetings in both directions", in: cluster.folder.path) {
            send(greeting, from: peer, to: cluster.relayEndpoint(of: 3))
            for datagram in receive(peer) where try cluster.open(datagram).starts(with: expected) { hasGreeted = true }
            guard case .list(let nodes) = cluster.status?["nodes"] else { return false }
            return hasGreeted && nodes[1]["standing"] == .text("upgraded")
        }
    }

    /// Between relays a packet of the ring is what corosync 3 sent, in the same envelope as a greeting.
    @Test(arguments: recorded) func packetsOfTheRingAreForwardedUnchanged(_ release: Release) throws {
        let cluster = try Cluster(release, "plain")
        let packet = try cluster.released("forwarded", from: 2)
        let sealed = try Cluster(release, "sealed")
        // Magic, version and type: the rest differs between two recordings.
        #expect(try sealed.open(try sealed.released("forwarded", from: 2)).prefix(4) == packet.prefix(4))

        let peer = try DatagramSocket(bindingTo: cluster.relayEndpoint(of: 2), role: .node)
        let relay = try cluster.startRelay(of: 3)
        defer { relay.send(signal: SIGKILL) }
        let daemon = try DatagramSocket(
            bindingTo: Endpoint(cluster.settings.nodes[2].address, cluster.settings.newPort),
            role: .node
        )
        let greeting = try cluster.released("mixed", from: 2)
        try Program.wait(for: "the released relay's packet at the daemon", in: cluster.folder.path) {
            for datagram in [greeting, packet] { send(datagram, from: peer, to: cluster.relayEndpoint(of: 3)) }
            return receive(daemon).contains(packet)
        }
        try Program.wait(for: "the daemon's packet at the released relay", in: cluster.folder.path) {
            send(greeting, from: peer, to: cluster.relayEndpoint(of: 3))
            send(packet, from: daemon, to: Endpoint(cluster.settings.nodes[1].address, cluster.settings.newPort))
            return receive(peer).contains(packet)
        }
    }

    /// A released `status` needs every key that is always there, and a released guard needs `relay.beat`.
    @Test(arguments: Release.having("relay")) func aRunningRelayServesReleasedPrograms(_ release: Release) throws {
        let cluster = try Cluster(release, "plain")
        let relay = try cluster.startRelay(of: 3)
        let released = try JSONValue(try release.text(of: "outputs/relay-status-alone.json"))
        #expect(try #require(cluster.status).missingKeys(of: released) == [])
        let heartbeat = try Heartbeat(path: "\(cluster.folder.path)/relay.beat")
        try Program.wait(for: "a heartbeat", in: cluster.folder.path) { heartbeat.watchdogTimeout != nil }
        #expect(MonotonicClock.now() - heartbeat.lastBeat < .seconds(40))

        relay.send(signal: SIGTERM)
        try Program.wait(for: "the relay's exit", in: cluster.folder.path) { relay.exitStatus() != nil }
        #expect(relay.exitStatus() == 0 && heartbeat.watchdogTimeout == nil)
    }

    @Test(arguments: Release.having("relay")) func statusUnderstandsAReleasedRelay(_ release: Release) throws {
        let name = "outputs/relay-status.json"
        for hasGuard in [true, false] {
            let folder = try TemporaryFolder()
            try Program.installCorosyncTools(in: folder)
            let endpoint = try release.serveStatus(
                name,
                at: "\(folder.path)/relay.sock",
                changes: ["hasGuard": hasGuard]
            )
            defer { withExtendedLifetime(endpoint) {} }
            let result = try Program.run(["status", "--socket", "relay.sock", "--json"], in: folder.path)
            let status = try JSONValue(result.output)
            #expect(result.status == (status["problems"] == .list([]) ? 0 : 1) && (hasGuard || result.status == 1))
            // On a busy machine the tools may be too slow, which is reported as unknown.
            guard status["observed"]?["corosync"]?["state"] == .text("running") else { continue }
            #expect(status["next"]?["action"] == .text(hasGuard ? "upgrade" : "fix"))
            if !hasGuard { #expect(status.missingKeys(of: try JSONValue(try release.text(of: name))) == []) }
        }
    }

    private func send(_ datagram: [UInt8], from socket: DatagramSocket, to target: Endpoint) {
        var batch = SendBatch()
        _ = datagram.withUnsafeBytes { batch.add($0, to: target, through: socket) }
        batch.flush(through: socket)
    }

    private func receive(_ socket: DatagramSocket) -> [[UInt8]] {
        var batch = ReceiveBatch()
        var datagrams: [[UInt8]] = []
        while batch.receive(from: socket) > 0 {
            for index in 0..<batch.count { datagrams.append(Array(batch.bytes(index))) }
        }
        return datagrams
    }
}
