import CmanWire
import TotemWire
import WireFormat

/// Every message that the plugin reads, with its learned layout.
struct PluginMessages {
    /// A message of a protocol.
    struct Message {
        var name: String
        /// The prefix of its fields' names.
        var protocolName: String
        var layout: LayoutID
        /// The text after the name in the info column.
        var summary: [ServiceSummaryPart] = []
    }

    /// A dispatch table: the names of generations and groups, and the messages by number.
    struct Table {
        var name: String
        var rows: [(number: Int, message: Int)] = []
    }

    let learner = LayoutLearner()
    private(set) var messages: [Message] = []
    /// Totem by dialect and type; cman by generation, port and command; services by generation, service and function.
    private(set) var tables: [Table] = []

    init() {
        addTotem(OpenAIS2005.self)
        addTotem(OpenAIS080.self)
        addTotem(Corosync1.self)
        addTotem(Corosync2.self)
        addTotem(Corosync3.self)
        addSingle()
        for generation in CmanGeneration.allCases { addCman(generation) }
        var collector = ServiceCollector()
        ServiceMessages.visit(&collector)
        for generation in TotemGeneration.allCases { addServices(collector, of: generation) }
    }

    private mutating func add(
        _ name: StaticString,
        of protocolName: StaticString,
        _ layoutName: String,
        _ summary: [ServiceSummaryPart] = [],
        _ walk: @escaping LayoutLearner.Walk
    ) -> Int {
        let layout = learner.layout(named: layoutName, walk)
        let message = Message(
            name: name.description,
            protocolName: protocolName.description,
            layout: layout,
            summary: summary
        )
        // Most messages are the same in several generations.
        let known = messages.firstIndex {
            $0.name == message.name && $0.protocolName == message.protocolName && $0.layout == layout
                && "\($0.summary)" == "\(summary)"
        }
        if let known { return known }
        messages.append(message)
        return messages.count - 1
    }

    private mutating func addTotem<Dialect: TotemDialect>(_: Dialect.Type) {
        var table = Table(name: "totem \(Dialect.generation.name)")
        for kind in TotemMessageKind.allCases {
            let number = add(kind.name, of: "totem", "\(kind) of \(Dialect.self)") { prober throws(WireError) in
                var message = TotemMessage<Dialect>(kind)
                try message.visit(&prober)
            }
            table.rows.append((Int(kind.rawValue), number))
        }
        tables.append(table)
    }

    /// Adds the messages that identify their own type, and need no table.
    private mutating func addSingle() {
        let groups = [
            add("ring-test", of: RingTest.protocolName, "RingTest") { prober throws(WireError) in
                var test = RingTest(.active, ringNumber: 0, activator: 0)
                try test.visit(&prober)
            },
            add("packet", of: KnetPacket.protocolName, "KnetPacket") { prober throws(WireError) in
                var packet = KnetPacket()
                try packet.visit(&prober)
            },
            add("packet", of: ProcessGroupPacket.protocolName, "ProcessGroupPacket") { prober throws(WireError) in
                var packet = ProcessGroupPacket()
                try packet.visit(&prober)
            },
            add("message", of: GroupHeader.protocolName, "GroupHeader") { prober throws(WireError) in
                var header = GroupHeader()
                try header.visit(&prober)
            },
            add("message", of: GroupdMessage.protocolName, "GroupdMessage") { prober throws(WireError) in
                var message = GroupdMessage()
                try message.visit(&prober)
            },
            add("message", of: ClvmdMessage.protocolName, "ClvmdMessage") { prober throws(WireError) in
                var message = ClvmdMessage()
                try message.visit(&prober)
            },
            add("message", of: PacemakerMessage.protocolName, "PacemakerMessage") { prober throws(WireError) in
                var message = PacemakerMessage()
                try message.visit(&prober)
            },
            add("message", of: GroupdNotice.protocolName, "GroupdNotice") { prober throws(WireError) in
                var notice = GroupdNotice()
                try notice.visit(&prober)
            },
            add("message", of: RgmanagerRequest.protocolName, "RgmanagerRequest") { prober throws(WireError) in
                var request = RgmanagerRequest()
                try request.visit(&prober)
            },
            add("message", of: DLMControlMessage.protocolName, "DLMControlMessage") { prober throws(WireError) in
                var message = DLMControlMessage()
                try message.visit(&prober)
            },
        ]
        tables.append(Table(name: "single", rows: groups.enumerated().map { ($0.offset + 1, $0.element) }))
    }

