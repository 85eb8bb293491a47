import Captures
import WireFormat

/// Follows the connections between corosync-qdevice and corosync-qnetd (docs/protocol/qdevice.md): their TCP state, and
/// their messages unless TLS hides them. A message appears in the frame that completes it.
struct QuorumDeviceDissector {
    private struct Ends: Hashable {
        var client: Endpoint
        var server: Endpoint
    }

    private struct Connection {
        var client = TCPSender()
        var server = TCPSender()
        /// The client's node id, from its `init`.
        var node: UInt32?
        var isEncrypted = false
        var lastFrame = 0
    }

    private static let connectionLimit = 1024

    private var connections: [Ends: Connection] = [:]
    private var streams = TCPStreams()
    /// The streams whose next byte is known to begin a message.
    private var synchronised: Set<Int> = []

    /// Dissects the segment into `result`. Returns false if it does not belong to the quorum device.
    mutating func dissect(_ payload: UnsafeRawBufferPointer, into result: Dissection) -> Bool {
        let content = result.content
        guard let (ends, isFromClient) = ends(of: content, payload) else { return false }
        if connections[ends] == nil, connections.count >= Self.connectionLimit { forgetOlderHalf(into: result) }
        var connection = connections.removeValue(forKey: ends) ?? Connection()
        // A new connection between the same ports.
        if isFromClient, content.flags.contains(.synchronise), connection.client.opening != content.sequence {
            connection = Connection()
        }
        connection.lastFrame = result.frame
        result.upperProtocols.append(QuorumDeviceMessage.protocolName)
        let wasConnecting = connection.client.isConnecting
        let novelty = isFromClient ? connection.client.record(result) : connection.server.record(result)
        if content.flags.contains(.acknowledge) {
            if isFromClient {
                connection.server.acknowledge(content.acknowledgement, at: result.time)
            } else {
                connection.client.acknowledge(content.acknowledgement, at: result.time)
            }
        }
        if !connection.isEncrypted { dissectMessages(payload, &connection, isFromClient: isFromClient, into: result) }
        if result.carries.isEmpty, content.length > 0 {
            Self.describe(payload, isEncrypted: connection.isEncrypted, into: result)
        }
        Self.describeState(isFromClient: isFromClient, wasConnecting: wasConnecting, into: result)
        Self.note(novelty, into: result)
        if isFromClient { result.node = connection.node }
        connections[ends] = connection
        return true
    }

    /// The connection of a segment: on qnetd's usual port, or on any other once a client has sent its first message
    /// there.
    private func ends(of content: Decapsulation, _ payload: UnsafeRawBufferPointer) -> (Ends, isFromClient: Bool)? {
        guard let source = content.sourceEndpoint, let destination = content.destinationEndpoint else { return nil }
        let forward = Ends(client: source, server: destination)
        let backward = Ends(client: destination, server: source)
        if destination.port == ClusterPorts.quorumDevice { return (forward, true) }
        if source.port == ClusterPorts.quorumDevice || connections[backward] != nil { return (backward, false) }
        return connections[forward] != nil || QuorumDeviceMessage.isPreinit(payload) ? (forward, true) : nil
    }

    private mutating func forgetOlderHalf(into result: Dissection) {
        let median = connections.values.map(\.lastFrame).sorted()[connections.count / 2]
        let before = connections.count
        connections = connections.filter { $0.value.lastFrame > median }
        result.notes.add("", before - connections.count, " idle quorum device connections no longer tracked")
    }

    // MARK: Messages

    private mutating func dissectMessages(
        _ payload: UnsafeRawBufferPointer,
        _ connection: inout Connection,
        isFromClient: Bool,
        into result: Dissection
    ) {
        let content = result.content
        // Pad a truncated segment to its full length, or all later data would wait for the missing bytes.
        let missing = content.length - payload.count
        let whole = Array(payload) + repeatElement(0, count: max(0, missing))
        guard let arrival = whole.withUnsafeBytes({ streams.insert(content, $0, time: result.time) }) else { return }
        let stream = arrival.stream
        if arrival.beginning == .connection { synchronised.insert(stream) }
        if arrival.beginning == .middle { synchronised.remove(stream) }
        // Abandoned streams get no note: they are those of refused and of encrypted connections, which hold no bytes.
        if arrival.isRefused { result.notes.add { $0.append("the reassembly buffer is full") } }
        if missing > 0 {
            connection.isEncrypted = Self.recordType(ofTLS: payload) != nil
            synchronised.remove(stream)
            return streams.consume(.max, of: stream)
        }
        dissectMessages(of: stream, &connection, isFromClient: isFromClient, into: result)
        while let gap = streams.skipGap(of: stream, time: result.time) {
            synchronised.remove(stream)
            result.notes.add("", gap.missing, " bytes of the stream are not recorded")
            dissectMessages(of: stream, &connection, isFromClient: isFromClient, into: result)
        }
    }

