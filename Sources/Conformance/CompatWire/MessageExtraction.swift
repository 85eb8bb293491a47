import Dissection
import TotemWire
import WireFormat

extension SentMessage {
    /// Holds the longest fixed layout, `cpg.downlist`.
    private static let byteLimit = 2048
    private static let fieldLimit = 200

    /// The messages of every layer in a packet from the node `source`.
    static func all(in packet: Dissection, from source: UInt32, nodes: Set<UInt32>) -> [SentMessage] {
        guard let dialect = packet.dialect else { return [] }
        guard let generation = dialect.generation else { return kernelCman(in: packet, from: source) }
        var layers = outerLayers(of: packet, from: source)
        guard var outer = layers.popLast() else { return [] }
        // Any member may retransmit an mcast, but its originator has written it.
        if outer.name == "mcast", let node = packet.node, nodes.contains(node) { outer.sender = node }
        if packet.carries.isEmpty, !packet.problems.isEmpty { outer.problem = packet.problems.strings.first }
        let carried = packet.carries.filter { !$0.contentNodes.isEmpty }.map { carried in
            var message = SentMessage("\(carried.message)", .service, carried.contentNodes, of: packet, carried.sender)
            // The packet's problems do not say which of its messages they concern.
            if !packet.problems.isEmpty { message.problem = problem(of: carried, in: packet.tree, generation) }
            return message
        }
        return layers + [outer] + carried
    }

    /// The packet's own nodes, from the beginning of the protocol `name`.
    private static func nodes(from name: String, in packet: Dissection) -> Range<Int>? {
        let start = (0..<packet.ownNodes).first { index in
            guard case .protocol = packet.tree.nodes[index].kind else { return false }
            return packet.tree.nodes[index].name.description == name
        }
        return start.map { $0..<packet.ownNodes }
    }

    private static func kernelCman(in packet: Dissection, from source: UInt32) -> [SentMessage] {
        guard let nodes = nodes(from: "cman", in: packet) else { return [] }
        var message = SentMessage("cman.\(packet.message)", .kernelCman, nodes, of: packet, source)
        message.problem = packet.problems.strings.first
        return [message]
    }

    /// knet's packet and the Totem message, which includes totempg's header, as far as the packet has them.
    private static func outerLayers(of packet: Dissection, from source: UInt32) -> [SentMessage] {
        let name = packet.message.description
        let unknown = "totem.unknown"
        let knet = nodes(from: "knet", in: packet)
        if let totem = nodes(from: "totem", in: packet) {
            let isKnown = name != knetData && name != "other"
            var message = SentMessage(isKnown ? name : unknown, .totem, totem, of: packet, source)
            guard let knet else { return [message] }
            message.isInsideKnet = true
            return [SentMessage(knetData, .knet, knet.lowerBound..<totem.lowerBound, of: packet, source), message]
        }
        guard let knet else { return [] }
        let message = SentMessage(name, .knet, knet, of: packet, source)
        guard message.number("frag_num") == 1, message.number("compress") == 0, let data = message["userdata"]?.range
        else { return [message] }
        // A whole message without Totem's magic number.
        let content = SentMessage(
            name: unknown,
            layer: .totem,
            sender: source,
            frame: packet.frame,
            length: data.count,
            bytes: Array(message.bytes.dropFirst(data.lowerBound))
        )
        return [message, content]
    }

    private static func problem(of carried: CarriedMessage, in tree: FieldTree, _ generation: TotemGeneration)
        -> String?
    {
        guard let group = carried.row?.place.group else { return nil }
        // The builds run on this machine.
        let order: ByteOrder = UInt16(1).littleEndian == 1 ? .little : .big
        return tree.withBytes(ofNode: carried.contentNodes.lowerBound) { bytes in
            do throws(WireError) {
                _ = try ServiceMessage(reading: bytes, in: group, of: generation, byteOrder: order)
                return nil
            } catch {
                return error.description
            }
        }
    }

    private init(_ name: String, _ layer: Layer, _ nodes: Range<Int>, of packet: Dissection, _ sender: UInt32) {
        let tree = packet.tree
        self.init(
            name: name,
            layer: layer,
            dialect: packet.dialect,
            sender: sender,
            frame: packet.frame,
            length: tree.withBytes(ofNode: nodes.lowerBound) { $0.count },
            bytes: tree.withBytes(ofNode: nodes.lowerBound) { Array($0.prefix(Self.byteLimit)) }
        )
        var prefixes: [String] = []
        for index in nodes.dropFirst() {
            let node = tree.nodes[index]
            let prefix = prefixes.last ?? ""
            switch node.kind {
            case .begin(.list): prefixes.append(prefix)
            case .protocol, .begin: prefixes.append(prefix + node.name.description + ".")
            case .end: _ = prefixes.popLast()
            case .field(let value):
                let path = prefix + node.name.description
                guard path != "trailing" else { continue }
                layoutEnd = max(layoutEnd, node.range.range.upperBound)
                guard fields.count < Self.fieldLimit, let value = read(value, as: tree.format(ofNode: index)) else {
                    continue
                }
                fields.append(Field(path: path, range: node.range.range, value: value))
            }
        }
    }

    /// Nil for padding.
    private func read(_ value: FieldValue, as format: FieldFormat) -> Value? {
        switch (value, format) {
        case (_, .padding): nil
        case (.unsigned(let number), _): .number(number)
        case (.signed(let number), _): .number(UInt64(bitPattern: number))
        case (.bytes(let place), .text):
            .text(String(decoding: bytes[place.range.clamped(to: bytes.indices)].prefix { $0 != 0 }, as: UTF8.self))
        case (.bytes, _): .opaque
        }
    }
}
