import WireFormat

extension TotemGeneration {
    /// `TotemPacket.identify` for a dialect that is chosen at run time; nil if the datagram is unreadable.
    public func identify(_ datagram: UnsafeRawBufferPointer) -> (kind: TotemMessageKind, byteOrder: ByteOrder)? {
        switch self {
        case .totem2005: try? TotemPacket<OpenAIS2005>.identify(datagram)
        case .openais080: try? TotemPacket<OpenAIS080>.identify(datagram)
        case .corosync1: try? TotemPacket<Corosync1>.identify(datagram)
        case .corosync2: try? TotemPacket<Corosync2>.identify(datagram)
        case .corosync3: try? TotemPacket<Corosync3>.identify(datagram)
        }
    }

    /// The sender of the JOIN in `datagram`, and whether it is a LEAVE; nil for other messages. Before corosync 3, the
    /// sender of a LEAVE is 0.
    package func readJoin(_ datagram: UnsafeRawBufferPointer) -> (sender: UInt32, isLeave: Bool)? {
        switch self {
        case .totem2005: Self.readJoin(datagram, OpenAIS2005.self)
        case .openais080: Self.readJoin(datagram, OpenAIS080.self)
        case .corosync1: Self.readJoin(datagram, Corosync1.self)
        case .corosync2: Self.readJoin(datagram, Corosync2.self)
        case .corosync3: Self.readJoin(datagram, Corosync3.self)
        }
    }

    private static func readJoin<Dialect: TotemDialect>(
        _ datagram: UnsafeRawBufferPointer,
        _ dialect: Dialect.Type
    ) -> (sender: UInt32, isLeave: Bool)? {
        guard let (kind, byteOrder) = try? TotemPacket<Dialect>.identify(datagram), kind == .join,
            let join = try? MemberJoin<Dialect>(reading: datagram, byteOrder: byteOrder)
        else { return nil }
        return (join.systemFrom.nodeID, join.isLeave)
    }
}
