import KnetNode
import WireFormat

/// Where packets of the knet hosts of this process come and go. They take turns, so that one room of 2 MB does for any number.
package final class KnetPacketRoom {
    private var incoming = ReceiveBatch()
    private var outgoing = SendBatch()
    /// Whose datagrams `outgoing` holds.
    private var sender: DatagramSocket?
    /// What `outgoing` holds of the message at hand, by its place in the effects.
    private var stored: [(place: ByteRange, copy: SendBatch.Stored)] = []

    package init() {}

    /// Datagrams that came.
    package private(set) var received: UInt64 = 0
    /// Datagrams that the kernel took.
    package var sent: UInt64 { outgoing.sent }
    /// Datagrams that the kernel refused.
    package var failed: UInt64 { outgoing.failed }
    /// Those of them that were too large for the interface.
    var tooLarge: UInt64 { outgoing.tooLarge }

    /// Reads a batch of what waits at `socket`, and hands in every datagram.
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

    /// What `send` gets from now on are other messages.
    func beginMessages() { stored.removeAll(keepingCapacity: true) }

    /// Sends the packets of `run`, whose bytes are `bytes`, through `socket` with the next `flush`, or when there is no room for more.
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

    /// Sends what was gathered, and lets go of the socket: one that its host has given up must not stay open.
    package func flush() {
        guard let last = sender else { return }
        outgoing.flush(through: last)
        stored.removeAll(keepingCapacity: true)
        sender = nil
    }
}

/// Packets of one length for one destination that lie behind each other, as the fragments of a message do: the kernel takes them as one
/// datagram, and each costs it a fraction of what it would cost alone.
struct KnetPacketRun {
    /// Where they lie in the effects.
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

    /// Length of each but the last; 0 for a single one.
    var segment: Int { count > 1 ? packetSize : 0 }

    /// Adds a packet, if it is one of these.
    mutating func takes(_ packet: ByteRange, to destination: KnetDestination) -> Bool {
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
