import CLinuxNet
import LinuxRuntime
import WireFormat

/// Exchanges datagrams on a UDP port that another process has bound, to test whether firewalls pass them. That process
/// receives them too.
package final class PortTap {
    package let descriptor: FileDescriptor
    private let port: UInt16
    private let sourcePort: UInt16
    private var buffer = [UInt8](repeating: 0, count: 2048)

    /// The maximum number of datagrams per call of `receive`.
    private static let batch = 32

    /// Receives the datagrams for `local` from `sourcePort` of any host. Needs CAP_NET_RAW, and the address must be on
    /// an interface.
    package init(_ local: Endpoint, sourcePort: UInt16) throws(SystemCallError) {
        var address = linuxnet_address(local.address)
        let number = linuxnet_tap_open(&address, sourcePort, local.port)
        descriptor = FileDescriptor(owning: try SystemCallError.check(number, "open a raw socket for \(local)"))
        port = local.port
        self.sourcePort = sourcePort
    }

    /// Sends a small datagram from `sourcePort` to the same port of `host`, past any `PortInterception`. False if the
    /// kernel refuses it.
    package func send(_ datagram: UnsafeRawBufferPointer, to host: IPAddress) -> Bool {
        var target = linuxnet_address(host)
        return linuxnet_tap_send(
            descriptor.number,
            sourcePort,
            &target,
            port,
            datagram.baseAddress,
            UInt16(datagram.count)
        ) == 0
    }

    /// Calls `body` with each pending datagram and its sender.
    package func receive(_ body: (UnsafeRawBufferPointer, IPAddress) -> Void) {
        let number = descriptor.number
        buffer.withUnsafeMutableBufferPointer { buffer in
            for _ in 0..<Self.batch {
                var source = linuxnet_address()
                var offset = Int32(0)
                let end = linuxnet_tap_receive(number, buffer.baseAddress, buffer.count, &source, &offset)
                guard end >= 0, let sender = source.ipAddress else { return }
                body(UnsafeRawBufferPointer(rebasing: UnsafeRawBufferPointer(buffer)[Int(offset)..<Int(end)]), sender)
            }
        }
    }
}
