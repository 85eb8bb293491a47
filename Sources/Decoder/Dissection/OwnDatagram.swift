import WireFormat

extension WireMessage {
    /// Reads a datagram between two processes of Ringbridge, and adds its fields to `result`. Returns false after a
    /// problem.
    mutating func read(_ bytes: UnsafeRawBufferPointer, into result: Dissection) -> Bool {
        result.upperProtocols.append(Self.protocolName)
        result.message = Self.messageName
        do throws(WireError) {
            if result.wantsFields {
                result.tree.beginProtocol(Self.protocolName, at: 0)
                var dissector = WireDissector(bytes, sink: result.tree)
                defer {
                    result.tree.endProtocol(at: dissector.offset)
                    result.ownNodes = result.tree.nodes.count
                }
                try visit(&dissector)
            } else {
                var reader = WireReader(bytes, byteOrder: .little)
                try visit(&reader)
            }
        } catch {
            result.problems.add { $0.append(error.description) }
            return false
        }
        return true
    }
}
