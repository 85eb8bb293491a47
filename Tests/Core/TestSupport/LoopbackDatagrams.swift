import ClusterTransport
import WireFormat

/// Texts as datagrams between sockets of a test.
package enum LoopbackDatagrams {
    package static func loopback(_ last: UInt32) -> IPAddress { IPAddress(ipv4: 0x7F01_0000 | last) }

    package static func send(_ text: String, from socket: DatagramSocket, to target: Endpoint) -> SendBatch {
        var batch = SendBatch()
        _ = Array(text.utf8).withUnsafeBytes { batch.add($0, to: target, through: socket) }
        batch.flush(through: socket)
        return batch
    }

    /// Everything that waits at `socket`, as text and source.
    package static func receive(_ socket: DatagramSocket) -> [String] {
        var batch = ReceiveBatch()
        var result: [String] = []
        while batch.receive(from: socket) > 0 {
            for index in 0..<batch.count {
                result.append("\(batch.source(index)) \(String(decoding: batch.bytes(index), as: UTF8.self))")
            }
        }
        return result
    }
}
