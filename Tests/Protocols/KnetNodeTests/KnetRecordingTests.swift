import Captures
import EngineKit
import KnetNode
import TestSupport
import Testing
import TotemSecurity
import TotemWire
import WireFormat

/// A host replaces each daemon in the captures, and receives the same packets.
@Suite struct KnetRecordingTests {
    private static let names = ["form", "cpg", "large", "loss", "stop", "aes256-sha256-form", "aes256-sha256-kill"]

    @Test(arguments: names)
    func messagesAreThoseThatTheDecoderFinds(_ name: String) throws {
        let datagrams = try TestSupport.datagrams(of: "corosync/3.1.7-knet-\(name).pcap").filter {
            $0.destination.port == 5405
        }
        var envelope: KnetEnvelope?
        if name.contains("aes") {
            let key = try SecurityKeyFile.load(path: TestSupport.path(of: "corosync/keys/authkey-256.bin")).key
            envelope = try KnetEnvelope(SecurityScheme(.knet, cipher: .aes256, hash: .sha256), key: key)
        }
        let addresses = try hosts(of: datagrams, envelope)
        #expect(addresses.count >= 3)
        for (host, address) in addresses {
            let peers = addresses.filter { $0.key != host }.map {
                KnetConfiguration.Peer(id: $0.key, links: [$0.value])
            }
            var node = try KnetNode(
                configuration: KnetConfiguration(
                    hostID: host,
                    peers: peers,
                    timers: KnetTimers(token: .seconds(1)),
                    security: envelope.map { KnetSecurity(active: $0) } ?? .none
                ),
                salts: RandomSource(seed: 1)
            )
            let heard = datagrams.filter { $0.destination == address }
            let received = try receive(heard, as: &node, envelope)
            let expected = try decode(heard, envelope)
            #expect(received == expected, "host \(host)")
            #expect(!received.isEmpty)
        }
    }

    private func plain(_ datagram: [UInt8], _ envelope: KnetEnvelope?) throws -> [UInt8] {
        guard let envelope else { return datagram }
        var room = [UInt8](repeating: 0, count: datagram.count)
        return try room.withUnsafeMutableBytes { room in
            try datagram.withUnsafeBytes { Array(try #require(envelope.open($0, to: room))) }
        }
    }

    /// The source endpoint of each host.
    private func hosts(of datagrams: [CapturedDatagram], _ envelope: KnetEnvelope?) throws -> [UInt16: Endpoint] {
        var hosts: [UInt16: Endpoint] = [:]
        for datagram in datagrams {
            let packet = try plain(datagram.payload, envelope)
            hosts[UInt16(packet[2]) << 8 | UInt16(packet[3])] = datagram.source
        }
        return hosts
    }

    /// What `node` receives after its peers have answered its pings.
    private func receive(_ datagrams: [CapturedDatagram], as node: inout KnetNode, _ envelope: KnetEnvelope?) throws
        -> [[UInt8]]
    {
        var effects = KnetNode.Output()
        node.beginAnew(at: .zero, into: &effects)
        var answers: [(Endpoint, [UInt8])] = []
        for case .transmit(let range, let destination) in effects.effects {
            var answer = try plain(effects.bytes(range), envelope)
            guard answer[1] == KnetPacketKind.ping.rawValue,
                let peer = node.status.first(where: { $0.endpoint == destination.endpoint })
            else {
                continue
            }
            answer[1] = KnetPacketKind.pong.rawValue
            answer[2] = UInt8(peer.host >> 8)
            answer[3] = UInt8(peer.host & 0xFF)
            var sealed: [UInt8] = []
            var random = RandomSource(seed: 2)
            try answer.withUnsafeBytes { try envelope?.seal($0, salt: EnvelopeSalt(using: &random), into: &sealed) }
            answers.append((destination.endpoint, envelope == nil ? answer : sealed))
        }
        effects.removeAll()
        var received: [[UInt8]] = []
        for (source, bytes) in answers + datagrams.map({ ($0.source, $0.payload) }) {
            bytes.withUnsafeBytes { node.receive($0, from: source, arrival: Arrival(), at: .zero, into: &effects) }
            for case .event(let event) in effects.effects {
                if case .received(let range, _) = event { received.append(effects.bytes(range)) }
                if case .refused(let refusal, _) = event { Issue.record("\(refusal)") }
            }
            effects.removeAll()
        }
        return received
    }

    /// The messages that the decoder finds in the same datagrams.
    private func decode(_ datagrams: [CapturedDatagram], _ envelope: KnetEnvelope?) throws -> [[UInt8]] {
        var defragmenter = KnetDefragmenter()
        var messages: [[UInt8]] = []
        for datagram in datagrams {
            let bytes = try plain(datagram.payload, envelope)
            let (source, destination) = (datagram.source.address, datagram.destination.address)
            try bytes.withUnsafeBytes { bytes in
                let packet = try KnetPacket(reading: bytes)
                if case .ping(let ping) = packet.body {
                    defragmenter.note(ping, from: packet.node, at: source, to: destination)
                }
                guard case .data(let data) = packet.body else { return }
                let payload = UnsafeRawBufferPointer(rebasing: bytes[data.payload.range])
                switch defragmenter.add(
                    data,
                    payload,
                    from: packet.node,
                    at: source,
                    to: destination,
                    mark: datagram.frame
                ) {
                case .whole: messages.append(Array(payload))
                case .complete: messages.append(defragmenter.message)
                default: break
                }
            }
        }
        return messages
    }
}
