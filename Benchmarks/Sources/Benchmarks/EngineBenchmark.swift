import ClusterServices
import CmanNode
import EngineKit
import Simulation
import TotemNode
import TotemWire
import WireFormat

/// The cost of an engine per datagram.
enum EngineBenchmark {
    /// Time that passes from one datagram to the next.
    private static let step = Interval.microseconds(100)

    /// Two directly connected engines. A `VirtualNetwork` would cost more than the engines do.
    private struct Pair<Engine: NodeEngine> {
        var engines: [Engine]
        var effects = Effects<Engine.Destination, Engine.Event>()
        var now = Instant(nanoseconds: 1_000_000_000)
        let endpoints: [Endpoint]
        private var waiting: [[UInt8]] = []
        private var spare: [[UInt8]] = []
        private var from: [Int] = []
        private var next = 0

        init(_ engines: [Engine], endpoints: [Endpoint]) {
            self.engines = engines
            self.endpoints = endpoints
        }

        /// Gives one engine a command.
        mutating func command(
            _ index: Int,
            _ body: (inout Engine, Instant, inout Effects<Engine.Destination, Engine.Event>) -> Void
        ) {
            body(&engines[index], now, &effects)
            collect(index)
        }

        /// Delivers the next datagram, or advances to the next timer. Returns whether it delivered a datagram.
        mutating func advance() -> Bool {
            now = now + EngineBenchmark.step
            guard next < waiting.count else {
                waiting.removeAll(keepingCapacity: true)
                from.removeAll(keepingCapacity: true)
                next = 0
                guard let due = engines.indices.compactMap({ ask(&engines[$0]) { $0.nextDeadline } }).min() else {
                    return false
                }
                now = max(now, due)
                for index in engines.indices {
                    engines[index].advance(to: now, into: &effects)
                    collect(index)
                }
                return false
            }
            let datagram = waiting[next]
            let sender = from[next]
            next += 1
            let receiver = 1 - sender
            datagram.withUnsafeBytes {
                engines[receiver].receive(
                    $0,
                    from: endpoints[sender],
                    arrival: Arrival(viaGroup: true),
                    at: now,
                    into: &effects
                )
            }
            collect(receiver)
            for index in engines.indices where ask(&engines[index], { $0.nextDeadline }).map({ $0 <= now }) ?? false {
                engines[index].advance(to: now, into: &effects)
                collect(index)
            }
            return true
        }

        private mutating func collect(_ index: Int) {
            for effect in effects.effects {
                guard case .transmit(let range, _) = effect else { continue }
                waiting.append(effects.bytes(range))
                from.append(index)
            }
            effects.removeAll()
        }
    }

    private static func endpoint(_ number: UInt32, _ port: UInt16) -> Endpoint {
        Endpoint(IPAddress(ipv4: 0x0A00_0000 + number), port)
    }

    static func run(_ report: inout Report) {
        packetsInCmanNode(&report)
        tokenInTotemNode(&report)
    }

    /// The port of a program.
    private static let port: UInt8 = 11

    /// A member receives another member's HELLOs and application messages.
    private static func packetsInCmanNode(_ report: inout Report) {
        let everyone = endpoint(255, 6809)
        let cluster = EngineCluster<CmanNode>(on: VirtualNetwork(seed: 1), groups: [everyone]) { destination, _, _ in
            switch destination {
            case .group: [everyone]
            case .endpoint(let endpoint, _): [endpoint]
            }
        }
        for number in [UInt32(1), 2] {
            var configuration = CmanConfiguration(
                clusterName: "bench",
                nodeName: "node\(number)",
                addresses: [endpoint(number, 6809)]
            )
            configuration.wantedNodeID = number
            configuration.expectedVotes = 2
            configuration.listeningPorts = [port]
            let host = cluster.addHost(at: configuration.addresses)
            cluster.start(CmanNode(configuration: configuration, seed: UInt64(number)), on: host)
            cluster.command(host) { engine, now, effects in engine.join(at: now, into: &effects) }
        }
        let isFormed = cluster.run(atMost: .seconds(200)) {
            cluster.hosts.allSatisfy { $0.engine?.state == .member && $0.engine?.quorum.isQuorate == true }
        }
        cluster.run(for: .seconds(1))
        guard isFormed, var receiver = cluster[0], var sender = cluster[1] else {
            return report.fail("two legacy nodes form no cluster")
        }
        var hello: [UInt8] = []
        var effects = Effects<CmanDestination, CmanEvent>()
        let now = cluster.now
        while hello.isEmpty, let deadline = sender.nextDeadline {
            sender.advance(to: deadline, into: &effects)
            // HELLO is the only periodic message of a settled member.
            for case .transmit(let range, .group) in effects.effects { hello = effects.bytes(range) }
            effects.removeAll()
        }
        let payload = [UInt8](repeating: 7, count: 200)
        var message: [UInt8] = []
        payload.withUnsafeBytes { _ = try? sender.send($0, from: port, to: port, node: 0, at: now, into: &effects) }
        for case .transmit(let range, .group) in effects.effects { message = effects.bytes(range) }
        effects.removeAll()
        guard message.count > payload.count else { return report.fail("a legacy node sends no message") }
        let source = endpoint(2, 6809)
        func measure(_ name: String, _ datagram: inout [UInt8], isNumbered: Bool) {
            let measurement = Measurement.of(300_000) { run in
                if isNumbered {
                    datagram[2] = UInt8(truncatingIfNeeded: run)
                    datagram[3] = UInt8(truncatingIfNeeded: run >> 8)
                }
                datagram.withUnsafeBytes {
                    receiver.receive($0, from: source, arrival: Arrival(viaGroup: true), at: now, into: &effects)
                }
                let count = effects.effects.count
                effects.removeAll()
                return UInt64(count)
            }
            report.note(name, measurement)
            if measurement.allocations > 0.01 { report.fail("\(name): it allocates") }
        }
        measure("HELLO received by CmanNode", &hello, isNumbered: false)
        measure("message of 200 bytes received and acknowledged by CmanNode", &message, isNumbered: true)
    }

