import TotemWire
import WireFormat

/// The initialised fields of a message above totempg. A daemon also sends uninitialised memory, its own or its
/// clients'.
struct TotemMessageFields: FieldSink {
    /// Names and values, in order.
    private(set) var fields: [(name: String, value: String)] = []

    private let generation: TotemGeneration
    private let bytes: UnsafeRawBufferPointer
    private let kind: ServiceMessageKind?
    /// The number of remaining used entries in a fixed-size list; the others hold stale data.
    private var usedEntries = 0

    /// The fields of `message` of a daemon of `generation`, which begins with the names of its groups, except in 2005;
    /// nil when it cannot be read.
    static func fields(of message: [UInt8], _ generation: TotemGeneration) -> [(name: String, value: String)]? {
        message.withUnsafeBytes { bytes in
            var content = bytes
            var group = ServiceGroup.cman
            if generation > .totem2005 {
                guard let header = try? GroupHeader(reading: bytes), let name = header.names.first,
                    let known = name.withUnsafeBytes({ ServiceGroup(name: $0) })
                else { return nil }
                group = known
                content = UnsafeRawBufferPointer(rebasing: bytes[header.message.range])
            }
            guard var message = try? ServiceMessage(matching: content, in: group, of: generation, byteOrder: .little)
            else { return nil }
            var dissector = WireDissector(content, byteOrder: .little, sink: Self(content, message.kind, generation))
            guard (try? message.visit(&dissector)) != nil else { return nil }
            return dissector.sink.fields
        }
    }

    private init(_ bytes: UnsafeRawBufferPointer, _ kind: ServiceMessageKind?, _ generation: TotemGeneration) {
        self.generation = generation
        self.bytes = bytes
        self.kind = kind
    }

    mutating func field(_ name: StaticString, _ value: FieldValue, at range: ByteRange, _ format: FieldFormat) {
        let name = name.description
        if case .padding = format { return }
        if isUnset(name) { return }
        if name == "nodeids" || name == "service_list" {
            guard usedEntries > 0 else { return }
            usedEntries -= 1
        }
        let text: String
        switch value {
        case .unsigned(let number):
            text = String(number)
            if name == "left_nodes" || name == "service_list_entries" { usedEntries = Int(number) }
        case .signed(let number): text = String(number)
        case .bytes(let range):
            let content = bytes[range.range]
            if case .text = format {
                text = String(decoding: content.prefix { $0 != 0 }, as: UTF8.self)
            } else {
                text = content.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
            }
        }
        fields.append(("\(kind?.name ?? "message").\(name)", text))
    }

    /// Fields that the daemons send uninitialised or that cannot be reproduced: CPG's connection pointer, the result in
    /// a joinlist (docs/protocol/cpg.md#joinlist), the pseudo-checkpoint (docs/protocol/openais-services.md#ckpt),
    /// whose number continues from before the capture, and the configuration version in corosync 1's votequorum.
    private func isUnset(_ name: String) -> Bool {
        switch kind {
        case .cpgJoinList: name == "error"
        case .cpgMulticast, .cpgPartialMulticast: name == "conn"
        case .ckpt(.syncCheckpoint): name == "data" || name == "ckpt_id"
        case .voteQuorumNodeInfo: name == "config_version" && generation == .corosync1
        default: false
        }
    }

    mutating func beginGroup(_ name: StaticString, _ kind: FieldGroup, at offset: Int) {}

    mutating func endGroup(at offset: Int) {}
}
