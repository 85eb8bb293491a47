import Configuration
import EngineKit
import LinuxRuntime
import TotemNode
import WireFormat

/// Everything between one Totem processor and the wire.
protocol TotemTransport: AnyObject {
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
    var networkReports: [NodeReport] { get }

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
