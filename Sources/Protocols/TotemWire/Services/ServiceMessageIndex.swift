import WireFormat

/// A table of the messages above totempg, indexed by their leading bytes.
public struct ServiceMessageIndex: Sendable {
    /// The messages that Ringbridge knows.
    public static let standard = ServiceMessageIndex()

    /// All messages, in the order of the table.
    public let rows: [ServiceMessageRow]
    /// Makes a message with zero fields, by row.
    private let bodies: [@Sendable (ServiceMessageBytes) -> ServiceMessage.Body]
    /// The row of each number, by generation and line; -1 is none.
    private let places: [Int16]
    /// The rows of a kind, which can have another layout in later generations.
    private let rowsOfKind: [ServiceMessageKind: [Int]]

    /// The entries per line: more than any service has functions.
    private static let width = 64
    /// One line per service number, followed by the groups without services.
    private static let lines = 32 + 4

    private init() {
        var collector = Collector()
        ServiceMessages.visit(&collector)
        rows = collector.rows
        bodies = collector.bodies
        var rowsOfKind: [ServiceMessageKind: [Int]] = [:]
        var places = [Int16](repeating: -1, count: TotemGeneration.allCases.count * Self.lines * Self.width)
        for (index, row) in rows.enumerated() {
            rowsOfKind[row.kind, default: []].append(index)
            for generation in TotemGeneration.allCases where row.generations.contains(generation) {
                if let place = Self.place(of: row, in: generation) { places[place] = Int16(index) }
            }
        }
        for (index, row) in rows.enumerated() where row.isInMixedRings {
            if let place = Self.place(of: row, in: .openais080), places[place] < 0 { places[place] = Int16(index) }
        }
        self.rowsOfKind = rowsOfKind
        self.places = places
    }

    private struct Collector: ServiceMessageVisitor {
        var rows: [ServiceMessageRow] = []
        var bodies: [@Sendable (ServiceMessageBytes) -> ServiceMessage.Body] = []

        mutating func message<Layout: WireStructure>(
            _ row: ServiceMessageRow,
            _ body: @escaping @Sendable (Layout) -> ServiceMessage.Body,
            _ layout: @escaping @Sendable (ServiceMessageBytes) -> Layout
        ) {
            rows.append(row)
            bodies.append { body(layout($0)) }
        }
    }

    // MARK: By header

    /// The row of a message of Totem group `group` that starts with `header`; nil when the header's generation has no
    /// such message, or when messages of the group have no such header.
    public func row(of header: ServiceHeader, in group: ServiceGroup) -> Int? {
        switch group {
        case .services:
            // The lines of the other groups follow those of the services.
            header.service < Self.line(of: .synchronisation)
                ? row(header.function, line: Int(header.service), header.generation) : nil
        // Here the Totem group identifies the service, and the id is only the function
        // (docs/protocol/totem-services.md#header).
        case .synchronisation, .syncv2:
            UInt16(exactly: header.id).flatMap { row($0, line: Self.line(of: group), header.generation) }
        case .ykd, .cman: nil
        }
    }

    /// The row of the message `bytes` of Totem group `group`; nil when its generation has no such message.
    public func row(of bytes: ServiceMessageBytes, in group: ServiceGroup) throws(WireError) -> Int? {
        switch group {
        case .services, .synchronisation, .syncv2:
            let header = try ServiceHeader(reading: bytes.payload, of: bytes.generation, byteOrder: bytes.byteOrder)
            return row(of: header, in: group)
        case .ykd:
            let place = ServiceMessagePlace.ykd(hasState: bytes.payload.count > MemoryLayout<UInt32>.size)
            return row(place.number, line: Self.line(of: .ykd), bytes.generation)
        case .cman:
            guard bytes.payload.first == 0 else { return row(ofCommand: nil, in: bytes.generation) }
            guard bytes.payload.count > CmanOnTotemHeader.byteCount else { return nil }
            return row(ofCommand: bytes.payload[CmanOnTotemHeader.byteCount], in: bytes.generation)
        }
    }

    /// The row of a command of cman; nil is an application message.
    private func row(ofCommand command: UInt8?, in generation: TotemGeneration) -> Int? {
        guard command != 0 else { return nil }
        // cman on corosync 1 was the last version.
        return row(ServiceMessagePlace.cman(command).number, line: Self.line(of: .cman), min(generation, .corosync1))
    }

    /// The message of a command of cman.
    func kind(ofCommand command: UInt8, in generation: TotemGeneration) -> ServiceMessageKind? {
        row(ofCommand: command, in: generation).map { rows[$0].kind }
    }

    private func row(_ number: UInt16, line: Int, _ generation: TotemGeneration) -> Int? {
        guard number < Self.width, line < Self.lines else { return nil }
        let row = places[Self.place(Int(number), line: line, generation)]
        return row < 0 ? nil : Int(row)
    }

    private static func place(_ number: Int, line: Int, _ generation: TotemGeneration) -> Int {
        (generation.number * lines + line) * width + number
    }

    /// The index of a message in `places`; nil if its service has no number in `generation`.
    private static func place(of row: ServiceMessageRow, in generation: TotemGeneration) -> Int? {
        precondition(row.place.number < width, "\(row.name) has a number that no service has")
        guard let service = row.place.service else {
            return place(Int(row.place.number), line: line(of: row.place.group), generation)
        }
        guard
            let number = service.number(in: generation)
                ?? (generation == .openais080 ? service.number(in: .corosync1) : nil),
            ClusterService(number: number, in: generation) == service
        else { return nil }
        return place(Int(row.place.number), line: Int(number), generation)
    }

    /// The line of a group without services. Numbers of services are below.
    private static func line(of group: ServiceGroup) -> Int {
        switch group {
        case .services: 0
        case .synchronisation: 32
        case .syncv2: 33
        case .ykd: 34
        case .cman: 35
        }
    }

    // MARK: By kind

    /// The rows of `kind`, oldest first.
    func rows(of kind: ServiceMessageKind) -> [ServiceMessageRow] { (rowsOfKind[kind] ?? []).map { rows[$0] } }

    /// The row of `kind` in `generation`, or in the one that is nearest to it.
    func row(of kind: ServiceMessageKind, in generation: TotemGeneration) -> Int? {
        rowsOfKind[kind].flatMap { found in found.first { rows[$0].generations.upperBound >= generation } ?? found.last
        }
    }

    /// The newest message that has `number` in `service`.
    func kind(of service: ClusterService, _ number: UInt16) -> ServiceMessageKind? {
        rows.last { $0.place == .service(service, number) }?.kind
    }

    /// A message of a row whose fields are all zero, of the shape that `bytes` have.
    func body(ofRow row: Int, _ bytes: ServiceMessageBytes) -> ServiceMessage.Body { bodies[row](bytes) }
}

extension TotemGeneration {
    /// The generation's index.
    fileprivate var number: Int {
        switch self {
        case .totem2005: 0
        case .openais080: 1
        case .corosync1: 2
        case .corosync2: 3
        case .corosync3: 4
        }
    }
}
