import EngineKit
import KnetNode
import TotemWire
import WireFormat

/// Feeds two knet hosts with two links datagrams that claim to be from either host or from a non-member. Afterwards
/// they must communicate again once one of them restarts, which is needed because forged packets may have moved its
/// sequence numbers.
struct KnetNodeTarget: FuzzTarget {
    /// Each step has a byte for the sender, its link and the pause, and a datagram, or a message of a program.
    func run(_ input: UnsafeRawBufferPointer) {
        var choices = ChoiceReader(input)
        let pair = KnetPair(choices.choice(of: KnetLinkMode.allCases))
        for step in PacketRun(choices.rest).prefix(200) {
            var choices = ChoiceReader(step)
            let kind = choices.choice(256)
            if kind & 0x80 != 0 {
                pair.send(choices.rest, from: kind & 1)
            } else {
                let peer = KnetPair.endpoint(1 - kind & 1, link: kind >> 1 & 1)
                pair.give(
                    choices.rest,
                    to: kind & 1,
                    from: kind & 6 == 6 ? Endpoint(IPAddress(ipv4: 0x0A09_0001), 5405) : peer
                )
            }
            pair.run(kind & 0x10 == 0 ? .microseconds(100) : .milliseconds(300))
        }
        // Let links that forged pongs kept up time out, and links that were down recover.
        pair.run(.seconds(3))
        for host in 0...1 {
            pair.beginAnew(host)
            pair.run(.seconds(1))
            let message = (0..<5000).map { UInt8(truncatingIfNeeded: $0 &* 7 &+ host) }
            pair.received = []
            message.withUnsafeBytes { pair.send($0, from: host) }
            pair.run(.milliseconds(10))
            guard pair.received == [message] else {
                fatalError("host \(host) is not heard: \(pair.received.map(\.count)) bytes came")
            }
        }
    }
}

/// Two hosts on a network without faults, with a clock.
private final class KnetPair {
    private var hosts: [KnetNode] = []
    private var effects = KnetNode.Output()
    private var now = Instant(nanoseconds: 1_000_000_000)
    /// Datagrams in flight, which take 50 us.
    private var underWay: [(time: Instant, host: Int, source: Endpoint, bytes: [UInt8])] = []
    /// Messages that either has received.
    var received: [[UInt8]] = []

    static func endpoint(_ host: Int, link: Int) -> Endpoint {
        Endpoint(IPAddress(ipv4: 0x0A00_0001 + UInt32(link) << 16 + UInt32(host)), 5405 + UInt16(link))
    }

    init(_ mode: KnetLinkMode) {
        for host in 0...1 {
            var configuration = KnetConfiguration(
                hostID: UInt16(host + 1),
                peers: [
                    KnetConfiguration.Peer(
                        id: UInt16(2 - host),
                        links: (0...1).map { Self.endpoint(1 - host, link: $0) }
                    )
                ],
                timers: KnetTimers(token: .seconds(1))
            )
            configuration.linkMode = mode
            guard let node = try? KnetNode(configuration: configuration, salts: RandomSource(seed: 1)) else {
                fatalError("no host")
            }
            hosts.append(node)
        }
        run(.seconds(1))
    }

    func beginAnew(_ host: Int) {
        hosts[host].beginAnew(at: now, into: &effects)
        carryOut(host)
    }

    func send(_ message: UnsafeRawBufferPointer, from host: Int) {
        hosts[host].send(message, to: .all, at: now, into: &effects)
        carryOut(host)
    }

    func give(_ datagram: UnsafeRawBufferPointer, to host: Int, from source: Endpoint) {
        hosts[host].receive(datagram, from: source, arrival: Arrival(), at: now, into: &effects)
        carryOut(host)
    }

    /// Advances the clock.
    func run(_ span: Interval) {
        let end = now + span
        while let next = ([underWay.first?.time] + hosts.map(\.nextDeadline)).compactMap(\.self).min(), next <= end {
            now = max(now, next)
            while let first = underWay.first, first.time <= now {
                underWay.removeFirst()
                first.bytes.withUnsafeBytes { give($0, to: first.host, from: first.source) }
            }
            for host in hosts.indices {
                hosts[host].advance(to: now, into: &effects)
                carryOut(host)
            }
        }
        now = end
    }

    private func carryOut(_ host: Int) {
        for effect in effects.effects {
            switch effect {
            case .transmit(let packet, let destination):
                let bytes = effects.bytes(packet)
                guard bytes.count <= 1472 else {
                    fatalError("a datagram of \(bytes.count) bytes, where 1472 are possible")
                }
                underWay.append(
                    (now + .microseconds(50), 1 - host, Self.endpoint(host, link: Int(destination.link)), bytes)
                )
            case .event(.received(let message, _)): received.append(effects.bytes(message))
            case .event: break
            }
        }
        effects.removeAll()
    }
}
