import Captures
import WireFormat

extension TextBuffer {
    /// Appends a one-line summary of an ICMP message and of the packet that caused it.
    mutating func append(_ message: ICMPMessage) {
        if let name = message.name {
            append(name)
        } else {
            append("type ")
            append(message.type)
            append(" code ")
            append(message.code)
        }
        if let mtu = message.pathMTU {
            append(", MTU ")
            append(mtu)
        }
        guard let source = message.source, let destination = message.destination else { return }
        append(": ")
        append(source, message.sourcePort)
        append(" → ")
        append(destination, message.destinationPort)
    }

    private mutating func append(_ address: IPAddress, _ port: UInt16?) {
        if let port { append(Endpoint(address, port)) } else { append(address) }
    }
}
