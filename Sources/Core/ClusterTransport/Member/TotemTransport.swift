import ClusterServices
import Configuration
import EngineKit
import KnetNode
import LinuxRuntime
import Logging
import TotemNode
import WireFormat

/// The layer between one Totem processor and the network.
package protocol TotemTransport: AnyObject {
    /// Receives a datagram for the processor: its plaintext, its sender, and how it arrived.
    typealias Receiver = (UnsafeRawBufferPointer, Endpoint, Arrival) -> Void

    /// When `advance` must be called next.
    var nextDeadline: Instant? { get }

    /// Datagrams that the kernel accepted.
    var sent: UInt64 { get }
    /// Datagrams that the kernel refused.
    var failed: UInt64 { get }
    /// Datagrams that failed authentication.
    var unconfirmed: UInt64 { get }
    /// The current state of its networks or links.
    var networkStates: [NetworkState] { get }

    /// Replaces the processors of the ring.
    func setPeers(_ peers: [NodeConfiguration.Peer])

    /// Reads the pending datagrams of the socket registered as `token`.
    func receive(_ token: EventLoop.Token, at now: Instant, _ receiver: Receiver)

    /// Runs the timers that are due.
    func advance(to now: Instant, _ receiver: Receiver)

    /// Queues a packet of the processor. `members` is the ring's membership, or nil during a membership change.
    func send(_ datagram: UnsafeRawBufferPointer, to destination: TotemDestination, members: [UInt32]?, at now: Instant)

    /// Sends the queued packets.
    func flush()

    /// Reports the ring's new membership.
    func membersChanged(to members: [UInt32])

    /// Re-enables the networks that were marked faulty.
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
    /// Opens the sockets of processor `id` and registers them as `tokenBase` plus a `MemberToken`. `receive` expects
    /// the `MemberToken` alone.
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
        return try RingTransport(
            id,
            self,
            registry: registry,
            recorder: recorder,
            tokenBase: tokenBase,
            logger: logger,
            report: report
        )
    }
}

extension TotemTransport {
    /// Sends the datagrams among the `effects` of processor `id`. Events that affect sending keep their order, and a
    /// new ring sequence number is stored before any peer learns of it.
    package func transmit(
        _ effects: borrowing ProcessorEffects,
        of id: UInt32,
        members: [UInt32]?,
        state: StateFile?,
        at now: Instant
    ) {
        for effect in effects.effects {
            switch effect {
            case .transmit(let range, let destination):
                effects.withBytes(range) { send($0, to: destination, members: members, at: now) }
            case .event(.storeRingSequence(let sequence)): state?.store(sequence, .ringSequence, of: id)
            case .event(.storeExpectedVotes(let votes)): state?.store(UInt64(votes), .expectedVotes, of: id)
            case .event(.membership(let membership)) where !membership.isTransitional:
                membersChanged(to: membership.members)
            case .event: break
            }
        }
        flush()
    }
}
