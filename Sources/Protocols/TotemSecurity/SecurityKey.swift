/// The key that all members of a cluster share, as stored in its key file. Its description does not reveal it.
public struct SecurityKey: Sendable, Hashable {
    /// The key's origin, printed after "the key": a file name, or e.g. "of cluster alpha".
    public let name: String
    /// The key. Empty for the first cman on Totem, which passes no key at all (docs/protocol/totem-security.md#keys).
    public let bytes: [UInt8]
    /// Whether it was read from a key file, for which the daemons require a certain length.
    public let isFromFile: Bool

    public init(name: String, bytes: [UInt8], isFromFile: Bool = false) {
        self.name = name
        self.bytes = bytes
        self.isFromFile = isFromFile
    }

    /// The key that cman uses without a key file: the cluster's name, terminated and padded with zeros to a multiple of
    /// four bytes (docs/protocol/totem-security.md#keys).
    public init(clusterName: String) {
        let text = Array(clusterName.utf8)
        let count = (text.count + 4) & 0xFC
        self.init(name: "of cluster \(clusterName)", bytes: Array((text + [0, 0, 0, 0]).prefix(count)))
    }

    /// The key of the first cman on Totem: none at all.
    public static let empty = SecurityKey(name: "of length 0", bytes: [])
}

extension SecurityKey: CustomStringConvertible, CustomReflectable {
    public var description: String { "\(name) (\(bytes.count) bytes)" }

    public var customMirror: Mirror { Mirror(self, children: ["name": name, "count": bytes.count]) }
}
