import EngineKit
import KnetNode
import TotemSecurity
import TotemWire
import WireFormat

/// Hosts on one network in memory, with a clock.
final class KnetNetwork {
    /// A message that a host received.
    struct Delivery: Equatable {
        var from: UInt16
        var bytes: [UInt8]
    }

    /// A datagram on its way.
    struct Datagram {
        var source: UInt16
        var link: Int
        var destination: Endpoint
        var bytes: [UInt8]
        var arrival: Instant
    }

    static let latency = Interval.microseconds(100)
    static let timers = KnetTimers(token: .seconds(1))

    private(set) var hosts: [UInt16: KnetNode] = [:]
    private(set) var now = Instant.zero
    /// What each host received.
    var deliveries: [UInt16: [Delivery]] = [:]
    /// The links that went up (true) and down, in order, by the reporting host.
    var changes: [UInt16: [Bool]] = [:]
    var refusals: [KnetRefusal] = []
    /// The compression methods of messages that were delivered still compressed.
    var compressed: [KnetCompression] = []
    /// The largest IP packet that the network of each link carries.
    var mtus = Array(repeating: 1500, count: KnetConfiguration.linkLimit)
    /// The number of copies of a datagram to deliver, each later than the one before; 0 if it is lost.
    var fate: (Datagram) -> Int = { _ in 1 }
    /// Everything that was sent.
    var sent: [Datagram] = []

    private var underWay: [Datagram] = []
    private var effects = KnetNode.Output()

    /// A host's end of `link`.
    static func endpoint(_ host: UInt16, link: Int = 0) -> Endpoint {
        Endpoint(IPAddress(ipv4: 0x0A00_0000 + UInt32(link) << 16 + UInt32(host)), 5405 + UInt16(link))
    }

    /// The configuration of `host` in a network of `count` hosts.
    static func configuration(
        _ host: UInt16,
        of count: UInt16,
        links: Int = 1,
        _ mode: KnetLinkMode = .passive,
        security: KnetSecurity = .none
    ) -> KnetConfiguration {
        let peers = (1...count).filter { $0 != host }.map { peer in
            KnetConfiguration.Peer(id: peer, links: (0..<links).map { endpoint(peer, link: $0) })
        }
        var result = KnetConfiguration(hostID: host, peers: peers, timers: timers, security: security)
        result.linkMode = mode
        return result
    }

    /// `count` hosts that have not started.
    init(_ count: UInt16, links: Int = 1, _ mode: KnetLinkMode = .passive, security: KnetSecurity = .none) throws {
        for host in 1...count { try add(Self.configuration(host, of: count, links: links, mode, security: security)) }
    }

    /// Adds a host, replacing any with the same id. The host is not started.
    func add(_ configuration: KnetConfiguration) throws {
        hosts[configuration.hostID] = try KnetNode(
            configuration: configuration,
            salts: RandomSource(seed: UInt64(configuration.hostID))
        )
    }

    func remove(_ host: UInt16) { hosts[host] = nil }

    func start(_ host: UInt16) { with(host) { $0.beginAnew(at: $1, into: &$2) } }

    func resume(_ host: UInt16) { with(host) { $0.resume(at: $1, into: &$2) } }

    func hastenLinks(of host: UInt16) { hosts[host]?.hastenLinks(at: now) }

    func pingAhead(_ host: UInt16, by span: Interval) {
        with(host) { $0.pingAhead(until: $1 + span, at: $1, into: &$2) }
    }

    func startAll() {
        for host in hosts.keys.sorted() { start(host) }
    }

    @discardableResult
    func send(_ message: [UInt8], from host: UInt16, to target: KnetTarget = .all) -> Bool {
        var isSent = false
        with(host) { node, now, effects in
            isSent = message.withUnsafeBytes { node.send($0, to: target, at: now, into: &effects) }
        }
        return isSent
    }

