import WireFormat

extension FieldCatalogue {
    /// The fields without a description. A field that is also a packet key uses the key's description.
    package var undescribed: [String] {
        fields.filter { $0.description.isEmpty }.map(\.name).filter { PacketKey(rawValue: $0) == nil }
    }

    /// The descriptions that match no field.
    package var unusedDescriptions: [String] {
        Set(FieldDescriptions.tables.keys).subtracting(fields.compactMap { FieldDescriptions.key(of: $0.name) })
            .sorted()
    }

    /// The differences between `packet` and the catalogue. The tests check this for all their packets.
    package func gaps(in packet: Dissection) -> [String] {
        var gaps: [String] = []
        if knownValues(of: .message)?.contains(packet.message.description) != true {
            gaps.append("message \(packet.message)")
        }
        for carried in packet.carries
        where knownValues(of: .carriedMessage)?.contains(carried.message.description) != true {
            gaps.append("carried message \(carried.message)")
        }
        let paths = TreePaths(packet.tree)
        for (index, node) in packet.tree.nodes.enumerated() {
            let name = paths.name(ofNode: index, in: packet.tree)
            switch node.kind {
            case .field(let value):
                guard let field = field(name) else {
                    gaps.append(name)
                    continue
                }
                let kind = FieldReader.withDatum(value, packet.tree.format(ofNode: index), packet.tree, index) {
                    $0.kind
                }
                // An address with an invalid length is shown as bytes.
                if !field.kinds.contains(kind), !(kind == .bytes && field.kinds.contains(.address)) {
                    gaps.append("\(name) as \(kind)")
                }
                // A packet with an unknown message has only the header fields, which dialects share.
                if let dialect = packet.dialect, !field.dialects.isEmpty, !field.dialects.contains(dialect) {
                    gaps.append("\(name) in \(dialect.name)")
                }
            case .protocol:
                if !protocols.contains(where: { $0.isEqual(to: node.name) }) { gaps.append("protocol \(name)") }
            case .begin(.structure), .begin(.list):
                if group(name) == nil, field(name) == nil { gaps.append("structure \(name)") }
            case .begin(.element), .end: continue
            }
        }
        return gaps
    }
}

extension FieldDatum {
    var kind: ValueKind {
        switch self {
        case .unsigned: .unsigned
        case .signed: .signed
        case .time: .time
        case .address: .address
        case .text: .text
        case .bytes: .bytes
        case .present: .presence
        }
    }
}