    /// The allowed cost of a node with all services and a dialect chosen at run time, as in `ringbridge node`, relative
    /// to the ring alone in one dialect. The ratio rises to ten if the engine is no longer specialised for each
    /// dialect.
    private static let servicesLimit = 4.0

    /// A token goes round a ring of two that carries messages all the time.
    private static func tokenInTotemNode(_ report: inout Report) {
        let nodes = [UInt32(1), 2].map {
            TotemNode<Corosync3>(configuration: TotemConfiguration(nodeID: $0, nodes: [1, 2]), seed: 0)
        }
        let alone = busyRing(
            of: nodes,
            start: { $0.start(at: $1, into: &$2) },
            isReady: { $0.state == .operational && $0.members == [1, 2] },
            prepare: { engine, _, _ in engine.completeSynchronisation() },
            send: { engine, payload, now, effects in try? engine.send(payload, group: "bench", at: now, into: &effects)
            },
            delivered: { $0.counters.messagesDelivered }
        )
        let processors = [UInt32(1), 2].map {
            ClusterProcessor(configuration: ProcessorConfiguration(nodeID: $0, nodes: [1, 2]), seed: 0)
        }
        let whole = busyRing(
            of: processors,
            start: { $0.start(at: $1, into: &$2) },
            isReady: { $0.isSynchronised && $0.members == [1, 2] },
            prepare: { engine, now, effects in engine.join(group: "bench", pid: 1, at: now, into: &effects) },
            send: { engine, payload, now, effects in
                try? engine.send(payload, group: "bench", from: 1, at: now, into: &effects)
            },
            delivered: { $0.counters.messagesDelivered }
        )
        guard let alone, let whole else { return report.fail("a ring of the benchmark does not form, or falls apart") }
        report.note(
            "datagram (token or message) in a busy ring of two TotemNodes, with the copy to hand it over",
            alone
        )
        report.note("the same with all services (ClusterProcessor)", whole)
        let ratio = whole.nanoseconds / alone.nanoseconds
        if ratio > servicesLimit {
            report.fail(
                "ClusterProcessor costs \(rounded(ratio, 1)) times the ring alone: is TotemNode still compiled for each dialect?"
            )
        }
    }

    /// The cost per datagram in a two-node ring with one message per eight datagrams; nil if no such ring forms.
    private static func busyRing<Engine: NodeEngine>(
        of engines: [Engine],
        start: (inout Engine, Instant, inout Effects<Engine.Destination, Engine.Event>) -> Void,
        isReady: (Engine) -> Bool,
        prepare: (inout Engine, Instant, inout Effects<Engine.Destination, Engine.Event>) -> Void,
        send: (inout Engine, UnsafeRawBufferPointer, Instant, inout Effects<Engine.Destination, Engine.Event>) -> Void,
        delivered: (inout Engine) -> UInt64
    ) -> Measurement? {
        var pair = Pair(engines, endpoints: [endpoint(1, 5405), endpoint(2, 5405)])
        for index in 0..<2 { pair.command(index, start) }
        var steps = 0
        while !pair.engines.allSatisfy({ isReady($0) }), steps < 10_000 {
            _ = pair.advance()
            steps += 1
        }
        guard steps < 10_000 else { return nil }
        for index in 0..<2 { pair.command(index, prepare) }
        let payload = [UInt8](repeating: 7, count: 200)
        let measurement = Measurement.of(100_000) { run in
            if run % 8 == 0 {
                pair.command(run / 8 % 2) { engine, now, effects in
                    payload.withUnsafeBytes { send(&engine, $0, now, &effects) }
                }
            }
            _ = pair.advance()
            return ask(&pair.engines[0], delivered)
        }
        return pair.engines.allSatisfy { isReady($0) } && ask(&pair.engines[0], delivered) > 50_000 ? measurement : nil
    }
}
