import EngineKit
import KnetNode
import RingRelay
import WireFormat

/// knet on an upgraded host: below its processor, and in the relay, which plays every other host towards it, as
/// `ringbridge relay` does.
struct RelayedKnet {
    /// A packet's arrival on this host.
    enum Event: Sendable {
        /// The processor gets a packet of a node.
        case received(ByteRange, from: UInt32)
        /// The relay gets a packet that the processor sent to a node.
        case intercepted(ByteRange, to: UInt32)
    }

    /// Packets that leave the host, and those that stay.
    typealias Output = Effects<KnetDestination, Event>

    /// Whether packets for other hosts come to the relay.
    private(set) var isIntercepted: Bool
    /// Whether a relay runs to take them.
    var hasRelay = true

    private let node: UInt32
    private let others: [UInt32]
    private let networks: RelayedNetworks
    private let token: Interval
    private var daemon: KnetNode
    /// The relay's emulation of each other node.
    private var parts: [EmulatedKnetPeer] = []
    private var effects = KnetNode.Output(capacity: 4096)
    private var partEffects = KnetNode.Output(capacity: 4096)
    // Reused storage for the effects being carried out.
    private var spare = KnetNode.Output(capacity: 4096)
    private var spareOfParts = KnetNode.Output(capacity: 4096)

    /// knet on the host of `node`, whose token is lost after `token`; nil where the upgraded nodes speak over udpu.
    init?(beside node: UInt32, _ networks: RelayedNetworks, token: Interval, isIntercepted: Bool) {
        let others = networks.nodes.filter { $0 != node }
        guard networks.links > 0, let daemon = networks.knetHost(of: node, token: token) else { return nil }
        self.node = node
        self.others = others
        self.networks = networks
        self.token = token
        self.daemon = daemon
        self.isIntercepted = isIntercepted
        makeParts()
    }

    /// A new relay knows nothing of the old one's links.
    mutating func replaceRelay(at now: Instant, into output: inout Output) {
        makeParts()
        for index in parts.indices {
            parts[index].resume(at: now, into: &partEffects)
            carryOutPart(index, at: now, into: &output)
        }
        settle(at: now, into: &output)
    }

    private mutating func makeParts() {
        let ends = (0..<networks.links).map { networks.endpoint(of: node, .new, on: $0) }
        let links = ends.map { _ in KnetLinkSettings(timers: KnetTimers(token: token), interfaceMTU: 1500) }
        parts = others.compactMap {
            try? EmulatedKnetPeer(
                node: $0,
                daemon: node,
                ends: ends,
                links: links,
                isSilent: !isIntercepted,
                salts: RandomSource(seed: 0)
            )
        }
        hasRelay = true
    }

    var nextDeadline: Instant? {
        var next = daemon.nextDeadline
        guard hasRelay else { return next }
        for index in parts.indices {
            guard let deadline = parts[index].nextDeadline else { continue }
            next = min(deadline, next ?? deadline)
        }
        return next
    }

    mutating func advance(to now: Instant, into output: inout Output) {
        daemon.advance(to: now, into: &effects)
        for index in parts.indices where hasRelay {
            parts[index].advance(to: now, into: &partEffects)
            carryOutPart(index, at: now, into: &output)
        }
        settle(at: now, into: &output)
    }

    /// Sends a packet of the processor.
    mutating func send(
        _ packet: UnsafeRawBufferPointer,
        to target: KnetTarget,
        at now: Instant,
        into output: inout Output
    ) {
        daemon.send(packet, to: target, at: now, into: &effects)
        settle(at: now, into: &output)
    }

    /// Gives the processor a packet of the relay in the name of `other`.
    mutating func deliver(
        _ packet: UnsafeRawBufferPointer,
        inNameOf other: UInt32,
        at now: Instant,
        into output: inout Output
    ) {
        guard let index = others.firstIndex(of: other) else { return }
        parts[index].deliver(packet, at: now, into: &partEffects)
        carryOutPart(index, at: now, into: &output)
        settle(at: now, into: &output)
    }

    /// Handles a datagram from another host.
    mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        at now: Instant,
        into output: inout Output
    ) {
        daemon.receive(datagram, from: source, arrival: Arrival(), at: now, into: &effects)
        settle(at: now, into: &output)
    }

    /// Starts or stops the relay's emulation of the other nodes.
    mutating func setIntercepted(_ intercepts: Bool, at now: Instant, into output: inout Output) {
        // The relay stops emulating before its routing rules are removed, and resumes before they are added.
        for index in parts.indices {
            parts[index].setSilent(!intercepts, at: now, into: &partEffects)
            carryOutPart(index, at: now, into: &output)
        }
        settle(at: now, into: &output)
        isIntercepted = intercepts
    }

    // MARK: On this host

    /// Carries out the effects of the processor's knet host, and those that they cause.
    private mutating func settle(at now: Instant, into output: inout Output) {
        while !effects.isEmpty {
            var wanted = KnetNode.Output(capacity: 0)
            swap(&wanted, &effects)
            swap(&effects, &spare)
            for effect in wanted.effects {
                switch effect {
                case .transmit(let range, let destination):
                    wanted.withBytes(range) { transmit($0, to: destination, at: now, into: &output) }
                case .event(.received(let range, let source)):
                    output.report(.received(wanted.withBytes(range) { output.keep($0) }, from: UInt32(source)))
                case .event: break
                }
            }
            wanted.removeAll()
            swap(&wanted, &spare)
        }
    }

    private mutating func transmit(
        _ datagram: UnsafeRawBufferPointer,
        to destination: KnetDestination,
        at now: Instant,
        into output: inout Output
    ) {
        guard isIntercepted else { return output.transmit(output.keep(datagram), to: destination) }
        let link = Int(destination.link)
        guard hasRelay,
            let index = others.firstIndex(where: { networks.endpoint(of: $0, .new, on: link) == destination.endpoint })
        else {
            return
        }
        let source = networks.endpoint(of: node, .new, on: link)
        parts[index].receive(datagram, from: source, at: now, into: &partEffects)
        carryOutPart(index, at: now, into: &output)
    }

    /// Passes an emulated peer's datagrams to the processor's knet host, and the packets that it received to the relay.
    private mutating func carryOutPart(_ index: Int, at now: Instant, into output: inout Output) {
        var wanted = KnetNode.Output(capacity: 0)
        swap(&wanted, &partEffects)
        swap(&partEffects, &spareOfParts)
        for effect in wanted.effects {
            switch effect {
            case .transmit(let range, let destination):
                let source = networks.endpoint(of: others[index], .new, on: Int(destination.link))
                wanted.withBytes(range) {
                    daemon.receive($0, from: source, arrival: Arrival(), at: now, into: &effects)
                }
            case .event(.received(let range, _)):
                output.report(.intercepted(wanted.withBytes(range) { output.keep($0) }, to: others[index]))
            case .event: break
            }
        }
        wanted.removeAll()
        swap(&wanted, &spareOfParts)
    }
}
