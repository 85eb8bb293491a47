/// The only place that describes fields. Names and types come from the layouts.
enum FieldDescriptions {
    /// The tables of all protocols. A key is a full name, or a suffix for fields that several messages share.
    static let tables: [String: String] = [
        headers, security, cman, programs, dlm, totem, knet, services, cmanOnTotem, olderServices, pacemaker,
        redHatPrograms,
        sctp, dlmControl, quorumDevice, relay, standby,
    ].reduce(into: [:]) { all, table in
        all.merge(table) { _, second in second }
    }

    /// Nil if the field has no description.
    static func description(of name: String) -> String? {
        key(of: name).flatMap { tables[$0] }
    }

    /// The key under which `name` is described: the name itself, or its longest suffix in the tables.
    static func key(of name: String) -> String? {
        // An encapsulated message has its usual fields.
        var rest = name.replacing(".recovered.", with: ".")[...]
        while tables[String(rest)] == nil {
            guard let dot = rest.firstIndex(of: ".") else { return nil }
            rest = rest[rest.index(after: dot)...]
        }
        return String(rest)
    }
}