    /// Consumes the complete messages of a stream. Bytes that begin no message are dropped; the next segment usually
    /// begins with one.
    private mutating func dissectMessages(
        of stream: Int,
        _ connection: inout Connection,
        isFromClient: Bool,
        into result: Dissection
    ) {
        var isSynchronised = synchronised.contains(stream)
        let taken = streams.withBytes(of: stream) { bytes in
            var offset = 0
            while offset < bytes.count {
                let rest = UnsafeRawBufferPointer(rebasing: bytes[offset...])
                if Self.recordType(ofTLS: rest) != nil { connection.isEncrypted = true }
                if connection.isEncrypted { return bytes.count }
                let size =
                    rest.count < QuorumDeviceMessage.headerSize
                    ? QuorumDeviceMessage.headerSize : QuorumDeviceMessage.size(of: rest)
                guard let size, size <= rest.count else {
                    if size != nil, isSynchronised { return offset }
                    if isSynchronised {
                        result.problems.add { $0.append("no valid quorum device message follows the previous one") }
                    } else {
                        result.notes.add("", rest.count, " bytes skipped in search of a message")
                    }
                    isSynchronised = false
                    return bytes.count
                }
                Self.dissect(
                    message: UnsafeRawBufferPointer(rebasing: rest[..<size]),
                    &connection,
                    isFromClient: isFromClient,
                    into: result
                )
                isSynchronised = true
                offset += size
            }
            return offset
        }
        if isSynchronised { synchronised.insert(stream) } else { synchronised.remove(stream) }
        streams.consume(taken, of: stream)
    }

    /// Adds one message to the packet's carried messages.
    private static func dissect(
        message bytes: UnsafeRawBufferPointer,
        _ connection: inout Connection,
        isFromClient: Bool,
        into result: Dissection
    ) {
        let tree = result.tree
        let first = tree.nodes.count
        var message = QuorumDeviceMessage()
        tree.beginBytes(bytes)
        tree.beginProtocol(QuorumDeviceMessage.protocolName, at: 0)
        var dissector = WireDissector(bytes, byteOrder: .big, sink: tree)
        do throws(WireError) {
            defer { tree.endProtocol(at: dissector.offset) }
            try message.visit(&dissector)
        } catch {
            result.problems.add { $0.append(error.description) }
        }
        if isFromClient {
            if let node = message.options.first(where: { $0.kind == .node }) {
                connection.node = UInt32(truncatingIfNeeded: node.number)
            }
            if message.startsTLS { connection.isEncrypted = true }
        }
        if result.carries.isEmpty {
            result.message = message.name
        } else {
            result.detail.append("; ")
            result.detail.append(message.name)
        }
        result.detail.append(message)
        let nodes = first..<tree.nodes.count
        let sender = isFromClient ? connection.node ?? 0 : 0
        result.carries.append(
            CarriedMessage(message: message.name, sender: sender, order: nil, nodes: nodes, contentNodes: nodes)
        )
    }

    // MARK: Segments

    /// The type of the TLS record that `bytes` begin with (RFC 8446 section 5.1).
    private static func recordType(ofTLS bytes: UnsafeRawBufferPointer) -> StaticString? {
        guard bytes.count >= 3, bytes[1] == 3, bytes[2] <= 4 else { return nil }
        return switch bytes[0] {
        case 20, 22: "handshake"
        case 21: "alert"
        case 23: "data"
        default: nil
        }
    }

    /// A segment whose bytes complete no readable message.
    private static func describe(_ payload: UnsafeRawBufferPointer, isEncrypted: Bool, into result: Dissection) {
        result.message = isEncrypted ? "qdevice.tls" : "qdevice.segment"
        if isEncrypted, let type = recordType(ofTLS: payload) {
            result.detail.append(type)
            result.detail.append(", ")
        }
        result.detail.append(result.content.length)
        result.detail.append(" bytes")
    }

    /// Describes the effect of the segment's flags on the connection.
    private static func describeState(isFromClient: Bool, wasConnecting: Bool, into result: Dissection) {
        let flags = result.content.flags
        let isBare = result.content.length == 0 && result.carries.isEmpty
        let action: StaticString
        if flags.contains(.reset) {
            action = wasConnecting && !isFromClient ? "refuses the connection (RST)" : "resets the connection (RST)"
        } else if flags.contains(.synchronise) {
            action = isFromClient ? "connects (SYN)" : "accepts the connection (SYN, ACK)"
        } else if flags.contains(.finish) {
            action = "closes the connection (FIN)"
        } else if isBare {
            action = "acknowledges"
        } else {
            return
        }
        if isBare { result.message = "qdevice.tcp" } else { result.detail.append("; ") }
        let sender: StaticString = isFromClient ? "qdevice " : "qnetd "
        result.detail.append(sender)
        result.detail.append(action)
    }

    private static func note(_ novelty: TCPSender.Novelty, into result: Dissection) {
        switch novelty {
        case .new: return
        case .copy(let earlier):
            result.earlierRecording = earlier
            PacketDissector.note(earlier, into: result)
        case .retransmission(let wait):
            result.notes.add {
                $0.append("TCP retransmission")
                guard let wait, wait > 0 else { return }
                $0.append(", unacknowledged for ", wait / 1_000_000)
                $0.append(" ms")
            }
        }
    }
}
