import EngineKit
import RingRelay
import TotemWire
import WireFormat

/// Packets of a four-node ring during an upgrade, through a relay's translator and through a whole relay. The first
/// byte of each selects its source.
struct RelayTarget: FuzzTarget {
    private static let nodes = (1...4).map {
        RelayNode(id: UInt32($0), address: IPAddress(ipv4: 0x0A4D_0200 + UInt32($0)))
    }

    func run(_ input: UnsafeRawBufferPointer) {
        var translator = RingTranslator(Self.nodes)
        var configuration = RelayConfiguration(node: 4, nodes: Self.nodes, relayPort: 5408)
        configuration.links = 1
        var relay = RelayEngine(configuration)
        var effects = RelayEffects()
        var now = Instant(nanoseconds: 1_000_000_000)
        relay.start(at: now, into: &effects)
        for packet in PacketRun(input) {
            var choices = ChoiceReader(packet)
            let (way, sender) = (choices.choice(3), Self.nodes[choices.choice(3)])
            effects.removeAll()
            check(choices.rest, &translator)
            switch way {
            case 0: relay.receiveOld(choices.rest, from: Endpoint(sender.address, 5405), at: now, into: &effects)
            case 1:
                for path in [RelayPath.relayPort, .oldPort] {
                    relay.receiveFromRelay(choices.rest, from: sender.address, on: path, at: now, into: &effects)
                }
                relay.receiveProbe(choices.rest, from: sender.id, link: 0, at: now, into: &effects)
            default: relay.receiveFromDaemon(choices.rest, to: sender.id, at: now, into: &effects)
            }
            relay.finishTurn(at: now, into: &effects)
            now = now + .milliseconds(10)
            relay.advance(to: now, into: &effects)
            _ = relay.findings(at: now)
        }
    }

    /// A translated packet must be readable in the other dialect, and must translate back.
    private func check(_ packet: UnsafeRawBufferPointer, _ translator: inout RingTranslator) {
        var effects = RelayEffects()
        if let range = try? translator.upgrade(packet, into: &effects) {
            expectReadable(effects.bytes(range), as: Corosync3.self) { try translator.downgrade($0, into: &effects) }
        }
        if let range = try? translator.downgrade(packet, into: &effects) {
            expectReadable(effects.bytes(range), as: Corosync2.self) { try translator.upgrade($0, into: &effects) }
        }
    }

    private func expectReadable<Dialect: TotemDialect>(
        _ datagram: [UInt8],
        as dialect: Dialect.Type,
        _ back: (UnsafeRawBufferPointer) throws -> ByteRange?
    ) {
        datagram.withUnsafeBytes { bytes in
            guard (try? TotemPacket<Dialect>.identify(bytes)) != nil else {
                fatalError("no packet of \(Dialect.generation.name)")
            }
            do { _ = try back(bytes) } catch { fatalError("no way back from \(Dialect.generation.name): \(error)") }
        }
    }
}
