import ClusterServices
import Configuration
import EngineKit
import KnetNode
import LinuxRuntime
import Logging
import TotemNode
import WireFormat

/// Everything between one Totem processor and the wire.
package protocol TotemTransport: AnyObject {
    /// Takes a datagram for the processor: plain bytes, sender, way.
    typealias Receiver = (UnsafeRawBufferPointer, Endpoint, Arrival) -> Void

    /// When `advance` must be called next.
    var nextDeadline: Instant? { get }

    /// Datagrams that the kernel took.
    var sent: UInt64 { get }
    /// Datagrams that the kernel refused.
    var failed: UInt64 { get }
    /// Datagrams that the key does not confirm.
    var unconfirmed: UInt64 { get }
    /// Its networks, or its links, as they stand.
    var networkStates: [NetworkState] { get }

    /// From now on `peers` are the processors of the ring.
    func setPeers(_ peers: [NodeConfiguration.Peer])

    /// Reads what waits at the socket that is watched under `token`.
    func receive(_ token: EventLoop.Token, at now: Instant, _ receiver: Receiver)

    /// Lets every timer that is due expire.
    func advance(to now: Instant, _ receiver: Receiver)

    /// Sends what the processor wants sent. `members` are the members of the ring, or nil while it changes.
    func send(_ datagram: UnsafeRawBufferPointer, to destination: TotemDestination, members: [UInt32]?, at now: Instant)

    /// Sends what was gathered.
    func flush()

    /// Tells who is in the ring now.
    func membersChanged(to members: [UInt32])

    /// Uses every network again that was given up.
    func reenable(at now: Instant, _ receiver: Receiver)
}

/// A network of a redundant ring, or a knet link.
package enum NetworkState {
    case network(isFaulty: Bool, problems: UInt64)
    case link(KnetLinkStatus)
}

/// A network or link has failed or recovered.
package enum NetworkChange {
    case network(Int, isFaulty: Bool)
    case link(UInt8, host: UInt16, isUp: Bool)
}

extension NodeConfiguration.Totem {
    /// Opens the sockets of processor `id`. They are watched under `tokenBase` plus a `MemberToken`; `receive` takes the latter alone.
    package func openTransport(
        of id: UInt32,
        registry: EventLoop.Registry,
        recorder: PacketRecorder?,
        tokenBase: UInt64 = 0,
        logger: Logger,
        report: @escaping (NetworkChange) -> Void = { _ in }
    ) throws -> any TotemTransport {
        if let knet {
            return try KnetTransport(
                id,
                self,
                knet,
                registry: registry,
                recorder: recorder,
                tokenBase: tokenBase,
                logger: logger,
                report: report
            )
        }
        return try RingTransport(id, self, registry: registry, recorder: recorder, tokenBase: tokenBase, logger: logger, report: report)
    }
}

extension TotemTransport {
    /// Sends the datagrams among `effects` of processor `id`. What concerns the sending itself keeps its place, and a new ring's number is
    /// stored before anybody hears of it.
    package func transmit(_ effects: borrowing ProcessorEffects, of id: UInt32, members: [UInt32]?, state: StateFile?, at now: Instant) {
        for effect in effects.effects {
            switch effect {
            case .transmit(let range, let destination): effects.withBytes(range) { send($0, to: destination, members: members, at: now) }
            case .event(.storeRingSequence(let sequence)): state?.store(sequence, .ringSequence, of: id)
            case .event(.storeExpectedVotes(let votes)): state?.store(UInt64(votes), .expectedVotes, of: id)
            case .event(.membership(let membership)) where !membership.isTransitional: membersChanged(to: membership.members)
            case .event: break
            }
        }
        flush()
    }
}
