import KnetNode
import LinuxRuntime
import WireFormat

/// The receive and send buffers shared by all knet hosts of this process. The hosts take turns, so 2 MB suffice for any
/// number of them.
package final class KnetPacketBuffers {
    private var incoming = ReceiveBatch()
    private var outgoing = SendBatch()
    /// The socket whose datagrams are in `outgoing`.
    private var sender: DatagramSocket?
    /// The parts of the current message that `outgoing` already holds, by their range in the effects.
    private var stored: [(place: ByteRange, copy: SendBatch.Stored)] = []

    package init() {}

    /// Datagrams received.
    package private(set) var received: UInt64 = 0
    /// Datagrams that the kernel accepted.
    package var sent: UInt64 { outgoing.sent }
    /// Datagrams that the kernel refused.
    package var failed: UInt64 { outgoing.failed }
    /// Refused datagrams that were too large for the interface.
    package var tooLarge: UInt64 { outgoing.tooLarge }
    /// The latest send error, with its target.
    package var lastError: SystemCallError? { outgoing.lastError }

    /// Reads a batch from `socket` and calls `body` with each datagram.
    func receive(from socket: DatagramSocket, _ body: (UnsafeRawBufferPointer, Endpoint) -> Void) {
        incoming.receive(from: socket)
        for index in 0..<incoming.count {
            let source = incoming.source(index)
            incoming.eachPart(of: index) {
                received += 1
                body($0, source)
            }
        }
    }

    /// Starts a new set of effects, in which the stored ranges are no longer valid.
    func beginMessages() { stored.removeAll(keepingCapacity: true) }

    /// Queues the packets of `run`, whose bytes are `bytes`. They are sent through `socket` at the next `flush` or when
    /// the batch is full.
    func send(_ run: KnetPacketRun, _ bytes: UnsafeRawBufferPointer, through socket: DatagramSocket) {
        if sender !== socket {
            flush()
            sender = socket
        }
        if let copy = stored.first(where: { $0.place == run.place })?.copy, outgoing.holds(copy) {
            outgoing.add(copy, to: run.destination.endpoint, through: socket)
        } else if let copy = outgoing.add(bytes, segment: run.segment, to: run.destination.endpoint, through: socket) {
            stored.append((run.place, copy))
        }
    }

    /// Sends the queued packets and releases the socket, so that a socket dropped by its host does not stay open.
    package func flush() {
        guard let last = sender else { return }
        outgoing.flush(through: last)
        stored.removeAll(keepingCapacity: true)
        sender = nil
    }
}

/// Contiguous packets of equal length for one destination, such as the fragments of a message. The kernel accepts them
/// as one segmented datagram, which costs a fraction of sending each separately.
struct KnetPacketRun {
    /// The range of the packets in the effects.
    private(set) var place: ByteRange
    let destination: KnetDestination
    private let packetSize: Int
    private var count = 1
    private var isComplete = false

    init(_ packet: ByteRange, to destination: KnetDestination) {
        place = packet
        packetSize = packet.count
        self.destination = destination
    }

    /// The length of each packet but the last; 0 for a single packet.
    var segment: Int { count > 1 ? packetSize : 0 }

    /// Appends `packet` if it continues the run, and returns whether it did.
    mutating func appendIfContiguous(_ packet: ByteRange, to destination: KnetDestination) -> Bool {
        guard !isComplete, packet.start == place.end, packet.count <= packetSize, count < SendBatch.segmentLimit.count,
            place.count + packet.count <= SendBatch.segmentLimit.bytes, destination == self.destination
        else { return false }
        // Only the last one may be shorter.
        isComplete = packet.count < packetSize
        place.count += packet.count
        count += 1
        return true
    }

    /// Calls `body` with each packet in `bytes`.
    func forEach(in bytes: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) -> Void) {
        for start in stride(from: 0, to: bytes.count, by: packetSize) {
            body(UnsafeRawBufferPointer(rebasing: bytes[start..<min(start + packetSize, bytes.count)]))
        }
    }
}
