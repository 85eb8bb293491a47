import EngineKit
import KnetNode
import RingRelay
import TotemNode
import TotemWire
import WireFormat

/// A host in the middle of an upgrade: an old Totem processor, or one of corosync 3 behind a relay.
package struct RelayedNode: NodeEngine {
    /// A datagram on its way to another host.
    package struct Destination: Sendable, Hashable {
        /// Where it leaves from: port and number of the network.
        var port: UInt16
        var network: Int
        var target: Endpoint
    }

    /// An event of the host, with the data that it needs from the effects' store.
    package enum Event: Sendable {
        case processor(TotemEvent, label: MessageLabel?)
        case relay(RelayEvent)
        /// An old node has found a network faulty, or uses it again.
        case network(RedundantRingEvent)
    }

    package typealias Output = Effects<Destination, Event>

    package private(set) var processor: RelayedProcessor
    /// Between an old processor and its networks.
    private(set) var ring: RedundantRing
    let isUpgraded: Bool
    /// The completion state that the host has recorded.
    private var completion: RelayCompletion
    /// nil on old hosts, and while it hangs.
    private var relay: RelayEngine?
    private var relayGuard: SimulatedGuard
    /// nil on old hosts, and where upgraded ones speak over udpu.
    private var knet: RelayedKnet?
    /// Whether the processor's packets come to the relay.
    private var isIntercepted: Bool
    private let node: UInt32
    private let networks: RelayedNetworks
    private let tokenTimeout: Interval
    private var effects = TotemEffects(capacity: 4096)
    private var relayEffects = RelayEffects(capacity: 4096)
    private var ringEffects = RedundantRing.Output(capacity: 256)
    private var knetEffects = RelayedKnet.Output(capacity: 4096)
    // Reused storage for the effects being carried out.
    private var spareEffects = TotemEffects(capacity: 4096)
    private var spareRelayEffects = RelayEffects(capacity: 4096)
    private var spareKnetEffects = RelayedKnet.Output(capacity: 4096)

    /// The host of `node` with `processor`, and with a relay if it is upgraded. Its timers are `timers`, and its disk
    /// has `completion`.
    init(
        _ processor: RelayedProcessor,
        isUpgraded: Bool,
        node: UInt32,
        timers: TotemTimers,
        networks: RelayedNetworks,
        completion: RelayCompletion
    ) {
        self.processor = processor
        self.isUpgraded = isUpgraded
        self.node = node
        self.networks = networks
        tokenTimeout = timers.token
        self.completion = completion
        isIntercepted = !completion.isBypassed
        relayGuard = SimulatedGuard(GuardTimeouts(token: timers.token, consensus: timers.consensus))
        ring = RedundantRing(
            configuration: RedundantRingConfiguration(
                nodeID: node,
                mode: networks.mode,
                generation: .corosync2,
                tokenRetransmit: timers.tokenRetransmit
            )
        )
        if isUpgraded { knet = RelayedKnet(beside: node, networks, token: timers.token, isIntercepted: isIntercepted) }
    }

    // MARK: Commands

    mutating func start(at now: Instant, into output: inout Output) {
        if isUpgraded { startRelay(inheritsDaemon: false, at: now) }
        processor.start(at: now, into: &effects)
        settle(at: now, into: &output)
    }

    /// Whether the guard has killed the daemon. The caller then stops the host.
    package var hasFailed: Bool { relayGuard.hasFailedNode }

    private mutating func startRelay(inheritsDaemon: Bool, at now: Instant) {
        let nodes = networks.nodes.map { RelayNode(id: $0, addresses: networks.addresses(of: $0)) }
        var configuration = RelayConfiguration(node: node, nodes: nodes, relayPort: RelayedNetworks.Port.relay.rawValue)
        configuration.links = max(1, networks.links)
        configuration.isOverKnet = knet != nil
        configuration.completion = completion
        configuration.inheritsDaemon = inheritsDaemon
        configuration.incarnation = UInt64(bitPattern: now.nanoseconds)
        var engine = RelayEngine(configuration)
        engine.tokenTimeout = tokenTimeout
        relay = engine
        relay?.start(at: now, into: &relayEffects)
    }

    /// Puts a new relay in the place of the one that has died.
    mutating func replaceRelay(at now: Instant, into output: inout Output) {
        guard isUpgraded else { return }
        relayGuard.noteReplacement()
        knet?.replaceRelay(at: now, into: &knetEffects)
        startRelay(inheritsDaemon: isIntercepted, at: now)
        settle(at: now, into: &output)
    }

    /// The relay hangs, and is left to the guard. Unless it `isReplaceable`, no other one starts.
    mutating func hangRelay(isReplaceable: Bool, at now: Instant) {
        guard relay != nil else { return }
        relay = nil
        knet?.hasRelay = false
        if isIntercepted { relayGuard.noteHang(isReplaceable: isReplaceable, at: now) }
    }

    /// `ringbridge reopen`.
    mutating func reopen(at now: Instant, into output: inout Output) {
        completion = completion.reopened
        relay?.noteRecord(completion, isOnDisk: true, at: now, into: &relayEffects)
        settle(at: now, into: &output)
    }

    mutating func leave(at now: Instant, into output: inout Output) {
        processor.leave(at: now, into: &effects)
        settle(at: now, into: &output)
    }

    /// Sends a message; false when there is no room for it.
    mutating func send(_ payload: [UInt8], group: StaticString, at now: Instant, into output: inout Output)
        -> Bool
    {
        let isSent = payload.withUnsafeBytes { bytes in
            do throws(TotemSendError) {
                try processor.send(bytes, group: group, at: now, into: &effects)
                return true
            } catch {
                return false
            }
        }
        settle(at: now, into: &output)
        return isSent
    }

    // MARK: NodeEngine

    package var nextDeadline: Instant? {
        mutating get {
            [
                processor.nextDeadline, ring.nextDeadline, relay?.nextDeadline, knet?.nextDeadline,
                relayGuard.nextDeadline,
            ].compactMap { $0 }
                .min()
        }
    }

    package mutating func advance(to now: Instant, into output: inout Output) {
        if relayGuard.advance(to: now) { replaceRelay(at: now, into: &output) }
        ring.advance(to: now, into: &ringEffects)
        processor.advance(to: now, into: &effects)
        relay?.advance(to: now, into: &relayEffects)
        knet?.advance(to: now, into: &knetEffects)
        settle(at: now, into: &output)
    }

    /// The arrival's interface is the number of an entrance.
    package mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        arrival: Arrival,
        at now: Instant,
        into output: inout Output
    ) {
        guard let entrance = RelayedNetworks.Entrance(number: arrival.interface) else { return }
        let isFromRelay = source.port == RelayedNetworks.Port.relay.rawValue
        switch entrance.port {
        case .old where !isUpgraded:
            let reception = ring.receive(datagram, from: source, over: entrance.network, at: now, into: &ringEffects)
            if reception.passesUp {
                processor.receive(datagram, from: source, arrival: Arrival(), at: now, into: &effects)
            }
            settle(at: now, into: &output)
            ring.monitor(reception, at: now, into: &ringEffects)
        case .old where completion.phase == .committed: break
        case .old where isFromRelay && RelayEngine.isBetweenRelays(datagram):
            relay?.receiveFromRelay(datagram, from: source.address, on: .oldPort, at: now, into: &relayEffects)
        case .old: relay?.receiveOld(datagram, from: source, at: now, into: &relayEffects)
        case .relay: relay?.receiveFromRelay(datagram, from: source.address, at: now, into: &relayEffects)
        case .new where isFromRelay:
            guard
                let sender = networks.nodes.first(where: {
                    networks.address(of: $0, on: entrance.network) == source.address
                })
            else {
                break
            }
            relay?.receiveProbe(datagram, from: sender, link: entrance.network, at: now, into: &relayEffects)
        // While the relay's routing rules exist, the kernel treats the sender's address as local, and drops packets
        // that arrive with it from outside.
        case .new where isUpgraded && !isIntercepted:
            if knet == nil {
                processor.receive(datagram, from: source, arrival: Arrival(), at: now, into: &effects)
            } else {
                knet?.receive(datagram, from: source, at: now, into: &knetEffects)
            }
        case .new: break
        }
        settle(at: now, into: &output)
    }

    // MARK: On this host

    /// Passes effects between the host's components until only outgoing datagrams and events remain.
    private mutating func settle(at now: Instant, into output: inout Output) {
        while true {
            relay?.finishTurn(at: now, into: &relayEffects)
            guard !effects.isEmpty || !relayEffects.isEmpty || !ringEffects.isEmpty || !knetEffects.isEmpty else {
                return
            }
            carryOutProcessor(at: now, into: &output)
            // There are no services, so synchronisation completes at the regular configuration.
            if processor.state == .operational { processor.completeSynchronisation() }
            carryOutRing(at: now, into: &output)
            carryOutRelay(at: now, into: &output)
            carryOutKnet(at: now, into: &output)
        }
    }

    private mutating func carryOutProcessor(at now: Instant, into output: inout Output) {
        var wanted = TotemEffects(capacity: 0)
        swap(&wanted, &effects)
        swap(&effects, &spareEffects)
        defer {
            wanted.removeAll()
            swap(&wanted, &spareEffects)
        }
        for effect in wanted.effects {
            switch effect {
            case .transmit(let range, let destination):
                wanted.withBytes(range) { send($0, to: destination, at: now, into: &output) }
            case .event(let event):
                if case .membership(let configuration) = event, !configuration.isTransitional {
                    ring.membersChanged(to: configuration.members)
                }
                if case .message(_, _, let payload, _) = event {
                    output.report(.processor(event, label: wanted.withBytes(payload) { MessageLabel(payload: $0) }))
                } else {
                    output.report(.processor(event, label: nil))
                }
            }
        }
    }

    /// Sends a packet of the processor.
    private mutating func send(
        _ datagram: UnsafeRawBufferPointer,
        to destination: TotemDestination,
        at now: Instant,
        into output: inout Output
    ) {
        if knet != nil {
            let target: KnetTarget =
                if case .node(let id) = destination { .host(UInt16(truncatingIfNeeded: id)) } else { .all }
            knet?.send(datagram, to: target, at: now, into: &knetEffects)
        } else if isUpgraded {
            for target in targets(of: destination) { send(datagram, overUDPUTo: target, at: now, into: &output) }
        } else {
            let interfaces = ring.interfaces(for: destination, at: now, into: &ringEffects)
            let packet = output.keep(datagram)
            for network in 0..<networks.count where interfaces.contains(number: network) {
                for target in targets(of: destination) {
                    transmit(packet, from: .old, to: target, .old, over: network, into: &output)
                }
            }
        }
    }

    private func targets(of destination: TotemDestination) -> [UInt32] {
        switch destination {
        case .node(let target): [target]
        case .members: processor.members.filter { $0 != node }
        case .everyone: networks.nodes.filter { $0 != node }
        }
    }

    private mutating func send(
        _ datagram: UnsafeRawBufferPointer,
        overUDPUTo target: UInt32,
        at now: Instant,
        into output: inout Output
    ) {
        if isIntercepted {
            relay?.receiveFromDaemon(datagram, to: target, at: now, into: &relayEffects)
        } else {
            transmit(output.keep(datagram), from: .new, to: target, .new, over: 0, into: &output)
        }
    }

    /// Sends a packet that lies in the store of `output` to another host.
    private func transmit(
        _ packet: ByteRange,
        from source: RelayedNetworks.Port,
        to target: UInt32,
        _ port: RelayedNetworks.Port,
        over network: Int,
        into output: inout Output
    ) {
        output.transmit(
            packet,
            to: Destination(
                port: source.rawValue,
                network: network,
                target: networks.endpoint(of: target, port, on: network)
            )
        )
    }

    private mutating func carryOutRing(at now: Instant, into output: inout Output) {
        guard !ringEffects.isEmpty else { return }
        var wanted = RedundantRing.Output(capacity: 256)
        swap(&wanted, &ringEffects)
        for effect in wanted.effects {
            switch effect {
            case .transmit(let range, let destination):
                let packet = wanted.withBytes(range) { output.keep($0) }
                transmit(packet, from: .old, to: destination.node, .old, over: destination.interface, into: &output)
            case .event(.token(let range, let source, _)):
                wanted.withBytes(range) {
                    processor.receive($0, from: source, arrival: Arrival(), at: now, into: &effects)
                }
            case .event(let event): output.report(.network(event))
            }
        }
    }

    private mutating func carryOutRelay(at now: Instant, into output: inout Output) {
        var wanted = RelayEffects(capacity: 0)
        swap(&wanted, &relayEffects)
        swap(&relayEffects, &spareRelayEffects)
        defer {
            wanted.removeAll()
            swap(&wanted, &spareRelayEffects)
        }
        for effect in wanted.effects {
            switch effect {
            case .transmit(let range, .old(let target)):
                let packet = wanted.withBytes(range) { output.keep($0) }
                for network in 0..<networks.count {
                    transmit(packet, from: .relay, to: target, .old, over: network, into: &output)
                }
            case .transmit(let range, .relay(let target, .direct(let link))):
                transmit(
                    wanted.withBytes(range) { output.keep($0) },
                    from: .relay,
                    to: target,
                    .new,
                    over: link,
                    into: &output
                )
            case .transmit(let range, .relay(let target, let path)):
                let packet = wanted.withBytes(range) { output.keep($0) }
                let port = path == .oldPort ? RelayedNetworks.Port.old : .relay
                for network in 0..<networks.count {
                    transmit(packet, from: .relay, to: target, port, over: network, into: &output)
                }
            case .transmit(let range, .successor(let target, let isOld, let network)):
                let packet = wanted.withBytes(range) { output.keep($0) }
                transmit(packet, from: .relay, to: target, isOld ? .old : .relay, over: network, into: &output)
            case .transmit(let range, .daemon(let source)):
                wanted.withBytes(range) { deliver($0, inNameOf: source, at: now) }
            case .event(let event):
                if case .intercepts(let intercepts) = event { setIntercepted(intercepts, at: now) }
                if case .completion(let completion) = event { self.completion = completion }
                output.report(.relay(event))
            }
        }
    }

    /// Gives the processor a packet of the relay.
    private mutating func deliver(_ packet: UnsafeRawBufferPointer, inNameOf source: UInt32, at now: Instant) {
        if knet == nil {
            let source = networks.endpoint(of: source, .new, on: 0)
            processor.receive(packet, from: source, arrival: Arrival(), at: now, into: &effects)
        } else {
            knet?.deliver(packet, inNameOf: source, at: now, into: &knetEffects)
        }
    }

    private mutating func setIntercepted(_ intercepts: Bool, at now: Instant) {
        isIntercepted = intercepts
        knet?.setIntercepted(intercepts, at: now, into: &knetEffects)
    }

    private mutating func carryOutKnet(at now: Instant, into output: inout Output) {
        guard !knetEffects.isEmpty else { return }
        var wanted = RelayedKnet.Output(capacity: 0)
        swap(&wanted, &knetEffects)
        swap(&knetEffects, &spareKnetEffects)
        defer {
            wanted.removeAll()
            swap(&wanted, &spareKnetEffects)
        }
        for effect in wanted.effects {
            switch effect {
            case .transmit(let range, let destination):
                let port = RelayedNetworks.Port.new.rawValue
                let target = Destination(port: port, network: Int(destination.link), target: destination.endpoint)
                output.transmit(wanted.withBytes(range) { output.keep($0) }, to: target)
            case .event(.received(let range, let source)):
                let source = networks.endpoint(of: source, .new, on: 0)
                wanted.withBytes(range) {
                    processor.receive($0, from: source, arrival: Arrival(), at: now, into: &effects)
                }
            case .event(.intercepted(let range, let target)):
                wanted.withBytes(range) { relay?.receiveFromDaemon($0, to: target, at: now, into: &relayEffects) }
            }
        }
    }
}
