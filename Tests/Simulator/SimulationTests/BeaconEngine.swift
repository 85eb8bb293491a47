import EngineKit
import Simulation
import VirtualNetworking
import WireFormat

/// A minimal engine: it sends a numbered datagram to the group every 100 ms, and reports those that it receives.
struct BeaconEngine: NodeEngine {
    enum Destination: Sendable {
        case group
    }

    enum Event: Sendable {
        case heard(UInt8, from: Endpoint)
        case late(Interval)
    }

    static let period = Interval.milliseconds(100)

    private var next: Instant
    private var count: UInt8 = 0

    init(start: Instant) {
        next = start + Self.period
    }

    var nextDeadline: Instant? { next }

    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        arrival: Arrival,
        at now: Instant,
        into effects: inout Effects<Destination, Event>
    ) {
        effects.report(.heard(datagram[0], from: source))
    }

    mutating func advance(to now: Instant, into effects: inout Effects<Destination, Event>) {
        if now > next { effects.report(.late(now - next)) }
        count &+= 1
        let range = withUnsafeBytes(of: count) { effects.keep($0) }
        effects.transmit(range, to: .group)
        next = now + Self.period
    }
}

/// Beacons on a network, with the datagrams that each received and their times.
final class BeaconCluster {
    static let group = Endpoint(IPAddress(ipv4: 0x0A00_00FF), 6809)

    let engines: EngineCluster<BeaconEngine>
    private(set) var heard: [[(time: Instant, number: UInt8, from: Endpoint)]]
    private(set) var late: [Interval] = []

    init(count: Int, seed: UInt64) {
        heard = Array(repeating: [], count: count)
        engines = EngineCluster(on: VirtualNetwork(seed: seed), groups: [Self.group]) { _, _, _ in [Self.group] }
        engines.observer = { [unowned self] host, event, _ in
            switch event {
            case .heard(let number, let source): heard[host].append((network.now, number, source))
            case .late(let interval): late.append(interval)
            }
        }
        for number in 0..<count {
            engines.start(BeaconEngine(start: engines.now), on: engines.addHost(at: [address(number)]))
        }
    }

    var network: VirtualNetwork { engines.network }

    func address(_ host: Int) -> Endpoint { Endpoint(IPAddress(ipv4: 0x0A00_0001 + UInt32(host)), 6809) }

    func run(for interval: Interval) { engines.run(for: interval) }
}