    private mutating func addCman(_ generation: CmanGeneration) {
        var table = Table(name: generation.name.description)
        func walk(_ body: CmanBody) -> LayoutLearner.Walk {
            { prober throws(WireError) in
                var packet = CmanPacket(of: generation)
                packet.body = body
                try packet.visit(&prober)
            }
        }
        for kind in CmanMessageKind.allCases where kind.exists(in: generation) {
            // The service manager's messages have one layout.
            let layoutName = kind.port == CmanPort.serviceManager ? "cman service manager" : "cman \(kind.name)"
            table.rows.append((Int(kind.rawValue), add(kind.name, of: "cman", layoutName, [], walk(CmanBody(kind)))))
        }
        table.rows.append((-1, add("data", of: "cman", "cman data", [], walk(.data))))
        table.rows.append((-2, add("unknown", of: "cman", "cman unknown", [], walk(.unknown(command: 0)))))
        tables.append(table)
    }

    // MARK: Above totempg

    private struct ServiceCollector: ServiceMessageVisitor {
        var makers: [@Sendable (ServiceMessageBytes) -> any WireStructure] = []

        mutating func message<Layout: WireStructure>(
            _ row: ServiceMessageRow,
            _ body: @escaping @Sendable (Layout) -> ServiceMessage.Body,
            _ layout: @escaping @Sendable (ServiceMessageBytes) -> Layout
        ) {
            makers.append { layout($0) }
        }
    }

    private mutating func addServices(_ collector: ServiceCollector, of generation: TotemGeneration) {
        let index = ServiceMessageIndex.standard
        for group in ServiceGroup.allCases {
            var table = Table(name: "\(group.name) \(generation.name)")
            for (number, bytes) in Self.beginnings(of: group, generation) {
                let row = bytes.withUnsafeBytes { content in
                    try? index.row(of: ServiceMessageBytes(content, of: generation, byteOrder: .little), in: group)
                }
                guard let row else { continue }
                let found = index.rows[row]
                let message = add(found.name, of: found.protocolName, "\(found.name)", found.summary) {
                    prober throws(WireError) in
                    var message = collector.makers[row](ServiceMessageBytes(noneOf: generation))
                    try message.visit(&prober)
                }
                table.rows.append((number, message))
            }
            if !table.rows.isEmpty { tables.append(table) }
        }
        // A message that a generation does not know still has its header.
        let unknown = add("unknown", of: "service", "unknown") { prober throws(WireError) in
            var header = ServiceHeader(of: generation)
            try prober.structure("header", &header)
        }
        tables.append(Table(name: "unknown \(generation.name)", rows: [(0, unknown)]))
    }

    /// The first bytes of every possible message of a group, with the number that the plugin derives from them.
    private static func beginnings(of group: ServiceGroup, _ generation: TotemGeneration) -> [(Int, [UInt8])] {
        switch group {
        case .ykd: return [(0, [0, 0, 0, 0]), (1, [0, 0, 0, 0, 0])]
        case .cman:
            let command = CmanOnTotemHeader.byteCount
            let commands = (1...UInt8(32)).map { (Int($0), [UInt8](repeating: 0, count: command) + [$0]) }
            return [(0, [1] + [UInt8](repeating: 0, count: command))] + commands
        case .services, .synchronisation, .syncv2:
            let services: Range<UInt32> = group == .services ? 0..<32 : 0..<1
            return services.flatMap { service in
                (0..<UInt32(64)).map { function in
                    var header = ServiceHeader(of: generation)
                    header.id = service << 16 | function
                    var bytes = [UInt8](repeating: 0, count: ServiceHeader.byteCount)
                    bytes.withUnsafeMutableBytes { buffer in
                        var writer = WireWriter(buffer)
                        // This cannot fail, because the buffer is large enough.
                        try? header.visit(&writer)
                    }
                    return (Int(header.id), bytes)
                }
            }
        }
    }
}