    /// `host` has other peers, or other links to them.
    func setPeers(_ peers: [KnetConfiguration.Peer], of host: UInt16) throws { try hosts[host]?.setPeers(peers) }

    /// The interfaces of `link` at `host` have another MTU.
    func setInterfaceMTU(_ mtu: Int, of host: UInt16, link: Int = 0) throws {
        var failure: KnetConfiguration.Failure?
        with(host) { node, now, effects in
            do throws(KnetConfiguration.Failure) {
                try node.setInterfaceMTU(mtu, ofLink: link, at: now, into: &effects)
            } catch {
                failure = error
            }
        }
        if let failure { throw failure }
    }

    /// Delivers a datagram to `host` immediately.
    func give(_ bytes: [UInt8], to host: UInt16, from source: Endpoint) {
        with(host) { node, now, effects in
            bytes.withUnsafeBytes { node.receive($0, from: source, arrival: Arrival(), at: now, into: &effects) }
        }
    }

    func run(_ span: Interval) {
        let end = now + span
        while true {
            let arrival = underWay.map(\.arrival).min()
            let deadline = hosts.keys.compactMap { hosts[$0]?.nextDeadline }.min()
            guard let next = [arrival, deadline].compactMap(\.self).min(), next <= end else { break }
            now = max(now, next)
            let due = underWay.filter { $0.arrival <= now }
            underWay.removeAll { $0.arrival <= now }
            for datagram in due {
                let host = UInt16(truncatingIfNeeded: datagram.destination.address.ipv4Number ?? 0)
                if hosts[host] != nil {
                    give(datagram.bytes, to: host, from: Self.endpoint(datagram.source, link: datagram.link))
                }
            }
            for host in hosts.keys.sorted() { with(host) { $0.advance(to: $1, into: &$2) } }
        }
        now = end
    }

    private func with(_ host: UInt16, _ body: (inout KnetNode, Instant, inout KnetNode.Output) -> Void) {
        guard var node = hosts.removeValue(forKey: host) else { return }
        body(&node, now, &effects)
        hosts[host] = node
        for effect in effects.effects {
            switch effect {
            case .transmit(let range, let destination): transmit(effects.bytes(range), from: host, to: destination)
            case .event(let event): note(event, of: host)
            }
        }
        effects.removeAll()
    }

    private func transmit(_ bytes: [UInt8], from host: UInt16, to destination: KnetDestination) {
        let link = Int(destination.link)
        let datagram = Datagram(
            source: host,
            link: link,
            destination: destination.endpoint,
            bytes: bytes,
            arrival: now + Self.latency
        )
        sent.append(datagram)
        guard bytes.count + 28 <= mtus[link] else { return }
        for copy in 0..<fate(datagram) {
            var copied = datagram
            copied.arrival = copied.arrival + Self.latency * Int64(copy)
            underWay.append(copied)
        }
    }

    private func note(_ event: KnetEvent, of host: UInt16) {
        switch event {
        case .received(let range, let sender):
            deliveries[host, default: []].append(Delivery(from: sender, bytes: effects.bytes(range)))
        case .compressed(_, let compression, _): compressed.append(compression)
        case .linkUp: changes[host, default: []].append(true)
        case .linkDown: changes[host, default: []].append(false)
        case .packetSize: break
        case .refused(let refusal, _): refusals.append(refusal)
        }
    }
}

/// A unique message of `count` bytes.
func message(_ count: Int, _ seed: UInt64 = 0) -> [UInt8] {
    var source = RandomSource(seed: seed &+ UInt64(count))
    return (0..<count).map { _ in UInt8(truncatingIfNeeded: source.next()) }
}

/// Security of knet by its names in corosync.conf; the key is made of `seed`.
func security(_ cipher: SecurityCipher, _ hash: SecurityHash, key seed: UInt64 = 1) throws -> KnetEnvelope {
    try KnetEnvelope(
        SecurityScheme(.knet, cipher: cipher, hash: hash),
        key: SecurityKey(name: "test", bytes: message(256, seed))
    )
}
