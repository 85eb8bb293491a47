import TotemWire

/// The first field in which two packets differ.
public struct TotemPacketDifference: Sendable, Hashable {
    /// The field's name, e.g. `totem.token_seq`; `message` when the packets are of different kinds.
    public var field: String
    /// The value that the daemon sent.
    public var recorded: String
    /// The value that the engine sent.
    public var replayed: String

    /// The incomplete messages of a daemon and of its replay.
    struct OpenMessages {
        var recorded: [UInt8] = []
        var replayed: [UInt8] = []
    }

    /// Compares two packets of a dialect, field by field; messages are compared in the packet in which they end.
    static func first<Dialect: TotemDialect>(
        _ dialect: Dialect.Type,
        recorded: [UInt8],
        replayed: [UInt8],
        continuing open: inout OpenMessages
    ) -> TotemPacketDifference? {
        let left = TotemFields<Dialect>(of: recorded, continuing: &open.recorded)
        let right = TotemFields<Dialect>(of: replayed, continuing: &open.replayed)
        for (one, other) in zip(left.fields, right.fields) where one != other {
            return TotemPacketDifference(
                field: one.name,
                recorded: one.value,
                replayed: other.name == one.name ? other.value : other.name
            )
        }
        guard left.fields.count == right.fields.count else {
            let longer = left.fields.count > right.fields.count ? left.fields : right.fields
            let name = longer[min(left.fields.count, right.fields.count)].name
            return TotemPacketDifference(
                field: name,
                recorded: "\(left.fields.count) fields",
                replayed: "\(right.fields.count) fields"
            )
        }
        for (one, other) in zip(left.messages, right.messages) where one != other {
            if let difference = first(message: one, replayed: other, Dialect.generation) { return difference }
        }
        guard left.messages.count != right.messages.count else { return nil }
        return TotemPacketDifference(
            field: "messages",
            recorded: "\(left.messages.count)",
            replayed: "\(right.messages.count)"
        )
    }

    /// Compares two messages above totempg by their initialised fields.
    private static func first(message recorded: [UInt8], replayed: [UInt8], _ generation: TotemGeneration)
        -> TotemPacketDifference?
    {
        guard let left = TotemMessageFields.fields(of: recorded, generation),
            let right = TotemMessageFields.fields(of: replayed, generation)
        else {
            return TotemPacketDifference(
                field: "totempg.data",
                recorded: "\(recorded.count) bytes",
                replayed: "\(replayed.count) bytes"
            )
        }
        for (one, other) in zip(left, right) where one != other {
            return TotemPacketDifference(
                field: one.name,
                recorded: one.value,
                replayed: other.name == one.name ? other.value : other.name
            )
        }
        guard left.count != right.count else { return nil }
        return TotemPacketDifference(
            field: "fields of a message",
            recorded: "\(left.count)",
            replayed: "\(right.count)"
        )
    }
}
