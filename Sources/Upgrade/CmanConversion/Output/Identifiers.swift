/// Makes valid ids that are unique within a CIB.
struct Identifiers {
    static let properties = "cib-bootstrap-options"
    private static let lengthLimit = 128

    /// pcs would take the other words here for keywords.
    private var taken: Set<String> = [
        properties, "bundle", "clone", "demote", "group", "master", "meta", "op", "promotable", "promote", "remove",
        "delete", "config", "show", "list", "set", "setoptions", "start", "stop", "then", "with",
    ]
    private var lastSuffixes: [String: Int] = [:]

    /// An id that is as close to `name` as possible.
    mutating func make(_ name: String) -> String {
        var bytes = name.utf8.prefix(Self.lengthLimit).map { Self.isPlain($0) ? $0 : UInt8(ascii: "_") }
        if bytes.first.map(Self.mayBegin) != true { bytes.insert(UInt8(ascii: "_"), at: 0) }
        let base = String(decoding: bytes, as: UTF8.self)
        var id = base
        while !taken.insert(id).inserted {
            let suffix = lastSuffixes[base, default: 1] + 1
            lastSuffixes[base] = suffix
            id = "\(base)-\(suffix)"
        }
        return id
    }

    /// Whether `text` needs no quoting in corosync.conf, in a host map or as an argument.
    static func isPlain(_ text: String) -> Bool {
        text.utf8.allSatisfy(isPlain) && !text.isEmpty && !text.hasPrefix("-")
    }

    private static func isPlain(_ byte: UInt8) -> Bool {
        mayBegin(byte) || (byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9")) || byte == UInt8(ascii: "-")
            || byte == UInt8(ascii: ".")
    }

    private static func mayBegin(_ byte: UInt8) -> Bool {
        (byte >= UInt8(ascii: "a") && byte <= UInt8(ascii: "z"))
            || (byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z"))
            || byte == UInt8(ascii: "_")
    }
}
